package herder

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/offsets"
	"github.com/penstockio/penstock/runtime/policy"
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
	if isChangeSource(config) && slices.ContainsFunc(changes, func(c offsets.Change) bool { return c.Old != "" && c.New == "" }) {
		warnings = append(warnings, "the source begins anew. Rows that were deleted after its old offset get no event, and "+
			"stay in the sinks' targets until those are rebuilt.")
	}
	isMoved := func(c offsets.Change) bool { return c.New != "" && c.New != c.Old }
	if isChangeSource(config) && slices.ContainsFunc(changes, isMoved) {
		warnings = append(warnings, "if the new offset is ahead of the old one, the changes between them are never sent. The "+
			"sinks' targets then have old rows until their tables are loaded again, and deleted rows until they are rebuilt.")
	}
	if isExactlyOnceJDBCSink(config) {
		table := cmp.Or(config["offsets.table.name"], "penstock_offsets")
		warnings = append(warnings, fmt.Sprintf("with delivery.guarantee=exactly_once the sink goes by the offsets in its "+
			"database, so this neither writes a record again nor skips one. For that, also run DELETE FROM %s WHERE "+
			"connector = '%s' there while the sink is stopped, and then move its offsets.", table, sink))
	}
	if isIncomplete {
		warnings = append(warnings, "the first offset of a topic is above 0, so records were removed from it, as by "+
			"retention. An index or a table that is rebuilt from it may lack rows. To get all rows, load the source's table "+
			"again with `penstock connector snapshot`.")
	}
	if len(reread) == 0 {
		return warnings
	}

	canReload := h.cfg.Runtime.CanReload(ctx, config)
	if canReload {
		warnings = append(warnings, fmt.Sprintf("a document that is as new as its record is not written again, even if the "+
			"transforms have changed. To rebuild the indices, run `penstock connector reload %s`.", sink))
	}

	if h.cfg.Runtime.IsIcebergSink(ctx, config) {
		warnings = append(warnings, "a table leaves out all records up to the last one that it has, also those that were skipped "+
			"or had failed. To get those, replay the dead letter queue, or drop the table before the connector resumes: see "+
			"`penstock lake drop --help`.")
	}

	sources := h.changeSourcesOf(ctx, reread)
	switch {
	case len(sources) == 0:
		return warnings
	case canReload:
		return append(warnings, outdatedRecordsWarning(sources[0])+snapshotReloadAdvice(sink, sources))
	}

	snapshots := "`penstock connector snapshot " + strings.Join(sources, "` and `penstock connector snapshot ") + "`"
	return append(warnings, outdatedRecordsWarning(sources[0])+fmt.Sprintf("For the tables as they are now, empty the target, "+
		"set the offsets to latest, and run %s.", snapshots))
}

// isExactlyOnceJDBCSink reports whether a sink keeps its offsets in its database. Connectors of other vendors have the
// same key, so the class counts too.
func isExactlyOnceJDBCSink(config map[string]string) bool {
	isJDBC := strings.Contains(strings.ToLower(config["connector.class"]), "jdbc")
	return isJDBC && policy.Is(config["delivery.guarantee"], "exactly_once")
}

// reloadWarnings returns the warnings for the start of a reload.
func (h *Herder) reloadWarnings(ctx context.Context, r reload) (warnings []string) {
	hasNoSchemas := policy.Is(r.config["value.converter.schemas.enable"], "false")
	if policy.Is(r.config["schema.ignore"], "true") || r.config["topic.schema.ignore"] != "" || hasNoSchemas {
		warnings = append(warnings, "without schemas, fields keep the types that they have in the old index. If the type of "+
			"a column has changed, cancel the reload, name the new type in field.types, and reload again.")
	}

	if r.source() == "" {
		if sources := h.changeSourcesOf(ctx, r.topics()); len(sources) > 0 {
			warnings = append(warnings, outdatedRecordsWarning(sources[0])+snapshotReloadAdvice(r.sink, sources))
		}
		return warnings
	}

	source, _ := h.cfg.Configs.Get(r.source())
	if _, areNamed := tablesOfTopics(source.Config, r.topics()); !areNamed {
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

// isChangeSource reports whether a connector writes the changes of a database. All of those have Debezium's key topic.prefix.
func isChangeSource(config map[string]string) bool { return runtime.TopicPrefixOf(config) != "" }

// changeSourceOf returns a connector that writes the changes of a database to one of the topics, or "" if the caller
// can see none.
func (h *Herder) changeSourceOf(ctx context.Context, topics []string) string {
	return cmp.Or(h.changeSourcesOf(ctx, topics)...)
}

// changeSourcesOf is like changeSourceOf, but returns all such connectors.
func (h *Herder) changeSourcesOf(ctx context.Context, topics []string) (sources []string) {
	caller := h.limitedCaller(ctx)
	slices.Sort(topics)
	isAsked := func(topic string) bool {
		_, isFound := slices.BinarySearch(topics, topic)
		return isFound
	}

	for _, name := range h.cfg.Configs.Names() {
		connector, _ := h.cfg.Configs.Get(name)
		isVisible := caller == nil || caller.IsAllowed(access.Describe, access.Connector, name)
		if isVisible && isChangeSource(connector.Config) && slices.ContainsFunc(h.ActiveTopics(name), isAsked) {
			sources = append(sources, name)
		}
	}
	return sources
}
