package pipelinefile

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// SourceConnectorName stands for the connector under source.connector among the names of targets.
const SourceConnectorName = SourceName + ".connector"

// HasSourceConnector reports whether a pipeline runs a source connector of the user's, and reads its topics.
func HasSourceConnector(p api.Pipeline) bool { return len(p.Source.Connector) > 0 }

// ReadsTopics reports whether the source of a pipeline is topics, or a connector.
func ReadsTopics(p api.Pipeline) bool {
	return strings.HasPrefix(strings.ToLower(SourceURL(p)), KafkaURL)
}

// SourceURL returns the URL that the source of a pipeline reads.
func SourceURL(p api.Pipeline) string {
	if HasSourceConnector(p) {
		return KafkaURL + "?topics=*"
	}
	return p.Source.URL
}

// SourceAddress returns the URL of a source, or the class of its connector.
func SourceAddress(p api.Pipeline) string {
	return cmp.Or(p.Source.Connector["connector.class"], p.Source.URL)
}

// checkTopics checks the keys of a source that reads topics, and refuses them in any other source.
func checkTopics(p api.Pipeline) error {
	switch s := p.Source; {
	case HasSourceConnector(p) && s.URL != "":
		return errors.New("source has both a url and a connector; remove one")
	case HasSourceConnector(p) && SourceAddress(p) == "":
		return errors.New("source.connector needs connector.class")
	case s.SchemaRegistry != "" && (!ReadsTopics(p) || HasSourceConnector(p)):
		return errors.New("source: schema_registry is only for kafka://; remove it")
	case ReadsTopics(p) && Polls(p):
		return errors.New("topics and connectors can't be polled or copied. Use penstock sync, without changes: poll")
	case s.DeadLetterTopic == "":
		return nil
	case !ReadsTopics(p):
		return errors.New("source: dead_letter_topic is only for kafka:// or a connector; remove it")
	}

	if err := kafka.CheckTopicName(p.Source.DeadLetterTopic); err != nil {
		return fmt.Errorf("source.dead_letter_topic: %w", err)
	}
	return nil
}
