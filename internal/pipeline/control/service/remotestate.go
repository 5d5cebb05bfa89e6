package service

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// checkRemoteState returns an error for a pipeline that a data directory in an object store can't keep.
func (e *editor) checkRemoteState(p topics.Pipeline) error {
	if !e.hasRemoteState {
		return nil
	}
	if pipelinefile.KindOf(p.File).Polls() {
		return errs.Errorf(errs.Invalid, "a pipeline that polls keeps a hash of each row on the local disk, "+
			"so each run with a data directory in an object store would load all rows. "+
			"Use a folder on a volume, or read the source's binlog or WAL")
	}

	for _, name := range connectorsOf(p) {
		if err := e.herder.CheckSealed(p.Connectors[name]); err != nil {
			return err
		}
	}
	return nil
}

// newSecretFor returns a secret for the hashes of a pipeline. In an object store a secret needs a key, so only a pipeline
// that has hashes gets one there.
func (e *editor) newSecretFor(file api.Pipeline) string {
	hashes := func(rule api.TableRule) bool { return slices.Contains(slices.Collect(maps.Values(rule.Mask)), "hash") }
	if e.hasRemoteState && !slices.ContainsFunc(pipelinefile.HidingRules(file), hashes) {
		return ""
	}
	return control.NewSecret()
}

// TrimTopics deletes the records that all targets have. It is called before the tasks of a run stop. Small topics are otherwise
// trimmed once a minute, so the state of shorter runs would grow for ever.
func (s *Service) TrimTopics(ctx context.Context) {
	const timeout = 5 * time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	flows := s.editor.flows
	all, _ := flows.findFlows() // a later run trims those that are missing
	for _, m := range all {
		if p, exists := flows.configs.Pipeline(m.pipeline); !exists || p.IsPaused || p.IsDeleting || flows.lease() != nil {
			continue
		}

		flow := flows.observe(m)
		backlogs, err := flows.measureBacklogs(ctx, flow)
		if err == nil {
			err = flows.deleteRecords(ctx, control.Consumed(flow, backlogs))
		}
		if err != nil {
			flows.log.Warn("old records stay in the object store until the next run", "pipeline", m.pipeline, "error", err)
		}
	}
}
