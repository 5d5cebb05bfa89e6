package iceberg

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
)

// Version is the version of the connector.
const Version = "1.0.0"

// Sink is the connector iceberg.
var Sink = connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:         "iceberg",
		Version:      Version,
		Capabilities: capabilities,
		Doc:          "Writes records into Apache Iceberg tables. Change events keep a table equal to its source.",
		Aliases: []string{
			"org.apache.iceberg.connect.IcebergSinkConnector", "io.tabular.iceberg.connect.IcebergSinkConnector",
			"IcebergSinkConnector",
		},
		OtherKeys: settings.OtherKeys,
		Metrics:   slices.Concat(metrics, replica.Metrics(), replica.TrafficMetrics()),
	},
	Validate:    validate,
	Open:        open,
	OpenScanner: openScanner,
}

// Config has the keys of the connector. They are those of Apache Iceberg's sink where it has one with the meaning.
type Config settings.Config

func validate(ctx context.Context, cfg Config) error {
	return settings.Validate(ctx, settings.Config(cfg))
}
