package elasticsearch

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
)

// Version is the version of the connector.
const Version = "1.0.0"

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
		Metrics: slices.Concat(metrics, replica.Metrics()),
	},
	Open:          open,
	FinishRebuild: func(ctx context.Context, cfg Config, _ []connectapi.Position) error { return finishReload(ctx, cfg) },
}}

// connector adds what [connectapi.Sink] has no place for: keys outside of Config, and warnings.
type connector struct{ connectapi.Sink[Config] }

// Definition returns the connector in its general form.
func (c connector) Definition() (*connectapi.Definition, error) {
	d, err := c.Sink.Definition()
	if err != nil {
		return nil, err
	}
	if err := defineOther(d.Config); err != nil {
		return nil, err
	}

	d.Validate = func(ctx context.Context, values map[string]string) ([]connectapi.Finding, error) {
		findings := slices.Concat(findOther(values), warnOfIndexMap(values), warnOfBypassedQueue(values))
		cfg, err := connectapi.DecodeConfig[Config](d.Config, values)
		if err != nil {
			return findings, nil //nolint:nilerr // it is among the findings of the definition
		}

		more, err := validate(ctx, cfg)
		return append(findings, more...), err
	}
	return d, nil
}
