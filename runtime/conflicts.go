package runtime

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/deadletter"
	"github.com/penstockio/penstock/runtime/plugins"
	"github.com/penstockio/penstock/runtime/policy"
	"github.com/penstockio/penstock/runtime/sink"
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
	}
	v.warnOfSharedResources(cfg, others)
}

// capabilitiesOf returns the capabilities of another connector.
func (v *Validation) capabilitiesOf(cfg map[string]string) *connectapi.Capabilities {
	if v.plugins == nil { // the validation was not made by Validate
		return plugins.CapabilitiesOf(nil)
	}
	return v.plugins.Capabilities(cfg)
}

// warnOfSharedResources warns of each resource that another connector has too.
func (v *Validation) warnOfSharedResources(cfg map[string]string, others map[string]map[string]string) {
	unshared := slices.Clone(plugins.CapabilitiesOf(v.Class).Resources)

	for _, name := range slices.Sorted(maps.Keys(others)) {
		if len(unshared) == 0 {
			return
		}

		other := v.capabilitiesOf(others[name])
		unshared = slices.DeleteFunc(unshared, func(resource connectapi.Resource) bool {
			isShared := SharesResource(resource, cfg, other, others[name])
			if isShared {
				harm := strings.ReplaceAll(resource.Harm, "{}", resource.Name.Of(cfg))
				v.addWarning(resource.Setting, "connector "+name+" has the same "+harm)
			}
			return isShared
		})
	}
}

// SharesResource reports whether another connector has the resource that a configuration has. References are not resolved
// for this.
func SharesResource(resource connectapi.Resource, cfg map[string]string, other *connectapi.Capabilities, otherCfg map[string]string) bool {
	name := resource.Name.Of(cfg)
	return name != "" && slices.ContainsFunc(other.Resources, func(theirs connectapi.Resource) bool {
		return theirs.Kind == resource.Kind && theirs.Name.Of(otherCfg) == name &&
			strings.EqualFold(theirs.Server.Of(otherCfg), resource.Server.Of(cfg))
	})
}

func (v *Validation) addWarning(key, text string) {
	item := v.item(key)
	item.Value.Warnings = append(item.Value.Warnings, text)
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
			v.addWarning(key, "connector "+name+SharedGroupWarning)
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
		other := v.capabilitiesOf(others[name])
		prefix := other.TopicPrefix(others[name])
		if prefix == "" {
			continue
		}

		if history := other.Changes.HistoryTopic.Of(others[name]); history != "" && reads(history) {
			v.addWarning("topics.regex", fmt.Sprintf("topics.regex also matches %s, the schema history of connector %s, whose "+
				"records are no rows. Match only the topics of tables, as with %s\\.[^.]+\\..+", history, name, prefix))
			return
		}
	}
}

// OwnTopics returns the topics that a connector keeps for itself: those that its plugin declares, and those of its offsets
// and its dead letters. They are not among its active topics. class may be nil. References are not resolved.
func OwnTopics(cfg map[string]string, class *plugins.ConnectorClass) (topics []string) {
	for _, topic := range plugins.CapabilitiesOf(class).OwnTopics {
		topics = append(topics, topic.Of(cfg))
	}
	topics = append(topics, strings.TrimSpace(cfg[offsetTopicKey]), deadletter.TopicOf(cfg))
	return slices.DeleteFunc(topics, func(topic string) bool { return topic == "" })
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
