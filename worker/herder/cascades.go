package herder

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/internal/verify"
	"github.com/penstockio/penstock/worker/topics"
)

// runsSourceOf reports whether this worker has the task of a pipeline's source.
func (v *verifier) runsSourceOf(p topics.Pipeline) bool {
	task, _ := v.statuses.Task(sourceOf(p.File.Name), 0)
	return task.WorkerID == v.workerID && !p.IsPaused && !p.IsDeleting
}

// followCascades starts to repair the cascades of a pipeline, unless that is under way. It goes on while the source runs here.
func (v *verifier) followCascades(ctx context.Context, p topics.Pipeline) {
	if !v.runsSourceOf(p) {
		return
	}
	if _, isFollowed := v.runs.cascading.LoadOrStore(p.ID, true); isFollowed {
		return
	}

	v.runs.running.Go(func() {
		defer v.runs.cascading.Delete(p.ID)
		for pauses := (wait.Backoff{First: 100 * time.Millisecond, Max: 5 * time.Second}); ; {
			now, _ := v.configs.Pipeline(p.File.Name)
			if now.ID != p.ID || !v.runsSourceOf(now) {
				return
			}

			if err := v.repairNextCascade(ctx, now); err == nil {
				pauses.Reset()
			} else if v.log.Debug("the source offers no cascades", "pipeline", p.File.Name, "error", err); !wait.Sleep(ctx, pauses.Next()) {
				return
			}
		}
	})
}

func (v *verifier) repairNextCascade(ctx context.Context, p topics.Pipeline) error {
	scanner, err := v.openLocal(p).OpenSource(ctx)
	if err != nil {
		return err
	}
	session := tablescan.Client{Scanner: scanner}
	defer func() { _ = session.Close(context.WithoutCancel(ctx)) }() // it has nothing to store

	cascade, err := session.NextCascade(ctx)
	if err != nil {
		return err
	}
	if now, _ := v.configs.Pipeline(p.File.Name); now.ID == p.ID { // it may have other targets by now
		p = now
	}

	local, began := v.openLocal(p), time.Now()
	defer local.close()
	err = verify.RepairCascade(ctx, local, session, cascade)
	v.log.Debug("a cascade was followed", "pipeline", p.File.Name, "values", len(cascade.Values), "took", time.Since(began).String())
	return err
}
