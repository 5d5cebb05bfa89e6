package elasticsearch

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/delivery"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/reload"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/validation"
)

// Version is the version of the connector.
const Version = config.Version

// Config is the configuration of the connector. docs/connectors/elasticsearch-sink.md lists its settings.
type Config config.Config

// Sink is the connector elasticsearch.
var Sink connectapi.Connector = connector{connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:         "elasticsearch",
		Version:      Version,
		Capabilities: capabilities,
		Doc:          "Writes records as documents into Elasticsearch or OpenSearch: bulk requests, ids from keys, deletes on tombstones.",
		Aliases: []string{
			"io.confluent.connect.elasticsearch.ElasticsearchSinkConnector", "ElasticsearchSinkConnector", "ElasticsearchSink",
			"io.aiven.connect.elasticsearch.ElasticsearchSinkConnector",
			"io.aiven.kafka.connect.opensearch.OpensearchSinkConnector",
		},
		Metrics: slices.Concat(delivery.Metrics, replica.Metrics()),
	},
	Open:          open,
	FinishRebuild: finishReload,
	OpenScanner:   openScanner,
}}

// connector adds what [connectapi.Sink] has no place for: keys outside of Config, warnings, and the end of a cancelled reload.
type connector struct{ connectapi.Sink[Config] }

// Definition returns the connector in its general form.
func (c connector) Definition() (*connectapi.Definition, error) {
	d, err := c.Sink.Definition()
	if err != nil {
		return nil, err
	}
	if err := validation.DefineOther(d.Config); err != nil {
		return nil, err
	}

	d.Validate = func(ctx context.Context, values map[string]string) ([]connectapi.Finding, error) {
		return validation.Validate(ctx, d.Config, values)
	}
	d.Delete = func(ctx context.Context, values map[string]string, _ []connectapi.Position) error {
		cfg, err := connectapi.DecodeConfig[Config](d.Config, values)
		if err != nil {
			return err
		}
		set, err := config.Check(config.Config(cfg), connectapi.ShapeOf(ctx))
		if err != nil {
			return err
		}
		return reload.Discard(ctx, set)
	}
	return d, nil
}

func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	set, err := config.Check(config.Config(cfg), connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, err
	}

	if set.IsEnabled {
		return openReplicas(ctx, set, host)
	}
	return table.Open(ctx, host, tableOptions, func(base *table.Task) (table.Writer, error) { return newTask(set, base) })
}

func finishReload(ctx context.Context, cfg Config, _ []connectapi.Position) error {
	set, err := config.Check(config.Config(cfg), connectapi.ShapeOf(ctx))
	if err != nil {
		return err
	}
	return reload.Finish(ctx, set)
}
