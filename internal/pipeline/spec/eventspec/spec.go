package eventspec

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/format/avroname"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const (
	// Key is the setting of a sink with a [Spec] as JSON. The worker runs the task of such a sink itself.
	Key = "replica.events"

	// ServersKey names the Kafka cluster that gets the events. Without it, the worker's own cluster does.
	ServersKey = "producer.override.bootstrap.servers"

	// FollowerKey marks a sink that reads the queues of a target.
	FollowerKey = "penstock.follows.events"

	// These are settings of a sink that takes the URLs of webhooks.
	WebhookURLKey    = "http.url"
	WebhookSecretKey = "http.signing.secret"
)

// Spec describes a target.
type Spec struct {
	Pipeline string `json:"pipeline"`
	Prefix   string `json:"prefix"` // of the pipeline's topics
	Target   string `json:"target"`
	Database string `json:"database,omitempty"` // in the source's URL
	Topic    string `json:"topic"`              // with placeholders

	// Follower is the sink connector that delivers the events. They then go into queues, which are topics of the pipeline.
	Follower string `json:"follower,omitempty"`

	Names namestyle.Style `json:"names,omitempty"` // of the tables in topics, and of the fields

	SendsRows        bool `json:"rows,omitempty"` // without an envelope
	HasOldValues     bool `json:"old_values,omitempty"`
	SkipsInitialLoad bool `json:"skips_initial_load,omitempty"`
	NeedsAvroNames   bool `json:"avro_names,omitempty"`

	// DiscardsInitialLoad says that a skipped load has to run all the same, since a polled source hashes the rows in it.
	DiscardsInitialLoad bool `json:"discards_initial_load,omitempty"`
}

// Parse reads the value of [Key].
func Parse(text string) (s Spec, err error) {
	if json.Unmarshal([]byte(text), &s) != nil || s.Prefix == "" || s.Target == "" {
		return s, errors.New(Key + " is not as a pipeline sets it. Create a pipeline with a target of kafka:// instead")
	}
	return s, CheckTopic(s.Topic)
}

// String returns the value of [Key].
func (s Spec) String() string {
	text, _ := json.Marshal(s) // texts always can be
	return string(text)
}

var (
	wellFormedTopic = regexp.MustCompile(`^(?:[\w.-]|\{(?:pipeline|namespace|table)\}){1,100}$`)
	nonASCII        = regexp.MustCompile(`[[:^ascii:]]+`)
	notInTopic      = regexp.MustCompile(`[^\w.-]`)
)

// CheckTopic returns an error unless a text can be the Topic of a spec.
func CheckTopic(text string) error {
	if strings.HasPrefix(text, "_") {
		return errors.New("names that begin with _ are reserved for internal topics")
	}
	if !wellFormedTopic.MatchString(text) || !strings.Contains(text, "{table}") {
		return errors.New("it must contain {table}, and may also have {namespace}, {pipeline}, letters, digits, dots, _ and -")
	}
	return nil
}

// NameOf returns the topic of a table as consumers see it.
func (s Spec) NameOf(table tablestream.Name) string {
	topic, table := s.Topic, s.Names.ApplyToTable(table)
	if table.Namespace == "" {
		topic = strings.ReplaceAll(topic, "{namespace}.", "")
	}
	topic = strings.NewReplacer("{pipeline}", s.Pipeline, "{namespace}", table.Namespace, "{table}", table.Table).Replace(topic)
	return notInTopic.ReplaceAllString(EscapeNonASCII(topic), "_")
}

// EscapeNonASCII writes each character outside ASCII as an escape, such as _u00e9. If all became _, as in Debezium, any two
// Chinese names of the same length would collide.
func EscapeNonASCII(name string) string {
	return nonASCII.ReplaceAllStringFunc(name, func(text string) string { return avroname.Adjust("avro_unicode", text) })
}

// TopicOf returns the topic to which the events of a table are written.
func (s Spec) TopicOf(table tablestream.Name) string {
	if s.Follower != "" {
		return s.QueuePrefix() + s.NameOf(table)
	}
	return s.NameOf(table)
}

// QueuePrefix returns the text with which the topics for the follower begin.
func (s Spec) QueuePrefix() string { return s.Prefix + ".queue." + s.Target + "." }

// OfQueue returns the Pipeline, the Prefix and the Target of the spec that a queue belongs to. The names of pipelines and targets
// have no dots.
func OfQueue(topic string) Spec {
	pipeline, rest, _ := strings.Cut(topic, ".")
	id, rest, _ := strings.Cut(rest, ".queue.")
	target, _, _ := strings.Cut(rest, ".")
	return Spec{Pipeline: pipeline, Prefix: pipeline + "." + id, Target: target}
}

// StateTopic returns the topic with the states of the tables.
func (s Spec) StateTopic() string { return s.Prefix + ".events-state." + s.Target }

// KeysTopic returns the topic with the keys of a table that consumers have.
func (s Spec) KeysTopic(table tablestream.Name) string {
	return streamformat.TopicOf(s.Prefix+".keys."+s.Target, table)
}

// OwnsTopic reports whether a topic is a queue of the target, or has its states or its keys.
func (s Spec) OwnsTopic(topic string) bool {
	isOfKeys := strings.HasPrefix(topic, s.Prefix+".keys."+s.Target+".")
	return isOfKeys || topic == s.StateTopic() || strings.HasPrefix(topic, s.QueuePrefix())
}

// SharedTopicError returns the error for a table that would get the topic of another one.
func (s Spec) SharedTopicError(other tablestream.Name) error {
	return fmt.Errorf("table %s has the topic %s too. Put {namespace} into the target's topic, or rename one of the tables "+
		`with "to" in its rule`, other, s.NameOf(other))
}
