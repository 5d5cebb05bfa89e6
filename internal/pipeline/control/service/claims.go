package service

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// renewClaims lets the targets of a pipeline take back the tables that another pipeline has adopted from them. It ends no pause,
// and approves no schema change.
func (e *editor) renewClaims(ctx context.Context, name string, request api.PipelineRequest) (api.PipelineResult, error) {
	result := api.PipelineResult{Name: name, Result: "unchanged"}
	if len(request.Tables) > 0 || request.AcceptsReplacedSource {
		return result, errs.Errorf(errs.Invalid, `--adopt ("adopt": true) applies to all tables in the "adopt" of a target, `+
			"and does nothing else: give it without tables and without --accept-replaced-source")
	}

	err := e.alter(ctx, name, func(before topics.Pipeline) error {
		targets, err := adoptingTargets(before.File, request.Targets)
		if err != nil {
			return err
		}

		after := before
		after.Connectors = maps.Clone(before.Connectors)
		for _, target := range targets {
			connector := pipelinefile.ConnectorName(name, target)
			config := maps.Clone(before.Connectors[connector])
			config[streamformat.ClaimKey] = control.NewClaim(before.File, target, config[streamformat.ClaimKey], time.Now())
			after.Connectors[connector], result.Result = config, "resumed"
		}
		return e.store(ctx, before, after)
	})
	return result, err
}

// adoptingTargets returns those of the named targets that may adopt tables. Without names, it looks at all targets.
func adoptingTargets(file api.Pipeline, named []string) (targets []string, _ error) {
	for _, name := range named {
		if _, exists := file.Targets[name]; !exists {
			return nil, errs.Errorf(errs.Invalid, "The pipeline has no target %.100q", name)
		}
	}

	for _, name := range pipelinefile.TargetNames(file) {
		if len(file.Targets[name].Adopt) > 0 && (len(named) == 0 || slices.Contains(named, name)) {
			targets = append(targets, name)
		}
	}
	if len(targets) == 0 {
		return nil, errs.Errorf(errs.Invalid, "None of these targets of pipeline %s may adopt tables. Set adopt: true in a target "+
			"and apply the file, which also takes the target's tables back", file.Name)
	}
	return targets, nil
}
