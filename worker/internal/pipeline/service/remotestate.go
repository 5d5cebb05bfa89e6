package service

import (
	"maps"
	"slices"

	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/errs"
	"github.com/penstockio/penstock/worker/internal/pipeline"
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
	if e.hasRemoteState && !slices.ContainsFunc(file.Tables, hashes) {
		return ""
	}
	return pipeline.NewSecret()
}
