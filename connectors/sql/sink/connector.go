package sink

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget"
)

// The class names of the Java connectors. Some defaults depend on which of them a configuration has.
const (
	confluentClass = "io.confluent.connect.jdbc.JdbcSinkConnector"
	aivenClass     = "io.aiven.connect.jdbc.JdbcSinkConnector"
	debeziumClass  = "io.debezium.connector.jdbc.JdbcSinkConnector"
	shortClass     = "JdbcSinkConnector" // counts as Confluent's
)

// Sink is the connector jdbc-sink.
var Sink connectapi.Connector = connector{connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:         "jdbc-sink",
		Version:      "1.0.0",
		Capabilities: capabilities,
		Doc: "Writes records as rows into PostgreSQL, MySQL, MariaDB or SQLite, " +
			"and creates and extends their tables.",
		Aliases:   []string{confluentClass, aivenClass, debeziumClass, shortClass},
		Metrics:   slices.Concat(metrics, replica.Metrics()),
		OtherKeys: otherKeys,
	},
	Open:     open,
	Validate: validate,
	OpenScanner: func(_ context.Context, cfg Config) (connectapi.Scanner, error) {
		return sqltarget.OpenSession(cfg.forReplicas())
	},
}}

// connector gives each task the configuration as the user wrote it, so that it can tell which keys were left out.
type connector struct{ connectapi.Sink[Config] }

// Definition returns the connector in its general form.
func (c connector) Definition() (*connectapi.Definition, error) {
	d, err := c.Sink.Definition()
	if err != nil {
		return nil, err
	}

	d.Tasks = func(_ context.Context, values map[string]string, maxTasks int) ([]map[string]string, error) {
		return slices.Repeat([]map[string]string{values}, maxTasks), nil
	}
	return d, nil
}
