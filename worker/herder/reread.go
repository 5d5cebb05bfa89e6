package herder

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/access"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/providers"
)

// Users have a sink read its topics again to get a target that equals the source. But a topic may have lost rows, and it
// may still have rows and columns that the source has lost. The warnings here say so in the answer to the call.

// rereadWarnings returns the warnings for a change of a connector's offsets.
func (h *Herder) rereadWarnings(ctx context.Context, sink string, config map[string]string, changes []offsets.Change) []string {
	var reread []string
	isIncomplete := false
	for _, change := range changes {
		isIncomplete = isIncomplete || change.IsIncomplete
		if change.RereadTopic != "" {
			reread = append(reread, change.RereadTopic)
		}
	}

	var warnings []string
	can, shown := h.Capabilities(config), h.adviceConfig(sink, config)
	isChangeSource := can.TopicPrefix(config) != ""
	if isChangeSource && slices.ContainsFunc(changes, func(c offsets.Change) bool { return c.Old != "" && c.New == "" }) {
		warnings = append(warnings, "the source begins anew. Rows that were deleted after its old offset get no event, and "+
			"stay in the sinks' targets until those are rebuilt.")
	}
	isMoved := func(c offsets.Change) bool { return c.New != "" && c.New != c.Old }
	if isChangeSource && slices.ContainsFunc(changes, isMoved) {
		warnings = append(warnings, "if the new offset is ahead of the old one, the changes between them are never sent. The "+
			"sinks' targets then have old rows until their tables are loaded again, and deleted rows until they are rebuilt.")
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

	sources := h.changeSourcesOf(ctx, reread)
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

// adviceConfig returns a configuration for the placeholders of a plugin's advice, which must show no secret.
func (h *Herder) adviceConfig(name string, config map[string]string) map[string]string {
	shown := providers.Mask(config, h.cfg.Runtime.KeysOf(config))
	shown["name"] = name
	return shown
}

// offsetsAdvice returns what a connector has to say about any change of its offsets.
func offsetsAdvice(can *connectapi.Capabilities, config map[string]string) []string {
	advice := can.AdviceOn(connectapi.OnOffsetsChange, config)
	if can.StoresOffsets.Holds(config) && len(advice)+len(can.AdviceOn(connectapi.OnReread, config)) == 0 {
		return []string{"the sink goes by the offsets in its target, so this may neither write a record again nor skip one."}
	}
	return advice
}

// reloadWarnings returns the warnings for the start of a reload.
func (h *Herder) reloadWarnings(ctx context.Context, r reload) []string {
	warnings := h.Capabilities(r.config).AdviceOn(connectapi.OnRebuild, h.adviceConfig(r.sink, r.config))

	if r.source() == "" {
		if sources := h.changeSourcesOf(ctx, r.topics()); len(sources) > 0 {
			warnings = append(warnings, outdatedRecordsWarning(sources[0])+snapshotReloadAdvice(r.sink, sources))
		}
		return warnings
	}

	source, _ := h.cfg.Configs.Get(r.source())
	if _, areNamed := h.tablesOfTopics(source.Config, r.topics()); !areNamed {
		warnings = append(warnings, fmt.Sprintf("%s sends all of its tables again, because its topics are not named after them.", r.source()))
	}
	return warnings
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

// isChangeSource reports whether a connector writes the changes of a database.
func (h *Herder) isChangeSource(config map[string]string) bool {
	return h.Capabilities(config).TopicPrefix(config) != ""
}

// changeSourceOf returns a connector that writes the changes of a database to one of the topics, or "" if the caller
// can see none.
func (h *Herder) changeSourceOf(ctx context.Context, topics []string) string {
	return cmp.Or(h.changeSourcesOf(ctx, topics)...)
}

// changeSourcesOf is like changeSourceOf, but returns all such connectors.
func (h *Herder) changeSourcesOf(ctx context.Context, topics []string) (sources []string) {
	caller := h.limitedCaller(ctx)
	topics = slices.Sorted(slices.Values(topics))
	isAsked := func(topic string) bool {
		_, isFound := slices.BinarySearch(topics, topic)
		return isFound
	}

	for _, name := range h.cfg.Configs.Names() {
		connector, _ := h.cfg.Configs.Get(name)
		isVisible := caller == nil || caller.IsAllowed(access.Describe, access.Connector, name)
		if isVisible && slices.ContainsFunc(h.ActiveTopics(name), isAsked) && h.isChangeSource(connector.Config) {
			sources = append(sources, name)
		}
	}
	return sources
}
