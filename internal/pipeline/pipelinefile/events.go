package pipelinefile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/rest/api"
)

// These begin the URLs of the targets for change events.
const (
	KafkaURL      = "kafka://"
	WebhookPrefix = "webhook+"
)

// IsWebhook reports whether a target is a webhook.
func IsWebhook(t api.PipelineTarget) bool {
	return strings.HasPrefix(strings.ToLower(t.URL), WebhookPrefix)
}

// HasFollower reports whether a second connector delivers the events of a target.
func HasFollower(t api.PipelineTarget) bool { return len(t.Connector) > 0 || IsWebhook(t) }

// GetsEvents reports whether a target gets change events, and not copies of tables.
func GetsEvents(t api.PipelineTarget) bool {
	return HasFollower(t) || strings.HasPrefix(strings.ToLower(t.URL), KafkaURL)
}

// FollowerName returns what stands for the follower of a target among the names of targets.
func FollowerName(target string) string { return target + ".sink" }

// PartNames returns the names of all sources, targets and followers. Each is a connector.
func PartNames(p api.Pipeline) []string {
	var names []string
	for _, server := range Servers(p) {
		names = append(names, SourcePart(server))
	}
	if KindOf(p).HasConnector() {
		names = append(names, SourceConnectorName)
	}
	for _, name := range TargetNames(p) {
		if names = append(names, name); HasFollower(p.Targets[name]) {
			names = append(names, FollowerName(name))
		}
	}
	return names
}

// AddressOf returns the URL of a target, or the class of its connector.
func AddressOf(t api.PipelineTarget) string {
	if len(t.Connector) > 0 {
		return t.Connector["connector.class"]
	}
	return t.URL
}

func checkAddress(path string, t api.PipelineTarget) error {
	switch {
	case len(t.Connector) == 0:
		return checkURL(path+".url", t.URL)
	case t.URL != "":
		return fmt.Errorf("%s has both a url and a connector; remove one", path)
	case AddressOf(t) == "":
		return fmt.Errorf("%s.connector needs connector.class", path)
	}
	return nil
}

// checkEvents checks that the keys of a target for change events fit together.
func checkEvents(p api.Pipeline, name string) error {
	t, path := p.Targets[name], "targets."+name
	if !GetsEvents(t) {
		return nil
	}

	var problems []error
	refuse := func(isWrong bool, why string) {
		if isWrong {
			problems = append(problems, fmt.Errorf("%s: %s", path, why))
		}
	}
	refuse(t.InitialLoad != nil && len(p.Documents) > 0, "initial_load can't be used with documents")
	refuse(t.Format == "row" && IsWebhook(t), "a webhook needs the envelope; remove format: row")
	refuse(t.Format == "row" && t.HasOldValues, "old_values needs the envelope; remove format: row")
	refuse(t.SchemaRegistry != "" && !UsesRegistry(t), "schema_registry needs the encoding avro or protobuf")

	for _, other := range TargetNames(p) {
		if other < name && shareTopics(p.Targets[other], t) {
			problems = append(problems, fmt.Errorf("%s would write to the topics of target %s; give it another topic", path, other))
		}
	}
	if err := eventspec.CheckTopic(t.Topic); err != nil && t.Topic != "" {
		problems = append(problems, fmt.Errorf("%s.topic: %w", path, err))
	}
	return errors.Join(append(problems,
		checkChoice(path+".format", t.Format, "debezium", "row"),
		checkChoice(path+".encoding", t.Encoding, "json", "plain_json", "avro", "protobuf"))...)
}

// UsesRegistry reports whether the schemas of a target's events are in a schema registry.
func UsesRegistry(t api.PipelineTarget) bool { return t.Encoding == "avro" || t.Encoding == "protobuf" }

// shareTopics reports whether the file shows that two targets send a table to the same topic. Its events would be out of order.
func shareTopics(a, b api.PipelineTarget) bool {
	isInB := func(pattern string) bool { return slices.Contains(b.Tables, pattern) }
	shareTables := len(a.Tables) == 0 || len(b.Tables) == 0 || slices.ContainsFunc(a.Tables, isInB)
	return !HasFollower(a) && a.URL == b.URL && a.Topic == b.Topic && shareTables
}
