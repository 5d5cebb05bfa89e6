package events

import (
	"context"
	"errors"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
)

var signalTopic = connectapi.Derived{"{topic.prefix}" + topicspec.SignalSuffix}

// Source is the connector topics.
var Source = connectapi.Source[topicspec.Config]{
	Info: connectapi.Info{
		Name:    "topics",
		Version: "0.1.0",
		Doc:     "Makes tables of the messages in topics. Only pipelines create it.",
		Metrics: []connectapi.Metric{
			{Name: "seconds_behind_source", Unit: "seconds", Help: "Age of the last message; 0 when all were read."},
		},
		Capabilities: &connectapi.Capabilities{
			Endpoints: []connectapi.Endpoint{{
				Schemes: []string{"kafka"},
				Example: "kafka://broker:9092?topics=shop.*",
				Settings: map[string]string{
					topicspec.ServersKey:  "{host}:{port|9092}",
					topicspec.PatternsKey: "{query.topics}",
					"messages.format":     "{query.format}",
				},
			}},
			Changes:   &connectapi.ChangeStream{TopicPrefix: connectapi.Derived{"{topic.prefix}"}, SignalTopic: signalTopic},
			OwnTopics: []connectapi.Derived{signalTopic, {"{topic.prefix}" + streamformat.StateTopicSuffix}},
		},
	},
	Tasks: connectapi.OneTask[topicspec.Config],
	Validate: func(_ context.Context, cfg topicspec.Config) error {
		if _, err := topicspec.Parse(cfg.Spec); err != nil {
			return connectapi.ConfigError(topicspec.Key, err)
		}
		_, err := topictables.NewSettings(cfg)
		return err
	},
	Open: func(context.Context, topicspec.Config, connectapi.SourceContext) (connectapi.SourceTask, error) {
		return nil, errors.New("this worker can't read topics for a pipeline. Upgrade it")
	},
}
