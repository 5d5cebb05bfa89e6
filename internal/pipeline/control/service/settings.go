package service

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/topics"
)

// A pipeline that was created as a connector keeps its settings beside its file, as they were written. Tools compare them with
// their own, text by text, and would otherwise send them again without end.

// plainSettingsKey is the only key of [topics.Pipeline.PlainSettings]. By its name, a keyring seals all of its value.
const plainSettingsKey = "secret"

// ConnectorPipelines returns the names of the pipelines that were created as connectors, and that the caller may see.
func (e *editor) ConnectorPipelines(ctx context.Context) []string {
	return slices.DeleteFunc(e.configs.PipelineNames(), func(name string) bool {
		p, _ := e.configs.Pipeline(name)
		return !p.IsConnector() || !e.maySee(ctx, p)
	})
}

// IsConnectorPipeline reports whether the connector with a name is a pipeline.
func (e *editor) IsConnectorPipeline(name string) bool {
	p, _ := e.configs.Pipeline(name)
	return p.IsConnector()
}

// IsPartOfPipeline reports whether a pipeline compiles to a connector.
func (e *editor) IsPartOfPipeline(connector string) bool {
	return e.configs.PipelineOf(connector) != ""
}

// RefuseIfPipeline returns an error if a new connector would have the name of a connector that is a pipeline.
func RefuseIfPipeline(configs *topics.Config, connector string) error {
	if p, _ := configs.Pipeline(connector); p.IsConnector() {
		return connectorExists(connector)
	}
	return nil
}

func connectorExists(name string) error {
	return errs.Errorf(errs.AlreadyExists, "Connector %.100s already exists", name)
}

func connectorNotFound(name string) error {
	return errs.Errorf(errs.NotFound, "Connector %.100s not found", name)
}

// findConnector is like find, but only for the pipelines that were created as connectors.
func (e *editor) findConnector(ctx context.Context, name string, op access.Operation) (topics.Pipeline, error) {
	p, err := e.find(ctx, name, op)
	if errs.KindOf(err) == errs.NotFound || !p.IsConnector() {
		return p, connectorNotFound(name)
	}
	return p, err
}

// PipelineSettings returns the settings of a pipeline that is a connector. It hides secrets as for any connector.
func (e *editor) PipelineSettings(ctx context.Context, name string) (map[string]string, error) {
	p, err := e.findConnector(ctx, name, access.Describe)
	if err != nil {
		return nil, err
	}
	if e.showsSecrets {
		return e.plainSettings(p), nil
	}
	return maps.Clone(p.Settings), nil
}

// HasPipelineSettings reports whether a pipeline has exactly these settings, whose secrets are not masked.
func (e *editor) HasPipelineSettings(name string, settings map[string]string) bool {
	p, _ := e.configs.Pipeline(name)
	return p.IsConnector() && maps.Equal(e.plainSettings(p), settings)
}

// CreateConnectorPipeline creates a pipeline from the settings of a connector. state is Running, Paused or Stopped.
func (e *editor) CreateConnectorPipeline(ctx context.Context, settings map[string]string, state api.State) (api.PipelineResult, error) {
	return e.applySettings(ctx, settings["name"], func(before topics.Pipeline) (pipelineEdit, error) {
		if before.IsConnector() {
			return pipelineEdit{}, connectorExists(before.File.Name)
		}
		return pipelineEdit{settings: settings, firstState: state}, nil
	})
}

// PutPipelineSettings creates or changes a pipeline that is a connector.
func (e *editor) PutPipelineSettings(ctx context.Context, settings map[string]string) (api.PipelineResult, error) {
	return e.applySettings(ctx, settings["name"], func(topics.Pipeline) (pipelineEdit, error) {
		return pipelineEdit{settings: settings}, nil
	})
}

// PatchPipelineSettings changes some settings of a pipeline that is a connector.
func (e *editor) PatchPipelineSettings(ctx context.Context, name string, patch api.Patch) (api.PipelineResult, error) {
	return e.applySettings(ctx, name, func(topics.Pipeline) (pipelineEdit, error) {
		before, err := e.findConnector(ctx, name, access.AlterConfigs)
		if err != nil {
			return pipelineEdit{}, err
		}

		settings := maps.Clone(before.Settings)
		for key, value := range patch {
			if value == nil {
				delete(settings, key)
			} else {
				settings[key] = *value
			}
		}
		settings["name"] = name
		return pipelineEdit{settings: settings, isPartial: true}, nil
	})
}

// applySettings is like apply for the settings that change returns. change gets the stored pipeline, which is the zero value if
// there is none.
func (e *editor) applySettings(
	ctx context.Context, name string, change func(before topics.Pipeline) (pipelineEdit, error),
) (result api.PipelineResult, err error) {
	unlock, err := e.lock(ctx, name)
	if err != nil {
		return result, err
	}
	defer unlock()

	before, _ := e.configs.Pipeline(name)
	if err := e.checkMayBeConnector(name, before); err != nil {
		return result, err
	}
	next, err := change(before)
	if err != nil {
		return result, err
	}
	if !pipelinefile.IsClassOf(next.settings) {
		return result, errs.Errorf(errs.Invalid, "Connector %s is a pipeline, and can't get another connector.class: delete it first", name)
	}

	if next.file, err = pipelinefile.ParseSettings(next.settings); err == nil {
		err = features.CheckFile(next.file)
	}
	if err != nil {
		return result, invalid(err)
	}
	return e.replace(ctx, before, next)
}

// checkMayBeConnector returns an error if a name is taken by a connector that is no pipeline, or by a pipeline that is no
// connector. A tool could delete such a pipeline if it were to take it over.
func (e *editor) checkMayBeConnector(name string, stored topics.Pipeline) error {
	if _, exists := e.configs.Get(name); exists {
		return errs.Errorf(errs.AlreadyExists, "Connector %.100s already exists, and is no pipeline: "+
			"delete it, or choose another name", name)
	}
	if stored.File.Name != "" && stored.Problem == nil && !stored.IsConnector() {
		return errs.Errorf(errs.AlreadyExists, "Pipeline %.100s already exists, and was not created as a connector: change it with "+
			"penstock pipeline apply, or choose another name", name)
	}
	return nil
}

// ExaminePipeline returns the problems for which a file would be refused as a connector, and the warnings about it. It needs the
// ACLs that applying the file would.
func (e *editor) ExaminePipeline(ctx context.Context, file api.Pipeline) (problems, warnings []api.PlanMessage, err error) {
	before, _ := e.configs.Pipeline(file.Name)
	if err := features.CheckFile(file); err != nil {
		return problemsIn(err), nil, nil
	}

	_, plan, err := e.rehearse(ctx, before, file)
	if err != nil {
		return nil, nil, err
	}
	if err := e.checkMayBeConnector(file.Name, before); err != nil {
		plan.Problems = append(plan.Problems, api.PlanMessage{Path: "name", Message: err.Error()})
	}
	if file.IsWayBack {
		plan.Problems = append(plan.Problems, problemsIn(errWayBack)...)
	}
	return plan.Problems, plan.Warnings, nil
}

// withSettings returns the next record of a pipeline with the settings of an edit. If a user has applied a file instead, the
// settings follow that.
func (e *editor) withSettings(before, after topics.Pipeline, next pipelineEdit) topics.Pipeline {
	given := next.settings
	if given == nil && !before.IsConnector() {
		return after
	}
	if given == nil {
		given = pipelinefile.SettingsOf(next.file, before.Settings)
	}

	after.Settings = pipelinefile.MaskedSettings(given, func(file api.Pipeline) api.Pipeline {
		return e.masked(file, func(part string) map[string]string {
			return after.Connectors[pipelinefile.ConnectorName(file.Name, part)]
		})
	})

	// A mask that was sent back stands for the stored secret.
	plain, stored := maps.Clone(given), e.plainSettings(before)
	for name, shownName := range providers.MaskedNames(stored) {
		if value, isGiven := given[shownName]; isGiven && value == before.Settings[shownName] {
			delete(plain, shownName)
			plain[name] = stored[name]
		}
	}

	if after.PlainSettings = nil; !maps.Equal(plain, after.Settings) {
		encoded, _ := json.Marshal(plain) // texts always can be
		after.PlainSettings = e.herder.Seal(after.File.Name, map[string]string{
			plainSettingsKey: base64.RawURLEncoding.EncodeToString(encoded),
		})
	}
	return after
}

// plainSettings returns the settings of a pipeline with their secrets. If those can't be opened, it returns the masks, and the
// status of the pipeline says why.
func (e *editor) plainSettings(p topics.Pipeline) (plain map[string]string) {
	opened, err := e.secrets.Keyring.Unseal(p.File.Name, p.PlainSettings)
	if err != nil {
		return maps.Clone(p.Settings)
	}
	encoded, err := base64.RawURLEncoding.DecodeString(opened[plainSettingsKey])
	if err != nil || json.Unmarshal(encoded, &plain) != nil { // also if they have no secret
		return maps.Clone(p.Settings)
	}
	return plain
}
