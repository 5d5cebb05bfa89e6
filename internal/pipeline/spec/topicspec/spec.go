package topicspec

import (
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const (
	// Key is the setting of a source with a [Spec] as JSON. The worker runs the task of such a source itself.
	Key = "replica.topics"

	// PatternsKey is the setting with the patterns of the topics.
	PatternsKey = "messages.topics"

	// ServersKey names the Kafka cluster that has the topics. Without it, the worker's own cluster does.
	ServersKey = "consumer.override.bootstrap.servers"

	// SignalSuffix follows the pipeline's prefix in the name of the topic with its signals.
	SignalSuffix = "-signal"

	// UserReason is the reason of a load that a user asks for.
	UserReason = "a user has asked for it"
)

// Config is the configuration of the source.
type Config struct {
	Patterns    []string `connect:"messages.topics,required" doc:"Topics to read, with * and ?."`
	Format      string   `connect:"messages.format,default=auto,one_of=auto|text|bytes" doc:"auto reads JSON, Avro and Protobuf. The others store each message in the column value."`
	MaxColumns  int      `connect:"messages.max.columns,default=200,min=1,max=1000" doc:"Most columns that a table gets from JSON without a schema."`
	Placeholder string   `connect:"unavailable.value.placeholder,default=__debezium_unavailable_value" doc:"What Debezium sends for an unchanged TOAST value."`

	ExcludedTables string `connect:"table.exclude.list,default=,selects" doc:"Regular expressions of the tables to leave out, as namespace.table."`

	Spec         string              `connect:"replica.topics,required,group=Replica,importance=low" doc:"JSON object that describes the pipeline. Pipelines set it."`
	Prefix       string              `connect:"topic.prefix,required,group=Replica,importance=low" doc:"Text with which the pipeline's own topics begin."`
	IsEnabled    bool                `connect:"replica.enabled,default=false,group=Replica,importance=low" doc:"Whether the source writes table streams. Pipelines set it."`
	Rules        string              `connect:"replica.rules,default=,group=Replica,importance=low" doc:"JSON array with the rules for tables."`
	RulesVersion int                 `connect:"replica.rules.version,default=1,min=1,max=2,group=Replica,importance=low" doc:"2 if rules have columns, rename or extract. Pipelines set it."`
	Secret       connectapi.Password `connect:"replica.secret,default=,group=Replica,importance=low" doc:"Key of the mask hash."`
	ChecksSecret bool                `connect:"replica.secret.check,default=false,group=Replica,importance=low" doc:"Whether a secret is refused that is easy to guess."`
	HidingID     string              `connect:"replica.hiding.id,default=,group=Replica,importance=low" doc:"Text that tells the records of these rules from older ones."`

	NeedsWholeRows bool `connect:"replica.whole.rows,default=false,group=Replica,importance=low" doc:"Whether a target needs unchanged TOAST values."`
}

// Spec is what the source has to know of its pipeline.
type Spec struct {
	Prefix          string `json:"prefix"` // of the pipeline's topics
	DeadLetterTopic string `json:"dead_letter_topic,omitempty"`

	// HasConnector is true if the pipeline runs a source connector, and reads only the topics of that connector.
	HasConnector bool `json:"connector,omitempty"`

	Outputs []eventspec.Spec `json:"outputs,omitempty"` // the pipeline's Kafka targets
}

// IsSet reports whether the configuration of a source has a spec.
func IsSet(config map[string]string) bool { return config[Key] != "" }

// Parse reads the value of [Key].
func Parse(text string) (s Spec, err error) {
	if json.Unmarshal([]byte(text), &s) != nil || s.Prefix == "" {
		return s, errors.New(Key + " is not as a pipeline sets it. Create a pipeline with a source of kafka:// instead")
	}
	return s, nil
}

// String returns the value of [Key].
func (s Spec) String() string {
	text, _ := json.Marshal(s) // texts always can be
	return string(text)
}

// ConnectorPrefix returns the text with which the topics of a pipeline's source connector begin.
func ConnectorPrefix(prefix string) string { return prefix + ".source." }

// ofPipeline matches the topics that any pipeline keeps for itself. Those of source connectors are missing, since a
// name such as shop.production.source.orders may be a user's.
var ofPipeline = regexp.MustCompile(
	`^[\w-]+\.[a-z2-7]{10}(-signal|(\.[\w-]+)?-child-keys|\.(([\w-]+\.)?replica-state|events-state\..+|table\.[\w-]*\..+|keys\..+\.table\..+|` +
		`[\w-]+\.table\.[\w-]*\..+))$`) // with several servers, the name of one follows the id

// Selects reports whether a source with some patterns reads a topic, as far as the name of the topic tells.
func (s Spec) Selects(patterns []string, topic string) bool {
	if s.HasConnector {
		return strings.HasPrefix(topic, ConnectorPrefix(s.Prefix))
	}

	isOwn := strings.HasPrefix(topic, s.Prefix) || topic == s.DeadLetterTopic
	isInternal := strings.HasPrefix(topic, "_") || ofPipeline.MatchString(topic)
	matches := func(pattern string) bool { return tablestream.Matches(pattern, tablestream.Name{Table: topic}) }
	return !isOwn && !isInternal && slices.ContainsFunc(patterns, matches)
}

// Select returns those of a cluster's topics that the source reads, sorted. It also leaves out all topics with the
// prefix of another pipeline, which it knows by that pipeline's state topic.
func (s Spec) Select(patterns, topics []string) (selected []string) {
	var prefixes []string
	for _, topic := range topics {
		prefix, isState := strings.CutSuffix(topic, streamformat.StateTopicSuffix)
		if isState && prefix != s.Prefix && ofPipeline.MatchString(topic) {
			prefixes = append(prefixes, prefix+".", prefix+SignalSuffix)
		}
	}

	for _, topic := range topics {
		isPrefix := func(prefix string) bool { return strings.HasPrefix(topic, prefix) }
		if s.Selects(patterns, topic) && !slices.ContainsFunc(prefixes, isPrefix) {
			selected = append(selected, topic)
		}
	}
	slices.Sort(selected)
	return selected
}

// OutputsOf returns the topics to which the pipeline writes the change events of a table.
func (s Spec) OutputsOf(table tablestream.Name) (topics []string) {
	for _, output := range s.Outputs {
		topics = append(topics, output.NameOf(table))
	}
	return topics
}
