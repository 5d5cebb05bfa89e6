package herder

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/transform"
)

// Two connectors can each be valid and still not fit together. No task can notice that, since it can't miss a record
// that it never gets. The warnings do not name the other connector, which the reader may have no right to see.

// pipelineWarnings returns the warnings about a connector that follow from the configurations of others.
func (h *Herder) pipelineWarnings(name string, config map[string]string) []string {
	return append(h.groupWarnings(name, config), h.sourceWarnings(name, config)...)
}

// groupWarnings returns a warning if a sink names a consumer group that another one uses.
func (h *Herder) groupWarnings(name string, config map[string]string) []string {
	if config["consumer.override.group.id"] == "" {
		return nil
	}

	for _, other := range h.cfg.Configs.Names() {
		if connector, _ := h.cfg.Configs.Get(other); other != name && runtime.ShareGroup(config, connector.Config) {
			return []string{"another sink" + runtime.SharedGroupWarning}
		}
	}
	return nil
}

// sourceWarnings returns the warnings about settings of a sink that the sources of its topics leave without effect.
func (h *Herder) sourceWarnings(name string, config map[string]string) []string {
	if isChangeSource(config) || !deletesOnTombstones(config) && !unwrapsAllRecords(config) {
		return nil
	}

	read := h.ActiveTopics(name)
	isRead := func(topic string) bool {
		_, isFound := slices.BinarySearch(read, topic)
		return isFound
	}

	for _, other := range h.cfg.Configs.Names() {
		source, _ := h.cfg.Configs.Get(other)
		if !isChangeSource(source.Config) {
			continue
		}

		written := h.ActiveTopics(other)
		shared := slices.IndexFunc(written, isRead)
		if shared < 0 {
			continue
		}
		if problem := mismatch(h.factsOf(other, source.Config).changes(), config); problem != "" {
			return []string{"the source of topic " + written[shared] + " " + problem}
		}
	}
	return nil
}

// mismatch returns "" if a source sends what a sink expects. Otherwise it completes a sentence that begins with the source.
func mismatch(sent transform.Changes, sink map[string]string) string {
	losesDeletes := deletesOnTombstones(sink) && !sent.After(sink).HasTombstones && allChanges.After(sink).HasTombstones
	unwrapsTwice := !sent.AreEvents && unwrapsAllRecords(sink)

	switch {
	case unwrapsTwice && losesDeletes:
		return "unwraps its events already, so this sink's ExtractNewRecordState only drops the tombstones, and deleted " +
			"rows stay in the target. Have the transform in only one of them, and reload this sink"
	case unwrapsTwice:
		return "unwraps its events already, so this sink's ExtractNewRecordState changes no row and adds no field. " +
			"Have the transform in only one of them"
	case losesDeletes:
		return "sends no tombstones, so behavior.on.null.values has no effect, and deleted rows stay in the target. " +
			"In the source, set tombstones.on.delete=true, leave d out of skipped.operations, and remove any mode of " +
			"ExtractNewRecordState but tombstone. Then reload this sink with --from-snapshot"
	}
	return ""
}

// allChanges is what a source sends by default.
var allChanges = transform.Changes{AreEvents: true, HasDeleteEvents: true, HasTombstones: true}

// changesOf returns the form in which a source writes changes to its topics.
func changesOf(source map[string]string) transform.Changes {
	changes := allChanges
	changes.HasDeleteEvents = !slices.Contains(kafka.SplitList(strings.ToLower(source["skipped.operations"])), "d")
	changes.HasTombstones = changes.HasDeleteEvents && !policy.Is(source["tombstones.on.delete"], "false")
	return changes.After(source)
}

func deletesOnTombstones(sink map[string]string) bool {
	return policy.Is(sink["behavior.on.null.values"], "delete")
}

func unwrapsAllRecords(config map[string]string) bool { return !allChanges.After(config).AreEvents }
