package herder

import (
	"cmp"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime"
	"github.com/penstockio/penstock/runtime/transform"
)

// Two connectors can each be valid and still not fit together. No task can notice that, since it can't miss a record
// that it never gets. The warnings do not name the other connector, which the reader may have no right to see.

// groupWarnings returns a warning if a sink names a consumer group that another one uses.
func (s *statusReader) groupWarnings(name string, config map[string]string) []string {
	if config["consumer.override.group.id"] == "" {
		return nil
	}

	for _, other := range s.configs.Names() {
		if connector, _ := s.configs.Get(other); other != name && runtime.ShareGroup(config, connector.Config) {
			return []string{"another sink" + runtime.SharedGroupWarning}
		}
	}
	return nil
}

// sourceWarnings returns the warnings about settings of a sink that the sources of its topics leave without effect.
func (s *statusReader) sourceWarnings(name string, config map[string]string) []string {
	sink := s.catalog.Capabilities(config)
	if sink.TopicPrefix(config) != "" || !sink.DeletesOnTombstones.Holds(config) && !unwrapsAllRecords(config) {
		return nil
	}

	read := s.catalog.ActiveTopics(name)
	isRead := func(topic string) bool {
		_, isFound := slices.BinarySearch(read, topic)
		return isFound
	}

	for _, other := range s.configs.Names() {
		source, _ := s.configs.Get(other)
		if isSink := source.Config["topics"] != "" || source.Config["topics.regex"] != ""; isSink {
			continue
		}

		written := s.catalog.ActiveTopics(other)
		shared := slices.IndexFunc(written, isRead)
		if shared < 0 || !s.catalog.isChangeSource(source.Config) {
			continue
		}

		sent := s.catalog.factsOf(other, source.Config).changes()
		if problem := mismatch(s.catalog.Capabilities(source.Config).Changes, sent, sink.DeletesOnTombstones, config); problem != "" {
			return []string{"the source of topic " + written[shared] + " " + problem}
		}
	}
	return nil
}

// mismatch returns "" if a source sends what a sink expects. Otherwise it completes a sentence that begins with the source.
func mismatch(source *connectapi.ChangeStream, sent transform.Changes, deletes connectapi.Rule, sink map[string]string) string {
	losesDeletes := deletes.Holds(sink) && !sent.After(sink).HasTombstones && allChanges.After(sink).HasTombstones
	unwrapsTwice := !sent.AreEvents && unwrapsAllRecords(sink)

	switch {
	case unwrapsTwice && losesDeletes:
		return "unwraps its events already, so this sink's ExtractNewRecordState only drops the tombstones, and deleted " +
			"rows stay in the target. Have the transform in only one of them, and reload this sink"
	case unwrapsTwice:
		return "unwraps its events already, so this sink's ExtractNewRecordState changes no row and adds no field. " +
			"Have the transform in only one of them"
	case losesDeletes:
		effect := ""
		if keys := deletes.Settings(); len(keys) > 0 {
			effect = keys[0] + " has no effect, and "
		}
		return "sends no tombstones, so " + effect + "deleted rows stay in the target. In the source, " +
			cmp.Or(source.TombstoneAdvice, "turn tombstones on") + ", and remove any mode of ExtractNewRecordState but " +
			"tombstone. Then reload this sink with --from-snapshot"
	}
	return ""
}

// allChanges is what a source sends by default.
var allChanges = transform.Changes{AreEvents: true, HasDeleteEvents: true, HasTombstones: true}

// changesOf returns the form in which a source writes changes to its topics.
func changesOf(can *connectapi.Capabilities, source map[string]string) transform.Changes {
	changes := allChanges
	if can.Changes != nil {
		changes.HasDeleteEvents = !can.Changes.LacksDeletes.Holds(source)
		changes.HasTombstones = changes.HasDeleteEvents && !can.Changes.LacksTombstones.Holds(source)
	}
	return changes.After(source)
}

func unwrapsAllRecords(config map[string]string) bool { return !allChanges.After(config).AreEvents }
