package pipelinefile

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
)

const maxModels = 16

// checkModels leaves the expressions to the source, and the rest of a URL to the worker, which resolves its references.
func checkModels(p api.Pipeline) error {
	var problems []error
	isUsed := map[string]bool{}
	checkVectors := func(path string, vectors map[string]api.VectorRule) {
		for _, name := range slices.Sorted(maps.Keys(vectors)) {
			v := vectors[name]
			if _, exists := p.Models[v.Model]; !exists {
				problems = append(problems, fmt.Errorf(`%s: vector %.60q needs "model", with a name that is under models`, path, name))
			}
			if strings.TrimSpace(v.Text) == "" {
				problems = append(problems, fmt.Errorf(`%s: vector %.60q needs "text", with an expression such as row.title`, path, name))
			}
			isUsed[v.Model] = true
		}
	}
	for i, rule := range p.Tables {
		checkVectors(fmt.Sprintf("tables: rule %d", i+1), rule.Vectors)
	}
	for _, name := range slices.Sorted(maps.Keys(p.Documents)) {
		checkVectors("documents."+name, p.Documents[name].Vectors)
	}

	switch {
	case len(p.Models) > maxModels:
		return fmt.Errorf("models: a pipeline may have %d", maxModels)
	case len(isUsed) > 0 && p.Topics != "":
		problems = append(problems, errors.New("topics: Debezium's events can't have vectors. Remove topics or the vectors"))
	}
	for _, name := range slices.Sorted(maps.Keys(p.Models)) {
		if err := checkName("models", name); err != nil {
			return errors.Join(append(problems, err)...)
		}
		if problems = append(problems, checkModel("models."+name, p.Models[name])); !isUsed[name] {
			problems = append(problems, fmt.Errorf("models.%s: no vector uses it. Name it under vectors in a rule or a "+
				"document, or remove it", name))
		}
	}
	return errors.Join(problems...)
}

func checkModel(path string, m api.Model) error {
	var problems []error
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(m.URL, prefix) }
	if !slices.ContainsFunc([]string{"http://", "https://", "${", connectapi.Hidden}, hasPrefix) {
		problems = append(problems, fmt.Errorf("%s.url must begin with http:// or https://, as in https://api.openai.com/v1", path))
	}
	if strings.TrimSpace(m.Model) == "" || reference.MatchString(m.Model) {
		problems = append(problems, fmt.Errorf(`%s needs "model", the name by which its server knows it, without references`, path))
	}

	for _, n := range []struct {
		key            string
		value, highest int
	}{
		{"dimensions", m.Dimensions, 16_000},
		{"max_characters", m.MaxCharacters, 100_000},
		{"batch_size", m.BatchSize, 2048},
		{"concurrency", m.Concurrency, 256},
		{"requests_per_minute", m.RequestsPerMinute, 1_000_000_000},
		{"tokens_per_minute", m.TokensPerMinute, 1_000_000_000},
	} {
		if n.value < 0 || n.value > n.highest {
			problems = append(problems, fmt.Errorf("%s.%s must be from 1 to %d, or be left out", path, n.key, n.highest))
		}
	}
	return errors.Join(problems...)
}

// replaceModelSecrets returns a copy of some models. replace gets the name of a model, and the key of a secret.
func replaceModelSecrets(models map[string]api.Model, replace func(name, key string) string) map[string]api.Model {
	models = maps.Clone(models)
	for name, m := range models {
		if masked := providers.Mask(map[string]string{"url": m.URL}, nil)["url"]; masked != m.URL {
			m.URL = replace(name, "url")
		}
		if reference.ReplaceAllString(m.APIKey, "") != "" {
			m.APIKey = replace(name, "api_key")
		}
		models[name] = m
	}
	return models
}
