package herder

import (
	"context"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/offsets"
)

// Users have a sink read its topics again to get a target that equals the source. But a topic may have lost rows, and it
// may still have rows and columns that the source has lost. The warnings here say so in the answer to the call.

// rereadWarnings returns the warnings for a change of a connector's offsets.
func (e *offsetEditor) rereadWarnings(ctx context.Context, sink string, config map[string]string, changes []offsets.Change) []string {
	var reread []string
	isIncomplete := false
	for _, change := range changes {
		isIncomplete = isIncomplete || change.IsIncomplete
		if change.RereadTopic != "" {
			reread = append(reread, change.RereadTopic)
		}
	}

	var warnings []string
	can, shown := e.catalog.Capabilities(config), e.catalog.adviceConfig(sink, config)
	isChangeSource := can.TopicPrefix(config) != ""
	if isChangeSource && slices.ContainsFunc(changes, func(c offsets.Change) bool { return c.Old != "" && c.New == "" }) {
		warnings = append(warnings, "the source starts over. Rows that were deleted after its old offset get no event, and "+
			"stay in the sinks' targets until those are rebuilt.")
	}
	isMoved := func(c offsets.Change) bool { return c.New != "" && c.New != c.Old }
	if isChangeSource && slices.ContainsFunc(changes, isMoved) {
		warnings = append(warnings, "if the new offset is ahead of the old one, the changes between them are never sent. The "+
			"sinks' targets then have old rows until their tables are resynced, and deleted rows until they are rebuilt.")
	}
	warnings = append(warnings, offsetsAdvice(can, shown)...)
	if isIncomplete {
		warnings = append(warnings, "the first offset of a topic is above 0, so records were removed from it, as by "+
			"retention. An index or a table that is rebuilt from it may lack rows. To get all rows, load the source's table "+
			"again with `penstock connector snapshot`.")
	}
	if len(reread) == 0 {
		return warnings
	}

	warnings = append(warnings, can.AdviceOn(connectapi.OnReread, shown)...)

	sources := e.catalog.changeSourcesOf(ctx, reread)
	switch {
	case len(sources) == 0:
		return warnings
	case can.CanRebuild.Holds(config):
		return append(warnings, outdatedRecordsWarning(sources[0])+snapshotReloadAdvice(sink, sources))
	}

	snapshots := "`penstock connector snapshot " + strings.Join(sources, "` and `penstock connector snapshot ") + "`"
	return append(warnings, outdatedRecordsWarning(sources[0])+fmt.Sprintf("For the tables as they are now, empty the target, "+
		"set the offsets to latest, and run %s.", snapshots))
}

// offsetsAdvice returns what a connector has to say about any change of its offsets.
func offsetsAdvice(can *connectapi.Capabilities, config map[string]string) []string {
	advice := can.AdviceOn(connectapi.OnOffsetsChange, config)
	if can.StoresOffsets.Holds(config) && len(advice)+len(can.AdviceOn(connectapi.OnReread, config)) == 0 {
		return []string{"the sink goes by the offsets in its target, so this may neither write a record again nor skip one."}
	}
	return advice
}

func outdatedRecordsWarning(source string) string {
	return fmt.Sprintf("the topics of %s keep the rows of tables that were truncated or dropped, and the values of columns "+
		"that were excluded, masked or dropped later. If there are any, they come back now. ", source)
}

func snapshotReloadAdvice(sink string, sources []string) string {
	if len(sources) > 1 {
		return "A topic that only one source writes can be reloaded from a snapshot instead."
	}
	return fmt.Sprintf("For the tables as they are now, run `penstock connector reload %s --from-snapshot %s`.", sink, sources[0])
}
