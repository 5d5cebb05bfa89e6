package service

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/verify"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/worker/topics"
)

// followWantedRows has the source send the rows that the sinks of a pipeline want, unless that is under way. A sink wants a row that
// it has left out, if an update has come without some of its values. It stores the key, and reports it until the row has come.
func (v *verifier) followWantedRows(ctx context.Context, p topics.Pipeline) {
	leavesOutRows := func(target string) bool {
		sink, _ := v.configs.Get(sinkOf(p.File.Name, target))
		return sink.Config[streamspec.LeaveOutKey] == "true"
	}
	if !slices.ContainsFunc(pipelinefile.TargetNames(p.File), leavesOutRows) || !v.runsServer(p, "") {
		return
	}

	local := v.openLocal(p)
	wanted := wantedKeysOf(local)
	if len(wanted) == 0 {
		return
	}
	if _, isRunning := v.runs.sendingWanted.LoadOrStore(p.ID, true); isRunning {
		return
	}

	v.runs.running.Go(func() {
		defer v.runs.sendingWanted.Delete(p.ID)
		defer local.close()

		// Each repair reaches all targets, so the same keys are only sent again if the sink has had time to take them.
		pauses, sent := wait.Backoff{First: 2 * time.Second, Max: time.Minute}, map[wantedKeys]bool{}
		for resendAt := time.Now().Add(pauses.Next()); len(wanted) > 0; wanted = wantedKeysOf(local) {
			if time.Now().After(resendAt) {
				resendAt = time.Now().Add(pauses.Next())
				clear(sent)
			}
			for _, w := range slices.DeleteFunc(wanted, func(w wantedKeys) bool { return sent[w] }) {
				if sent[w] = true; ctx.Err() == nil {
					v.sendWanted(ctx, local, w)
				}
			}
			if !wait.Sleep(ctx, 100*time.Millisecond) || !v.runsServer(p, "") {
				return
			}
		}
	})
}

func (v *verifier) sendWanted(ctx context.Context, local *localPipeline, w wantedKeys) {
	if err := verify.SendWanted(ctx, local, w.topic, w.keys); err != nil {
		v.log.Info("rows that a target has left out will be read again", "pipeline", local.members.pipeline, "topic", w.topic, "error", err)
	}
}

// wantedKeys are those that a sink reports for a table.
type wantedKeys struct{ topic, keys string }

func wantedKeysOf(p *localPipeline) (wanted []wantedKeys) {
	flow, _ := p.Observe()
	for _, target := range flow.Targets {
		for topic, table := range target.Tables {
			if table.WantedKeys != "" && target.IsRunning {
				wanted = append(wanted, wantedKeys{topic, table.WantedKeys})
			}
		}
	}
	return wanted
}
