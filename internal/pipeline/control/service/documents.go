package service

import (
	"context"
	"maps"
	"math"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/requests/plans"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// PreviewPipeline returns the first documents that a file would write. It needs the ACLs that applying the file would. If the file
// is nil, it takes the stored one.
func (e *editor) PreviewPipeline(ctx context.Context, name string, file *api.Pipeline, count int) (api.PipelinePreview, error) {
	p, err := e.pipelineToPreview(ctx, name, file)
	if err != nil {
		return api.PipelinePreview{}, err
	}
	if len(p.File.Documents) == 0 {
		return api.PipelinePreview{}, errs.Errorf(errs.Invalid, "pipeline %s has no documents to preview: add the key documents", name)
	}

	var found *plans.Preview
	err = e.withSession(ctx, p, pipelinefile.SourceName, func(c reads.Client, _ hider) error {
		documents, err := plans.OfDocuments.Call(ctx, c, plans.Samples{Count: count})
		found = &documents.Preview
		return err
	})
	if err != nil {
		hints := control.HintsFor(p, pipelinefile.SourceName, e.runtime.Plugins().All())
		return api.PipelinePreview{}, errs.Errorf(errs.Invalid, "%s", hints.AddTo(err.Error()))
	}

	preview := api.PipelinePreview{Warnings: found.Warnings}
	stored, _ := e.configs.Pipeline(name)
	for _, sample := range found.Samples {
		if stored.ID == p.ID { // the rows may have been read with its password
			if err := e.require(ctx, access.Read, access.Topic, sample.Topic); err != nil {
				return api.PipelinePreview{}, err
			}
		}
		preview.Samples = append(preview.Samples, api.DocumentSample{Name: sample.Name, Documents: sample.Documents})
	}
	return preview, nil
}

func (e *editor) pipelineToPreview(ctx context.Context, name string, file *api.Pipeline) (topics.Pipeline, error) {
	if file == nil {
		return e.find(ctx, name, access.AlterConfigs)
	}

	before, _ := e.configs.Pipeline(name)
	if err := features.CheckFile(*file); err != nil {
		return before, invalid(err)
	}
	if err := e.checkChange(ctx, before, *file); err != nil {
		return before, err
	}
	return e.compile(ctx, before, *file)
}

// followCommits starts to tell the source of a pipeline how far the targets have got with its documents, unless that is under way.
// It goes on while the source runs here.
func (v *verifier) followCommits(ctx context.Context, p topics.Pipeline) {
	if len(p.File.Documents) == 0 || !v.runsSourceOf(p) {
		return
	}
	if _, isFollowed := v.runs.pacing.LoadOrStore(p.ID, true); isFollowed {
		return
	}

	v.runs.running.Go(func() {
		defer v.runs.pacing.Delete(p.ID)
		var told map[string]int64
		for wait.Sleep(ctx, 50*time.Millisecond) {
			now, _ := v.configs.Pipeline(p.File.Name)
			if now.ID != p.ID || len(now.File.Documents) == 0 || !v.runsSourceOf(now) {
				return
			}

			local := v.openLocal(now)
			flow, changed := local.Observe()
			barriers := committedBarriers(flow, now.File)
			if !maps.Equal(barriers, told) && local.tellCommitted(ctx, barriers) == nil { // else the source goes on slowly
				told = barriers
			}
			select {
			case <-changed:
			case <-time.After(time.Second):
			case <-ctx.Done():
			}
		}
	})
}

// committedBarriers returns, for the topic of each kind of documents, the last barrier that all streaming targets have.
func committedBarriers(flow control.Flow, file api.Pipeline) map[string]int64 {
	barriers := map[string]int64{}
	for topic, table := range flow.Source.Tables {
		if _, isDocument := file.Documents[flow.NameOf(table).Table]; !isDocument {
			continue
		}

		lowest := int64(math.MaxInt64)
		for _, target := range flow.Targets {
			if status := target.Tables[topic]; target.IsRunning && status.State == connectapi.TableStreaming {
				lowest = min(lowest, status.Barrier)
			}
		}
		if lowest != math.MaxInt64 {
			barriers[topic] = lowest
		}
	}
	return barriers
}

func (p *localPipeline) tellCommitted(ctx context.Context, barriers map[string]int64) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // the source does not respond during a load
	defer cancel()

	scanner, err := p.OpenSource(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = scanner.Close(context.WithoutCancel(ctx)) }() // it has nothing to store
	return reads.Client{Scanner: scanner}.Committed(ctx, barriers)
}
