package runtime

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/policy"
)

// topicSettings are the settings of Kafka's topics and the bundled broker's. Other brokers have more, so an unknown one
// is only a warning.
var topicSettings = []string{
	"cleanup.policy", "compression.gzip.level", "compression.lz4.level", "compression.type", "compression.zstd.level",
	"delete.retention.ms", "file.delete.delay.ms", "flush.messages", "flush.ms", "follower.replication.throttled.replicas",
	"index.interval.bytes", "leader.replication.throttled.replicas", "local.retention.bytes", "local.retention.ms",
	"max.compaction.lag.ms", "max.message.bytes", "message.downconversion.enable", "message.timestamp.after.max.ms",
	"message.timestamp.before.max.ms", "message.timestamp.type", "min.cleanable.dirty.ratio", "min.compaction.lag.ms",
	"min.insync.replicas", "penstock.lane.header", "penstock.read.partitions", "penstock.transit.groups",
	"penstock.write.partitions", "preallocate", "remote.log.copy.disable", "remote.log.delete.on.disable", "remote.storage.enable",
	"retention.bytes", "retention.ms", "rocketmq.index.keys", "rocketmq.message.type", "rocketmq.permission", "rocketmq.trace",
	"segment.bytes", "segment.index.bytes", "segment.jitter.ms", "segment.ms",
	"unclean.leader.election.enable",
}

// topicGroupKeys are all keys of a topic creation group, without its prefix.
var topicGroupKeys = slices.Concat([]string{"partitions", "replication.factor", "include", "exclude"}, topicSettings)

// splitTopicKey returns the topic creation group of a key, and the rest of its name. It returns false if the key is not
// one of a group in use. Names of groups may have dots, so the longest that fits is taken.
func splitTopicKey(name string, cfg map[string]string) (group, setting string, isInGroup bool) {
	if !strings.HasPrefix(name, topicCreationPrefix) {
		return "", "", false
	}

	for _, candidate := range append(kafka.SplitList(cfg[topicCreationPrefix+"groups"]), "default") {
		if rest, ok := strings.CutPrefix(name, topicCreationPrefix+candidate+"."); ok && len(candidate) > len(group) {
			group, setting, isInGroup = candidate, rest, true
		}
	}
	return group, setting, isInGroup
}

// unknownTopicKey describes a key of a topic creation group that Kafka does not know. It returns false for other keys.
func unknownTopicKey(name string, cfg map[string]string) (UnusedKey, bool) {
	_, setting, isInGroup := splitTopicKey(name, cfg)
	if !isInGroup || slices.Contains(topicGroupKeys, setting) {
		return UnusedKey{}, false
	}

	text := name + " is not a setting of Kafka's topics, so creating a topic may fail"
	if nearest, edits := connectapi.Nearest(setting, topicGroupKeys); nearest != "" && isTypo(setting, edits) {
		text += fmt.Sprintf("; did you mean %s%s?", strings.TrimSuffix(name, setting), nearest)
	}
	return UnusedKey{Name: name, Text: text}, true
}

// invalidTopicSettings returns, by key, why the broker would refuse to create the topics of a source.
func (val *validator) invalidTopicSettings(cfg map[string]string) map[string][]string {
	if val.cfg.CheckTopicSetting == nil || cfg["producer.override.bootstrap.servers"] != "" {
		return nil
	}

	problems := map[string][]string{}
	for name, value := range cfg {
		if _, setting, _ := splitTopicKey(name, cfg); slices.Contains(topicSettings, setting) {
			if err := val.cfg.CheckTopicSetting(setting, value); err != nil {
				problems[name] = []string{fmt.Sprintf("Invalid value for configuration %s: %v", name, err)}
			}
		}
	}
	return problems
}

// unmetTopicKeys returns the keys for new topics that this worker, or its broker, does not follow.
func (val *validator) unmetTopicKeys(cfg map[string]string) (unmet []UnusedKey) {
	hasOneBroker := val.cfg.HasBundledBroker && cfg["producer.override.bootstrap.servers"] == ""

	for _, name := range slices.Sorted(maps.Keys(cfg)) {
		_, setting, isInGroup := splitTopicKey(name, cfg)
		asksForReplicas := setting == "replication.factor" || setting == "min.insync.replicas" || name == policy.DeadLetterReplicasKey
		count, _ := strconv.Atoi(strings.TrimSpace(cfg[name])) // validation reports what is no number

		switch {
		case isInGroup && !val.cfg.TopicCreation:
			unmet = append(unmet, UnusedKey{Name: name, Text: name + " has no effect: the worker has topic.creation.enable=false"})
		case asksForReplicas && count > 1 && hasOneBroker:
			text := fmt.Sprintf("%s=%d has no effect: the bundled broker keeps one copy; set 1, or use a Kafka cluster", name, count)
			unmet = append(unmet, UnusedKey{Name: name, Text: text})
		case hasOneBroker && setting == "compression.type" && !compressesAsAsked(cfg, cfg[name]):
			text := name + " has no effect: the bundled broker stores batches as they come; set producer.override.compression.type"
			unmet = append(unmet, UnusedKey{Name: name, Text: text})
		case hasOneBroker && setting != "compression.type" && !asksForReplicas && isInGroup && val.isOnlyStored(setting):
			text := name + " has no effect: the bundled broker only stores this setting"
			unmet = append(unmet, UnusedKey{Name: name, Text: text, IsHarmless: true})
		}
	}
	return unmet
}

// compressesAsAsked reports whether a source's producer uses the codec that the compression.type of a topic asks for.
func compressesAsAsked(cfg map[string]string, codec string) bool {
	own := strings.TrimSpace(cfg["producer.override.compression.type"])
	return policy.Is(codec, "producer") || own != "" && policy.Is(codec, strings.Replace(own, "none", "uncompressed", 1))
}

func (val *validator) isOnlyStored(setting string) bool {
	return val.cfg.IsTopicSettingOnlyStored != nil && val.cfg.IsTopicSettingOnlyStored(setting)
}
