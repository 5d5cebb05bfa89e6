package service

import (
	"context"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/embedding"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/worker/topics"
)

// addModels describes the models of a pipeline to its source. A model is asked for its dimensions only if it is new or has changed,
// which also checks its URL and its key. So a pipeline can be restarted or edited while a model is away.
func (e *editor) addModels(ctx context.Context, before, after topics.Pipeline) error {
	if len(after.File.Models) == 0 {
		return nil
	}

	source := sourceOf(after.File.Name)
	stored, config := before.Connectors[source], after.Connectors[source]
	known, dimensions := control.ModelsOf(before.File, stored), map[string]int{}
	for _, name := range slices.Sorted(maps.Keys(after.File.Models)) {
		old, m := before.File.Models[name], after.File.Models[name]
		urlKey, apiKey := control.ModelKeys(name)
		isSameModel := old.Model == m.Model && old.Dimensions == m.Dimensions
		isSameServer := stored[urlKey] == config[urlKey] && stored[apiKey] == config[apiKey]

		var err error
		if dimensions[name] = known[name].Dimensions; dimensions[name] == 0 || !isSameModel || !isSameServer {
			dimensions[name], err = e.probe(ctx, after, name)
		}
		if err != nil {
			return errs.Errorf(errs.Invalid, "models.%s can't be used: %v", name, err)
		}
	}

	config[streamspec.ModelsKey] = control.EncodeModels(after.File.Models, dimensions)
	return nil
}

func (e *editor) probe(ctx context.Context, p topics.Pipeline, model string) (dimensions int, _ error) {
	endpoint, err := e.endpointOf(p, model)
	if err != nil {
		return 0, err
	}
	client, err := embedding.NewClient(endpoint)
	if err != nil {
		return 0, err
	}
	defer client.Close()

	const timeout = 45 * time.Second // a local server may have to load the model first
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return client.ProbePatiently(ctx)
}

// endpointOf resolves the settings of a model with the rights of the pipeline's owner.
func (e *environment) endpointOf(p topics.Pipeline, model string) (embedding.Endpoint, error) {
	urlKey, apiKey := control.ModelKeys(model)
	resolved, allowlist, err := e.runtime.ResolveForRequests(p.Connectors[sourceOf(p.File.Name)], urlKey, apiKey)
	if err != nil {
		return embedding.Endpoint{}, err
	}

	return embedding.Endpoint{
		URL:        resolved.Values[urlKey],
		APIKey:     resolved.Values[apiKey],
		Model:      p.File.Models[model].Model,
		Dimensions: p.File.Models[model].Dimensions,
		Allowlist:  allowlist,
		Hide:       resolved.Hide,
	}, nil
}

// addModelWaits shows in the tables of a sink that the worker holds back their changes, which the plugin does not know. If the sink
// keeps transactions whole, its other streaming tables wait too.
func addModelWaits(side *control.Side, task topics.Status, config map[string]string) {
	isTransactional := config[streamspec.ConsistencyKey] == streamspec.Transactional
	for _, c := range task.TaskConditions() {
		if c.Code != embedding.CodeModelWaiting && c.Code != embedding.CodeModelFailed {
			continue
		}

		tables := maps.Clone(side.Tables)
		side.Tables = tables
		holdsOthers := isTransactional && tables[c.Subject.Topic].State == connectapi.TableStreaming
		for topic, table := range tables {
			isWaiting := topic == c.Subject.Topic || holdsOthers && table.State == connectapi.TableStreaming
			if !isWaiting || table.State == connectapi.TablePaused || table.State == connectapi.TableFailed {
				continue
			}

			if table.Cause = c.Message; c.Code == embedding.CodeModelFailed {
				table.State = connectapi.TableFailed
			}
			tables[topic] = table
		}
	}
}
