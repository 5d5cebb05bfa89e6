// Command table-sink is a plugin with one connector, which keeps tables of SQLite equal to the changes in topics. It shows
// how little a sink needs beside package table.
package main

import (
	"context"
	"database/sql"
	"net/url"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connect-api/table"
)

// Config is the connector's configuration.
type Config struct {
	File string `connect:"file,required,format=path" doc:"Database file. It is created if it is missing."`
}

func main() {
	serve.Main(connectapi.Sink[Config]{
		Info: connectapi.Info{
			Name:         "sqlite-replica",
			Version:      "0.1.0",
			Doc:          "Keeps a table of SQLite for each topic.",
			Metrics:      table.TargetMetrics(),
			Capabilities: &connectapi.Capabilities{NeedsOrder: connectapi.Always},
		},
		Open:  open,
		Tasks: connectapi.OneTask[Config], // SQLite has one writer
	})
}

func open(ctx context.Context, cfg Config, worker connectapi.SinkContext) (connectapi.SinkTask, error) {
	db, err := sql.Open("sqlite", "file:"+url.PathEscape(cfg.File)+"?_pragma=busy_timeout(5000)")
	if err != nil {
		return nil, err
	}

	return table.OpenTarget(ctx, worker, target{db}, table.TargetOptions{
		Limits:         table.Limits{OnlyFiniteNumbers: true}, // SQLite would make null of NaN in silence
		IsolatesTables: true,
	})
}
