package clickhouse

import (
	"cmp"
	"context"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/clickhousetarget"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/tables"
)

// Sink is the connector clickhouse.
var Sink connectapi.Connector = connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:         "clickhouse",
		Version:      "1.0.0",
		Doc:          "Appends records to tables of ClickHouse, or applies their changes to a ReplacingMergeTree.",
		Aliases:      []string{"com.clickhouse.kafka.connect.ClickHouseSinkConnector"},
		Metrics:      metrics(),
		OtherKeys:    otherKeys,
		Capabilities: capabilities,
	},
	Validate:    validate,
	Open:        open,
	OpenScanner: openScanner,
}

var capabilities = &connectapi.Capabilities{
	URLSchemes: []string{"clickhouse+http", "clickhouse+https"},
	Endpoints:  []connectapi.Endpoint{endpoint("http", "8123", "false"), endpoint("https", "8443", "true")},

	LoadsRanges:  true,
	RemovesRows:  true,
	YieldsToJar:  true,
	AppendsOnly:  "debeziumCDCEnabled!=true and replica.enabled!=true",
	NeedsOrder:   connectapi.Always,
	CopySettings: map[string]string{"debeziumCDCEnabled": "true", "auto.create": "true", "auto.evolve": "true"},

	Removals: &connectapi.Removals{
		AppliesDeletes: "debeziumCDCEnabled=true",
		CanTruncate:    "debeziumCDCEnabled=true",
		TruncateAdvice: "Set debeziumCDCEnabled=true for a table that follows its source",
		StoresEvents:   "debeziumCDCEnabled!=true",
		TableMap:       connectapi.Derived{"{topic2TableMap}"},
	},
}

// endpoint returns how a pipeline configures the sink for the URLs with a protocol.
func endpoint(protocol, port, usesTLS string) connectapi.Endpoint {
	return connectapi.Endpoint{
		Schemes: []string{"clickhouse+" + protocol},
		Example: "clickhouse+" + protocol + "://user:password@localhost:" + port + "/database",
		Needs:   []string{"host", "database"},
		Settings: map[string]string{
			"hostname": "{host}",
			"port":     "{port|" + port + "}",
			"ssl":      usesTLS,
			"username": "{user}",
			"password": "{password}",
			"database": "{database}",
		},
	}
}

// metrics returns those of both kinds of tasks, which have some in common.
func metrics() []connectapi.Metric {
	all := table.TargetMetrics()
	for _, m := range replica.Metrics() {
		if !slices.ContainsFunc(all, func(other connectapi.Metric) bool { return other.Name == m.Name }) {
			all = append(all, m)
		}
	}
	return all
}

func validate(ctx context.Context, cfg Config) error {
	client, err := cfg.newClient()
	if err != nil {
		return err
	}
	defer client.Close()

	err = client.Check(ctx, cfg.AppliesCDC || cfg.IsEnabled || cfg.Creates || cfg.Evolves)
	if connectapi.KindOf(err) == connectapi.Transient {
		return connectapi.ConfigError("hostname", connectapi.NotConnectedError(err))
	}
	return err
}

func open(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	client, err := cfg.newClient()
	if err != nil {
		return nil, err
	}
	if cfg.IsEnabled {
		layouts, _ := replica.NewLayouts(cfg.Layouts, clickhousetarget.CanUse) // newClient has checked them
		return replica.Open(ctx, host, cfg.Config, clickhousetarget.New(client, layouts))
	}

	names, _ := parsePairs("topic2TableMap", cfg.TableNames) // newClient has checked it
	target := tables.New(client, tables.Options{AppliesCDC: cfg.AppliesCDC, Creates: cfg.Creates, Evolves: cfg.Evolves})
	return table.OpenTarget(ctx, host, target, table.TargetOptions{
		Limits:           server.Limits,
		TableOf:          func(c *table.Change) (string, error) { return cmp.Or(names[c.Record.Topic], c.Record.Topic), nil },
		BatchRows:        cmp.Or(int(cfg.BufferRows), 100_000),
		BatchBytes:       24 << 20,
		Linger:           cmp.Or(cfg.BufferLinger, time.Second),
		IsolatesTables:   true,
		OnlyAppends:      !cfg.AppliesCDC,
		IgnoresNewFields: !cfg.Evolves,
	})
}

func openScanner(_ context.Context, cfg Config) (connectapi.Scanner, error) {
	client, err := cfg.newClient()
	if err != nil {
		return nil, err
	}
	layouts, _ := replica.NewLayouts(cfg.Layouts, clickhousetarget.CanUse) // newClient has checked them
	return replica.NewSession(cfg.Config, clickhousetarget.New(client, layouts)), nil
}
