package runtime

import (
	"slices"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/plugins"
)

// appendedTopics returns a function that reports whether a connector appends the records of a topic. No record replaces or
// deletes another one there, so warnings about keys would be false alarms.
func appendedTopics(class *plugins.ConnectorClass, cfg map[string]string) func(topic string) bool {
	can := plugins.CapabilitiesOf(class)
	appendsAll, topics := can.AppendsOnly.Holds(cfg), kafka.SplitList(can.AppendedTopics.Of(cfg))
	return func(topic string) bool { return appendsAll || slices.Contains(topics, topic) }
}

// ordersByOffset returns a function that reports whether a connector tells the newer of two changes in a topic only by their
// offsets, or by the order in which they come. That goes wrong when a key moves to another partition.
func ordersByOffset(class *plugins.ConnectorClass, cfg map[string]string) func(topic string) bool {
	needsOrder, isAppended := plugins.CapabilitiesOf(class).NeedsOrder.Holds(cfg), appendedTopics(class, cfg)
	return func(topic string) bool { return needsOrder && !isAppended(topic) }
}
