package control

import (
	"errors"
	"maps"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/pipeline/features"
	"github.com/penstockio/penstock/internal/pipeline/pipelinefile"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/runtime"
)

// addTopics adds the settings of a source that reads topics.
func (in Input) addTopics(config, fixed map[string]string, e *features.Part) error {
	if !in.ReadsTopics() {
		return nil
	}
	if config[topicspec.PatternsKey] == "" {
		return errors.New("source.url: it needs the topics to read, as in kafka://broker:9092?topics=shop.*")
	}

	source := in.File.Source
	spec := topicspec.Spec{Prefix: Prefix(in.File.Name, in.ID), DeadLetterTopic: source.DeadLetterTopic}
	for _, name := range pipelinefile.TargetNames(in.File) {
		if target := in.File.Targets[name]; pipelinefile.GetsEvents(target) && !pipelinefile.HasFollower(target) {
			spec.Outputs = append(spec.Outputs, in.eventSpecOf(name))
		}
	}

	if e.URL.Host == "" {
		delete(config, topicspec.ServersKey)
	}
	if spec.HasConnector = in.HasConnector(); spec.HasConnector {
		fixed[topicspec.ServersKey] = ""
	}
	if placeholder := source.Connector[placeholderKey]; placeholder != "" {
		config[placeholderKey] = placeholder
	}

	// The task finds the format of each message itself. This class only declares the settings of a schema registry.
	fixed["value.converter"] = "io.confluent.connect.avro.AvroConverter"
	fixed["value.converter.schema.registry.url"], fixed[topicspec.Key] = source.SchemaRegistry, spec.String()
	return nil
}

const placeholderKey = "unavailable.value.placeholder"

// errClearTopics refuses rules that come too late. They need the tables that the source makes of the messages in the topics.
var errClearTopics = errors.New("source.connector writes its messages to topics in the broker before the rules apply, so those " +
	"topics would have the columns that the rules hide. Hide the columns with the connector's own settings instead, such as " +
	"column.exclude.list, or set source.allow_clear_topics to true if only the targets must not get them")

// compileSourceConnector returns the configuration of the connector under source.connector. Its topics have one
// partition, so that its events stay in their order.
func (in Input) compileSourceConnector() (map[string]string, error) {
	const rename = "penstockTopic" // the transform that puts the pipeline's prefix before the names of topics

	if hidingOf(in.File) != nil && !in.File.Source.AllowsClearTopics {
		return nil, errClearTopics
	}

	given := maps.Clone(in.File.Source.Connector)
	fixed := map[string]string{
		"name":                pipelinefile.ConnectorName(in.File.Name, pipelinefile.SourceConnectorName),
		"errors.tolerance":    "",
		runtime.OwnerKey:      "",
		streamspec.EnabledKey: "",

		"producer.override.bootstrap.servers":   "",
		"topic.creation.groups":                 "",
		"topic.creation.default.partitions":     "1",
		"topic.creation.default.cleanup.policy": "delete",

		"transforms":                            strings.TrimPrefix(given["transforms"]+","+rename, ","),
		"transforms." + rename + ".type":        "org.apache.kafka.connect.transforms.RegexRouter",
		"transforms." + rename + ".regex":       "(.+)",
		"transforms." + rename + ".replacement": topicspec.ConnectorPrefix(Prefix(in.File.Name, in.ID)) + "$1",
	}
	delete(given, "transforms")

	config := map[string]string{
		"topic.creation.default.replication.factor": "-1",
		"topic.creation.default.max.message.bytes":  strconv.Itoa(maxMessageBytes),
	}
	for _, key := range []string{"key.converter", "value.converter"} {
		if given[key] == "" {
			config[key], config[key+".replace.null.with.default"] = jsonConverter, "false"
		}
	}
	return merge("source.connector", config, given, fixed)
}

// ConnectorTopics is what the bundled broker has of the topics of a pipeline's source connector.
type ConnectorTopics struct {
	Topics map[string]Topic
	Read   map[string]int64 // the offsets before which the records are in table streams
}

func (c ConnectorTopics) bytes() (bytes int64) {
	for _, t := range c.Topics {
		bytes += t.bytesFrom(t.Start)
	}
	return bytes
}

// addDeletions adds the records that the source has read. They stay while they take a negligible part of the budget,
// since they allow resyncs and new targets.
func (c ConnectorTopics) addDeletions(deleteBefore map[string]int64, budget Budget) {
	if budget.Bytes == 0 || c.bytes() <= budget.negligibleBytes() {
		return
	}
	for name, t := range c.Topics {
		if c.Read[name] > t.Start && t.Bytes > budget.negligibleBytes()/int64(len(c.Topics)) {
			deleteBefore[name] = c.Read[name]
		}
	}
}
