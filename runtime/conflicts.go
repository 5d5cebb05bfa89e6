package runtime

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/sink"
)

const (
	topicPrefixKey    = "topic.prefix"
	oldTopicPrefixKey = "database.server.name"
	serverIDKey       = "database.server.id"
	historyTopicKey   = "schema.history.internal.kafka.topic"
)

// AddConflicts adds what is wrong with a configuration because of the other connectors, whose configurations are given
// by name. References are not resolved for this.
func (v *Validation) AddConflicts(cfg map[string]string, others map[string]map[string]string) {
	if v.Class.Sink {
		if loop := deadLetterLoop(cfg, others); loop != nil {
			v.addError(policy.DeadLetterTopicKey, fmt.Sprintf("its dead letters would come back to this sink through those "+
				"of %s, so a record that fails in each would go round for ever: name another topic", strings.Join(loop, ", ")))
		}
		v.warnOfHistoryTopics(cfg, others)
		v.warnOfSharedGroup(cfg, others)
		return
	}

	v.warnIfShared(cfg, others, topicPrefixKey, "write to the same topics and take each other's signals")
	v.warnIfShared(cfg, others, historyTopicKey, "take the definitions of the other's tables for their own")
	v.warnOfSharedSlot(cfg, others)

	if id := strings.TrimSpace(cfg[serverIDKey]); id != "0" { // 0 stands for a random one
		v.warnIfShared(cfg, onSameServer(cfg, others), serverIDKey, "end each other's connections to the server")
	}
}

func (v *Validation) warnOfSharedSlot(cfg map[string]string, others map[string]map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(others)) {
		if ShareSlot(cfg, others[name]) {
			item := v.item(slotNameKey)
			item.Value.Warnings = append(item.Value.Warnings, fmt.Sprintf("connector %s has the same replication slot, %s. "+
				"Only one can read it at a time, and what one has read is lost to the other: give each its own %s, "+
				"unless this one replaces the other", name, slotOf(cfg), slotNameKey))
			return
		}
	}
}

// ShareGroup reports whether two connectors are sinks with the same consumer group, which splits the records between them.
func ShareGroup(cfg, other map[string]string) bool {
	const brokersKey = "consumer.override.bootstrap.servers"
	isSink := func(cfg map[string]string) bool { return cfg["topics"] != "" || cfg["topics.regex"] != "" }
	groupOf := func(cfg map[string]string) string {
		return cmp.Or(strings.TrimSpace(cfg[consumerGroupKey]), "connect-"+cfg["name"])
	}

	if cfg[consumerGroupKey] == "" && other[consumerGroupKey] == "" {
		return false
	}
	return isSink(cfg) && isSink(other) && cfg[brokersKey] == other[brokersKey] && groupOf(cfg) == groupOf(other)
}

// SharedGroupWarning completes a sentence that begins with the other sink.
const SharedGroupWarning = " has the same consumer group. Of a topic that both read, each gets only a part, and a reset " +
	"of offsets moves both. Remove " + consumerGroupKey + ", or give each its own"

func (v *Validation) warnOfSharedGroup(cfg map[string]string, others map[string]map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(others)) {
		if ShareGroup(cfg, others[name]) {
			key := "name"
			if cfg[consumerGroupKey] != "" {
				key = consumerGroupKey
			}
			item := v.item(key)
			item.Value.Warnings = append(item.Value.Warnings, "connector "+name+SharedGroupWarning)
			return
		}
	}
}

// warnOfHistoryTopics warns if the pattern of a sink matches the schema history of a source, which has no rows.
func (v *Validation) warnOfHistoryTopics(cfg map[string]string, others map[string]map[string]string) {
	if cfg["topics.regex"] == "" {
		return
	}

	reads := sink.Guess(cfg)
	for _, name := range slices.Sorted(maps.Keys(others)) {
		prefix := TopicPrefixOf(others[name])
		history := historyTopicOf(others[name])
		if prefix != "" && reads(history) {
			item := v.item("topics.regex")
			item.Value.Warnings = append(item.Value.Warnings, fmt.Sprintf("topics.regex also matches %s, the schema history "+
				"of connector %s, whose records are no rows. Match only the topics of tables, as with %s\\.[^.]+\\..+",
				history, name, prefix))
			return
		}
	}
}

// historyTopicOf returns the topic with the schema history of a source of database changes.
func historyTopicOf(cfg map[string]string) string {
	return cmp.Or(valueOf(cfg, historyTopicKey), TopicPrefixOf(cfg)+".schema-history")
}

// OwnTopics returns the topics that a connector keeps for itself: those of its schema history, its signals, its offsets
// and its dead letters. They are not among its active topics. class may be nil. References are not resolved.
func OwnTopics(cfg map[string]string, class *plugins.ConnectorClass) []string {
	hasDefaultFor := func(key string) bool {
		if class == nil || class.IsJava {
			return false
		}
		_, hasKey := class.Config.Key(key)
		return hasKey
	}

	history, signals := valueOf(cfg, historyTopicKey), strings.TrimSpace(cfg[signalTopicKey])
	if hasDefaultFor(historyTopicKey) {
		history = historyTopicOf(cfg)
	}
	if signals == "" && hasDefaultFor(signalTopicKey) {
		signals = TopicPrefixOf(cfg) + "-signal"
	}

	topics := []string{history, signals, strings.TrimSpace(cfg[offsetTopicKey]), deadletter.TopicOf(cfg)}
	return slices.DeleteFunc(topics, func(topic string) bool { return topic == "" })
}

// TopicPrefixOf returns the name of a source of database changes, with which its topics begin.
func TopicPrefixOf(cfg map[string]string) string { return valueOf(cfg, topicPrefixKey) }

// oldNames has the names that keys had in Debezium 1.
var oldNames = map[string]string{topicPrefixKey: oldTopicPrefixKey, historyTopicKey: "database.history.kafka.topic"}

// valueOf returns the value of a key, which may be given under its old name.
func valueOf(cfg map[string]string, key string) string {
	if oldName, hasOldName := oldNames[key]; hasOldName && cfg[key] == "" {
		key = oldName
	}
	return strings.TrimSpace(cfg[key])
}

// onSameServer returns those of the other connectors that name the same database server.
func onSameServer(cfg map[string]string, others map[string]map[string]string) map[string]map[string]string {
	same := maps.Clone(others)
	maps.DeleteFunc(same, func(_ string, other map[string]string) bool {
		return other["database.hostname"] != cfg["database.hostname"] || other["database.port"] != cfg["database.port"]
	})
	return same
}

// warnIfShared warns if another connector has the same value for a key. harm completes a sentence that begins with "both can".
func (v *Validation) warnIfShared(cfg map[string]string, others map[string]map[string]string, key, harm string) {
	value := valueOf(cfg, key)
	if value == "" {
		return
	}

	for _, name := range slices.Sorted(maps.Keys(others)) {
		if valueOf(others[name], key) == value {
			item := v.item(key)
			item.Value.Warnings = append(item.Value.Warnings,
				fmt.Sprintf("connector %s has the same %s, so both can %s: give each its own", name, key, harm))
			return
		}
	}
}

// trustedReaders returns, by name, functions that tell which topics other connectors read. It leaves out those of other
// owners: what they have configured may be beyond their rights, and must neither refuse nor delay this connector.
func trustedReaders(owner string, others map[string]map[string]string) map[string]func(topic string) bool {
	readers := map[string]func(string) bool{}
	for name, other := range others {
		if user := OwnerOf(other).User; user == "" || user == owner {
			readers[name] = sink.Guess(other)
		}
	}
	return readers
}

// deadLetterLoop returns the names of the sinks through which the dead letters of a sink come back to it, or nil.
func deadLetterLoop(cfg map[string]string, others map[string]map[string]string) []string {
	if strings.TrimSpace(cfg[policy.DeadLetterTopicKey]) == "" {
		return nil
	}

	readsItself, readers := sink.Guess(cfg), trustedReaders(OwnerOf(cfg).User, others)
	names := slices.Sorted(maps.Keys(readers))
	visited := map[string]bool{}

	var follow func(from map[string]string, path []string) []string
	follow = func(from map[string]string, path []string) []string {
		queue := strings.TrimSpace(from[policy.DeadLetterTopicKey])
		if queue == "" || !policy.Is(from["errors.tolerance"], "all") {
			return nil
		}
		if readsItself(queue) {
			return path
		}

		for _, name := range names {
			if visited[name] || !readers[name](queue) {
				continue
			}
			visited[name] = true
			if loop := follow(others[name], append(path, name)); loop != nil {
				return loop
			}
		}
		return nil
	}
	return follow(cfg, nil)
}
