package worker

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/providers"
)

// ignoredKeys are keys of Kafka Connect that change nothing here, with the reason. Each also stands for all longer
// keys that begin with it and a dot: "metrics." stands for metrics.num.samples.
var ignoredKeys = map[string]string{
	"worker.sync.timeout.ms": "before a rebalance, a worker reads the config topic " +
		"for up to half of rebalance.timeout.ms",
	"worker.unsync.backoff.ms":         "a worker that has not read the whole config topic stays in its group",
	"offset.flush.timeout.ms":          "records flow on while source offsets are written",
	"config.storage.partitions":        "the config topic has one partition",
	"config.storage.cleanup.policy":    "internal topics are compacted",
	"offset.storage.cleanup.policy":    "internal topics are compacted",
	"status.storage.cleanup.policy":    "internal topics are compacted",
	"schema.storage.cleanup.policy":    "internal topics are compacted",
	"schema.storage.partitions":        "the schema topic has one partition",
	"plugin.discovery":                 "plugins are executables; each says what it is",
	"access.storage.partitions":        "the topic of users and ACLs has one partition",
	"access.storage.cleanup.policy":    "internal topics are compacted",
	"metrics.":                         "/metrics is always there",
	"internal.key.converter":           "internal topics are always JSON without schemas, as since Kafka 3.0",
	"internal.value.converter":         "internal topics are always JSON without schemas, as since Kafka 3.0",
	"rest.port":                        "write it in listeners, as since Kafka 3.0",
	"rest.host.name":                   "write it in listeners, as since Kafka 3.0",
	"metric.reporters":                 "/metrics is always there",
	"auto.include.jmx.reporter":        "there is no JMX",
	"send.buffer.bytes":                "the system chooses its buffers",
	"receive.buffer.bytes":             "the system chooses its buffers",
	"reconnect.backoff.":               "the client chooses",
	"socket.connection.setup.timeout.": "the client chooses",
	"retry.backoff.":                   "the client chooses",
	"client.dns.lookup":                "all addresses of a name are tried",
	"offset.storage.file.filename":     "there is no standalone mode; source offsets are in a topic",
}

// ReasonsForIgnoring returns all keys of Kafka Connect that have no effect here, each with the reason.
func ReasonsForIgnoring() map[string]string { return maps.Clone(ignoredKeys) }

// IgnoredKeys returns a sentence for each given key that Kafka Connect knows but that has no effect here, sorted.
// For Kafka clients there is no list of such keys, so a misspelled one gets a sentence, too.
func IgnoredKeys(properties map[string]string) []string {
	var sentences []string
	for key := range properties {
		if reason, ok := ignoredBecause(key); ok {
			sentences = append(sentences, fmt.Sprintf("%s has no effect: %s", key, reason))
		} else if isOfUnlistedProvider(key, properties) {
			sentences = append(sentences, fmt.Sprintf("%s has no effect: its provider is not in the list %s", key, providers.KeyPrefix))
		}
	}
	slices.Sort(sentences)
	return sentences
}

func isOfUnlistedProvider(key string, properties map[string]string) bool {
	const prefix = providers.KeyPrefix + "."
	ownsKey := func(name string) bool { return strings.HasPrefix(key, prefix+name+".") }
	return strings.HasPrefix(key, prefix) && !slices.ContainsFunc(kafka.SplitList(properties[providers.KeyPrefix]), ownsKey)
}

// ignoredBecause returns why a key has no effect. ok is false if it has one.
func ignoredBecause(key string) (reason string, ok bool) {
	for ignored, reason := range ignoredKeys {
		if key == ignored || strings.HasPrefix(key, strings.TrimSuffix(ignored, ".")+".") {
			return reason, true
		}
	}

	if kafka.IsIgnored(key) && !strings.HasPrefix(key, "admin.listeners") { // those are for the REST interface
		return "the Kafka clients have no such setting; docs/reference/settings.md lists theirs", true
	}
	return "", false
}
