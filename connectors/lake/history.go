package lake

import (
	"context"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/history"
)

// historyFolder returns the folder for the histories of a table stream.
func historyFolder(c Config) (string, error) {
	l, err := config.Of(c).Destination()
	switch {
	case err != nil:
		return "", err
	case l.Folder == "":
		return "", connectapi.ConfigErrorf(l.Key, "with replica.enabled it must be a local folder. For a bucket, use an Iceberg target")
	case c.Mode == replica.SoftDelete:
		return "", connectapi.ConfigErrorf("replica.mode", "Parquet files can't be changed, so they always hold a history. "+
			"Remove the mode, or use an Iceberg target")
	}
	return l.Folder, nil
}

func openHistory(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	folder, err := historyFolder(cfg)
	if err != nil {
		return nil, err
	}
	cfg.Mode = replica.History
	return replica.Open(ctx, host, cfg.Config, history.New(folder, Version))
}

// openSession returns a session in which the worker writes the ranges of loads.
func openSession(_ context.Context, cfg Config) (connectapi.Scanner, error) {
	folder, err := historyFolder(cfg)
	if err != nil {
		return nil, err
	}
	cfg.Mode = replica.History
	return replica.NewSession(cfg.Config, history.New(folder, Version)), nil
}
