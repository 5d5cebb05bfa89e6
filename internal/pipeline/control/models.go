package control

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/embedding"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
)

// The worker calls the models of a pipeline. Their addresses and keys are still settings of the source, so that they are sealed,
// resolved and restricted like those of any connector.

const (
	defaultMaxCharacters = 8000
	defaultBatchSize     = 32
	defaultConcurrency   = 4

	vectorCleanupKey     = "replica.vectors.cleanup.ms"
	defaultVectorCleanup = 24 * time.Hour
)

// ModelKeys returns the settings of the source that have the URL and the API key of a model.
func ModelKeys(name string) (url, apiKey string) {
	return "replica.model." + name + ".url", "replica.model." + name + ".api.key"
}

// addModels adds the settings for the models to those of the source. EncodeModels adds the rest when their dimensions are known.
func (in Input) addModels(fixed map[string]string) {
	fixed[streamspec.ModelsKey] = ""
	for name, m := range in.File.Models {
		urlKey, apiKey := ModelKeys(name)
		fixed[urlKey], fixed[apiKey] = m.URL, m.APIKey
	}
}

// EncodeModels returns the value of streamspec.ModelsKey for some models with their dimensions.
func EncodeModels(models map[string]api.Model, dimensions map[string]int) string {
	described := map[string]streamspec.Model{}
	for name, m := range models {
		maxCharacters := cmp.Or(m.MaxCharacters, defaultMaxCharacters)
		described[name] = streamspec.Model{Name: m.Model, Dimensions: dimensions[name], MaxCharacters: maxCharacters}
	}
	text, _ := json.Marshal(described) // texts and numbers always can be
	return string(text)
}

// ModelsOf returns the models in a file and in the configuration of its source. The caller sets their function Resolve.
func ModelsOf(file api.Pipeline, source map[string]string) map[string]embedding.Model {
	var described map[string]streamspec.Model
	_ = json.Unmarshal([]byte(source[streamspec.ModelsKey]), &described) // it is missing without models

	models := map[string]embedding.Model{}
	for name, m := range described {
		given := file.Models[name]
		urlKey, apiKey := ModelKeys(name)
		models[name] = embedding.Model{
			Model:             m,
			BatchSize:         cmp.Or(given.BatchSize, defaultBatchSize),
			Concurrency:       cmp.Or(given.Concurrency, defaultConcurrency),
			RequestsPerMinute: given.RequestsPerMinute,
			TokensPerMinute:   given.TokensPerMinute,
			Version:           fmt.Sprint(m, given, source[urlKey], source[apiKey]),
		}
	}
	return models
}

// RowsAhead returns how many texts the busiest model of a file takes at once.
func RowsAhead(file api.Pipeline) (rows int) {
	for _, m := range file.Models {
		rows = max(rows, cmp.Or(m.BatchSize, defaultBatchSize)*cmp.Or(m.Concurrency, defaultConcurrency))
	}
	return rows
}

// VectorCleanupOf returns the time between two removals of unused vectors, or 0 for never.
func VectorCleanupOf(source map[string]string) time.Duration {
	if millis, err := strconv.ParseInt(strings.TrimSpace(source[vectorCleanupKey]), 10, 64); err == nil {
		return time.Duration(millis) * time.Millisecond
	}
	return defaultVectorCleanup
}

// MayHaveVectors reports false if no rule or document of a file gives a replicated table vectors.
func MayHaveVectors(file api.Pipeline, name tablestream.Name) bool {
	for _, rule := range file.Tables {
		if len(rule.Vectors) > 0 && tablestream.Matches(cmp.Or(rule.To, rule.Match), name) {
			return true
		}
	}
	return len(file.Documents[name.Table].Vectors) > 0
}

// describeVectors estimates the tokens of a table from its first rows, as if all texts differed.
func describeVectors(t plans.PlannedTable) (vectors []api.PlannedVector) {
	d, sample := t.Definition, t.Texts
	for i, v := range d.Vectors {
		planned := api.PlannedVector{Name: d.Columns[d.VectorColumn(i)].Name, Model: v.Model, Dimensions: v.Dimensions, Tokens: -1}
		switch {
		case sample == nil || len(sample.Bytes) != len(d.Vectors):
		case sample.IsWhole:
			planned.Tokens = sample.Bytes[i] / embedding.BytesPerToken
		case sample.Rows > 0 && t.Size.Rows >= 0:
			planned.Tokens = max(t.Size.Rows, sample.Rows) * sample.Bytes[i] / sample.Rows / embedding.BytesPerToken
		}
		vectors = append(vectors, planned)
	}
	return vectors
}
