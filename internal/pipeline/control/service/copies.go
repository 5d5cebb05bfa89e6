package service

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// StartCutover starts the cutover of a pipeline. penstock copy ends with a cutover too, which removes
// Penstock's own tables and columns from its SQL targets.
func (s *Service) StartCutover(ctx context.Context, name string, request api.CutoverRequest) (api.Cutover, error) {
	p, err := s.editor.findToDelete(ctx, name)
	switch {
	case err != nil || p.Cutover != nil:
	case pipelinefile.KindOf(p.File).IsCopy():
		return s.cutovers.endCopy(p, request), nil
	default:
		err = s.editor.requireFeature(p, features.Cutover)
	}
	if err != nil {
		return api.Cutover{}, err
	}
	return s.cutovers.StartCutover(ctx, name, request)
}

// endCopy starts the cutover of a copy.
func (s *cutovers) endCopy(p topics.Pipeline, request api.CutoverRequest) api.Cutover {
	report, _ := s.firstReport(p) // a copy is neither paused nor deleted
	if len(report.Targets) == 0 {
		report.State = api.CutoverDone
		return report
	}

	ctx, cancel := context.WithCancel(s.workerCtx)
	c := &cutover{cutovers: s, pipeline: p, request: request, cancel: cancel, done: make(chan struct{}), report: report}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byName[p.File.Name] = c

	go func() {
		defer close(c.done)
		defer cancel()

		err := c.handCopyOver(ctx)
		c.edit(func(r *api.Cutover) {
			if r.State = api.CutoverDone; err != nil {
				r.State, r.Problem = api.CutoverFailed, err.Error()
			}
		})
	}()
	return report
}

// handCopyOver need not watch the source, since the tables are as complete as they will ever be.
func (c *cutover) handCopyOver(ctx context.Context) error {
	name := c.pipeline.File.Name
	if c.pipeline.Connectors[sourceOf(name)][streamspec.SchemaKey] != "" {
		if err := c.validate(ctx); err != nil {
			return err
		}
		if err := c.setSequences(ctx, reads.Client{Scanner: sourceTask{loads: c.loads, pipeline: c.pipeline}}); err != nil {
			return err
		}
	}

	if c.request.StagedTables > 0 {
		if err := c.addRows(ctx); err != nil {
			return err
		}
	}

	if err := c.stopPipeline(ctx); err != nil {
		return err
	}
	return c.pipelines.reconcile(ctx, name)
}

// addRows has the target commit the rows of --append or --upsert.
func (c *cutover) addRows(ctx context.Context) error {
	if len(c.report.Targets) != 1 {
		return errors.New("staged rows need exactly one target, since all tables commit together")
	}

	return c.pipelines.inTarget(ctx, c.pipeline, c.report.Targets[0], func(t reads.Client, hide hider) error {
		c.edit(func(r *api.Cutover) { r.Step = copies.CommitStep })
		added, err := copies.AddRows.Call(ctx, t, copies.Staged{Tables: c.request.StagedTables})
		if added.Refusal != "" {
			c.edit(func(r *api.Cutover) { r.Step = "" })
			return hide(errors.New(added.Refusal))
		}

		c.edit(func(r *api.Cutover) { r.Warnings = added.Warnings })
		for _, rows := range added.Tables {
			c.edit(func(r *api.Cutover) { r.Added = append(r.Added, api.AddedRows(rows)) })
		}
		return err
	})
}
