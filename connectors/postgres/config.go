package postgres

import (
	"context"
	"errors"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/config"
	"github.com/penstockio/penstock/connectors/postgres/internal/validation"
	"github.com/penstockio/penstock/internal/pipeline/polling"
)

// Version is the version of the connector.
const Version = "1.0.0"

// Source is the connector.
var Source = polling.Extend(logSource, func(cfg Config) map[string]string { return cfg.Raw }, polledSystem)

var logSource = connectapi.Source[Config]{
	Info: connectapi.Info{
		Name:         "postgres",
		Version:      Version,
		Capabilities: capabilities(),
		Doc:          "Captures row changes of PostgreSQL: a snapshot, then a logical replication slot.",
		Aliases:      []string{"io.debezium.connector.postgresql.PostgresConnector"},
		Metrics:      slices.Concat(cdc.Metrics, ownMetrics),
		OtherKeys:    slices.Concat(cdc.OtherKeys, config.OtherKeys),
	},
	Validate:              validate,
	Open:                  open,
	OpenScanner:           openScanner,
	AlterOffsets:          alterOffsets,
	OffsetsAt:             offsetsAt,
	Delete:                deleteConnector,
	ExactlyOnce:           func(Config) bool { return true }, // see I2
	TransactionBoundaries: true,
}

// Config contains all keys of the connector.
type Config struct {
	ConnectionConfig
	cdc.Config
	Options
	ValueConfig
}

// ConnectionConfig contains the keys for connections.
type ConnectionConfig = config.ConnectionConfig

// ValueConfig contains the keys that decide how values are sent.
type ValueConfig = config.ValueConfig

// Options contains the keys that concern neither connections, nor values, nor other databases.
type Options config.Options

func validate(ctx context.Context, cfg Config) error {
	if cfg.Documents == "" {
		return validation.Validate(ctx, cfg.Raw)
	}
	return errors.Join(validation.Validate(ctx, cfg.Raw), checkDocuments(ctx, cfg.Raw))
}
