package service

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/internal/pipeline/verify"
	"github.com/penstockio/penstock/worker/topics"
)

// runsSourceOf reports whether this worker has the task of a pipeline's source, or that of its first server.
func (v *verifier) runsSourceOf(p topics.Pipeline) bool {
	return v.runsServer(p, pipelinefile.Servers(p.File)[0])
}

func (v *verifier) runsServer(p topics.Pipeline, server string) bool {
	task, _ := v.statuses.Task(sourceOn(p.File.Name, server), 0)
	return task.WorkerID == v.workerID && !p.IsPaused && !p.IsDeleting && p.Cutover == nil
}

// followCascades starts to repair the cascades of a pipeline, unless that is under way. It goes on while the source runs here.
func (v *verifier) followCascades(ctx context.Context, p topics.Pipeline, server string) {
	if !v.runsServer(p, server) {
		return
	}
	if _, isFollowed := v.runs.cascading.LoadOrStore(p.ID+server, true); isFollowed {
		return
	}

	v.runs.running.Go(func() {
		defer v.runs.cascading.Delete(p.ID + server)
		local := v.openLocal(p)
		local.members = local.members.on(server)
		defer local.close()

		for pauses := (wait.Backoff{First: 100 * time.Millisecond, Max: 5 * time.Second}); ; {
			now, _ := v.configs.Pipeline(p.File.Name)
			if now.ID != p.ID || !v.runsServer(now, server) {
				return
			}

			if err := local.repairNextCascade(ctx); err == nil {
				pauses.Reset()
			} else if v.log.Debug("the source offers no cascades", "pipeline", p.File.Name, "error", err); !wait.Sleep(ctx, pauses.Next()) {
				return
			}
		}
	})
}

func (p *localPipeline) repairNextCascade(ctx context.Context) error {
	scanner, err := p.OpenSource(ctx)
	if err != nil {
		p.close()
		return err
	}
	session := tablescan.Client{Scanner: scanner}
	defer func() { _ = session.Close(context.WithoutCancel(ctx)) }() // it has nothing to store

	cascade, err := p.awaitCascade(ctx, session)
	if err != nil {
		return err
	}
	if now, exists := p.configs.Pipeline(p.members.pipeline); exists { // it may have other targets by now
		p.members = p.pipelines.flows.membersOf(now).on(p.members.server)
	}

	began := time.Now()
	err = verify.RepairCascade(ctx, p, session, cascade)
	p.log.Debug("a cascade was followed", "pipeline", p.members.pipeline, "values", len(cascade.Values), "took", time.Since(began).String())
	return err
}

// awaitCascade stops the process that reads a target, unless the next cascade comes soon.
func (p *localPipeline) awaitCascade(ctx context.Context, session tablescan.Client) (*tablescan.Cascade, error) {
	const readerPatience = 30 * time.Second
	closed := make(chan struct{})
	timer := time.AfterFunc(readerPatience, func() {
		defer close(closed)
		p.close()
	})

	cascade, err := session.NextCascade(ctx)
	if !timer.Stop() {
		<-closed
	}
	if err != nil {
		p.close()
	}
	return cascade, err
}
