package pipelinefile

import (
	"cmp"
	"fmt"

	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/kafka"
)

// SourceConnectorName stands for the connector under source.connector among the names of targets.
const SourceConnectorName = SourceName + ".connector"

// SourceURL returns the URL that a source reads.
func SourceURL(s api.PipelineSource) string {
	if len(s.Connector) > 0 {
		return KafkaURL + "?topics=*"
	}
	return s.URL
}

// SourceAddress returns the URL of a source, or the class of its connector.
func SourceAddress(p api.Pipeline) string {
	return cmp.Or(p.Source.Connector["connector.class"], p.Source.URL)
}

// checkTopics checks the keys of a source that reads topics.
func checkTopics(path string, s api.PipelineSource) error {
	switch hasConnector := len(s.Connector) > 0; {
	case hasConnector && s.URL != "":
		return fmt.Errorf("%s has both a url and a connector; remove one", path)
	case hasConnector && s.Connector["connector.class"] == "":
		return fmt.Errorf("%s.connector needs connector.class", path)
	case !hasConnector && s.AllowsClearTopics:
		return fmt.Errorf("%s.allow_clear_topics is only for a connector; remove it", path)
	case s.DeadLetterTopic == "":
		return nil
	}

	if err := kafka.CheckTopicName(s.DeadLetterTopic); err != nil {
		return fmt.Errorf("%s.dead_letter_topic: %w", path, err)
	}
	return nil
}
