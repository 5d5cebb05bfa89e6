package elasticsearch

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/config"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/searchtarget"
	"github.com/penstockio/penstock/connectors/internal/gctune"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// endpoint returns how a pipeline configures the sink for the URLs with a protocol.
func endpoint(protocol string) connectapi.Endpoint {
	return connectapi.Endpoint{
		Schemes: []string{"elasticsearch+" + protocol, "opensearch+" + protocol},
		Example: "elasticsearch+" + protocol + "://user:password@localhost:9200",
		Needs:   []string{"host"},
		Settings: map[string]string{
			"connection.url":      protocol + "://{host}:{port|9200}{path}",
			"connection.username": "{user}",
			"connection.password": "{password}",
		},
	}
}

// openReplicas returns the task for table streams.
func openReplicas(ctx context.Context, set *config.Settings, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	gctune.ForBuffers()
	client, err := set.NewClient(set.Servers...)
	if err != nil {
		return nil, err
	}
	return replica.Open(ctx, host, set.Replica(), searchtarget.New(client, targetOptions(set)))
}

func targetOptions(set *config.Settings) searchtarget.Options {
	return searchtarget.Options{
		BulkItems:     int(set.BatchSize),
		BulkBytes:     int(set.BulkBytes),
		InFlight:      int(set.InFlight),
		HasFullSchema: set.ReplicaSchema == streamspec.FullSchema,
	}
}

func openScanner(ctx context.Context, cfg Config) (connectapi.Scanner, error) {
	set, err := config.Check(config.Config(cfg), connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, err
	}
	client, err := set.NewClient(set.Servers...)
	if err != nil {
		return nil, err
	}
	return replica.NewSession(set.Replica(), searchtarget.New(client, targetOptions(set))), nil
}
