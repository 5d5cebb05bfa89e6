package elasticsearch

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/replicas"
)

// replicaConfig has a name that Config can embed.
type replicaConfig = replica.Config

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
func openReplicas(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	set, err := check(cfg, connectapi.ShapeOf(ctx))
	if err != nil {
		return nil, err
	}
	client, err := set.newClient(set.urls...)
	if err != nil {
		return nil, err
	}

	options := replicas.Options{BulkItems: int(cfg.BatchSize), BulkBytes: int(cfg.BulkBytes), InFlight: int(cfg.InFlight)}
	return replica.Open(ctx, host, cfg.replicaConfig, replicas.New(client, options))
}

// replicaPrivileges are those that replicas need on their indices, and on that of their states.
var replicaPrivileges = []privilege{
	{"manage", "to create indices and to move aliases", true},
	{"read", "to read states and to find rows", true},
	{"write", "to write documents", true},
}

// checkReplicas refuses the settings that would choose other indices, ids or mappings, since replicas would ignore them.
func (s *settings) checkReplicas(p *problems) {
	if !s.IsEnabled {
		return
	}

	for _, key := range []string{
		"index.name.format", "topic.index.map", "data.stream.dataset", resourceMappingKey, "key.fields", "routing.field",
		"external.version.header", "external.version.field", fieldTypesKey, "reload.id",
	} {
		if value := s.Raw[key]; value != "" && value != "${topic}" {
			p.add(key, "it has no effect with replica.enabled, where the table decides names, ids and mappings; remove it")
		}
	}
}
