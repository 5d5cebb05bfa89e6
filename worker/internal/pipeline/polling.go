package pipeline

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/penstockio/penstock/internal/pipelinefile"
	"github.com/penstockio/penstock/internal/pollspec"
	"github.com/penstockio/penstock/rest/api"
)

// addPolling adds the setting with which a source does without its log.
func (in Input) addPolling(fixed map[string]string, e endpoint) error {
	if fixed[pollspec.Key] = ""; !pipelinefile.Polls(in.File) {
		return nil
	}

	_, canPoll := e.class.Config.Key(pollspec.Key)
	_, canCopy := e.class.Config.Key(pollspec.CopyKey)
	switch {
	case canPoll:
		spec, err := pipelinefile.PollingOf(in.File)
		encoded, _ := json.Marshal(spec) // texts and numbers always can be
		fixed[pollspec.Key] = string(encoded)
		return errors.Join(err, in.checkTargetsOfCopy())
	case len(in.File.Queries) > 0:
		return errors.New("a query needs a SQL database as the source. Copy this source into a file such as work.db, and query that")
	case !pipelinefile.IsCopy(in.File):
		return fmt.Errorf("a source with %s:// does not support polling. Leave out --changes poll or changes: poll, or upgrade "+
			"the plugin %s if it is an old one", e.url.Scheme, e.class.Name)
	case !canCopy:
		return fmt.Errorf("the plugin %s does not support penstock copy. Upgrade it, or use penstock sync --once", e.class.Name)
	}
	fixed[pollspec.CopyKey] = in.File.Source.Config[pollspec.CopyKey]
	return in.checkTargetsOfCopy()
}

// checkTargetsOfCopy returns an error if a plugin would ignore a setting of penstock copy.
func (in Input) checkTargetsOfCopy() error {
	for _, name := range pipelinefile.TargetNames(in.File) {
		target := in.File.Targets[name]
		sink, err := in.findEndpoint(target.URL, "sink")
		if err != nil || !pipelinefile.IsCopy(in.File) { // the target reports the error
			continue
		}

		_, canCopy := sink.class.Config.Key(pollspec.CopyKey)
		_, canExport := sink.class.Config.Key(pollspec.ExportKey)
		if !canCopy || !canExport && target.Config[pollspec.ExportKey] != "" {
			return fmt.Errorf("targets.%s: the plugin %s does not support penstock copy into this target. Upgrade it", name, sink.class.Name)
		}
	}
	return nil
}

// sourceConfig returns the user's settings of the source. That of a copy is part of the polling.
func (in Input) sourceConfig() map[string]string {
	given := maps.Clone(in.File.Source.Config)
	delete(given, pollspec.CopyKey)
	return given
}

// loadsInTask reports whether the task of a source without a log has to read all rows itself, for one snapshot.
func loadsInTask(file api.Pipeline) bool {
	return pipelinefile.Polls(file) && file.Source.Config[pollspec.CopyKey] == pollspec.CopyAlone
}

// PollInterval returns the time between two rounds, or 0 if a pipeline does not poll. So much lag is no problem.
func PollInterval(file api.Pipeline) time.Duration {
	if !pipelinefile.Polls(file) {
		return 0
	}
	spec, _ := pipelinefile.PollingOf(file) // the file was checked
	return spec.Every
}
