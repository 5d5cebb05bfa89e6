package lake

import (
	"context"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/lake/internal/cloud"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/history"
	"github.com/penstockio/penstock/connectors/lake/internal/store"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/traffic"
)

// historyTarget returns the target for the histories of a table stream, and the function that validates it. It connects to nothing.
func historyTarget(cfg Config) (_ replica.Target, check func(context.Context) error, _ error) {
	c := config.Of(cfg)
	l, err := c.Destination()
	if err != nil {
		return nil, nil, err
	}
	if cfg.Mode == replica.SoftDelete {
		return nil, nil, connectapi.ConfigErrorf("replica.mode", "Parquet files can't be changed, so they always hold a history. "+
			"Remove the mode, or use an Iceberg target")
	}

	options := history.Options{Version: Version, Freshness: cfg.Freshness}
	if l.Folder != "" {
		check = func(ctx context.Context) error {
			return store.NewLocal(l.Folder, l.Key).Check(ctx, store.CheckOptions{})
		}
		return history.New(l.Folder, options), check, nil
	}

	for key, isSet := range map[string]bool{"s3.sse.customer.key": cfg.CustomerKey != "", "s3.acl.canned": cfg.ACL != ""} {
		if isSet {
			return nil, nil, connectapi.ConfigErrorf(key, "a pipeline copies its files within the bucket, and can't apply this "+
				"setting to the copies. Remove it")
		}
	}

	options.Traffic = &traffic.Counter{}
	remote, err := cloud.NewWithTransport(c, l, traffic.NewTransport(objstore.NewTransport(), options.Traffic))
	if err := errors.Join(c.CheckCredentials(), err); err != nil {
		return nil, nil, err
	}
	target := history.NewInBucket(remote.Connection, options)
	return target, func(ctx context.Context) error { return checkBucket(ctx, remote, target) }, nil
}

const bucketCheckTimeout = 20 * time.Second

func checkBucket(ctx context.Context, remote *cloud.Store, target *history.BucketTarget) error {
	ctx, cancel := context.WithTimeout(ctx, bucketCheckTimeout)
	defer cancel()

	if err := remote.CheckBucket(ctx); err != nil {
		return err
	}
	if err := target.Check(ctx); err != nil {
		return connectapi.ConfigErrorf(remote.KeyAtFault(err), "writing and removing a test object: %w", err)
	}
	return nil
}

func validateHistory(ctx context.Context, cfg Config) error {
	_, check, err := replicaTarget(&cfg)
	if err != nil {
		return err
	}
	return check(ctx)
}

func openHistory(ctx context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
	target, _, err := replicaTarget(&cfg)
	if err != nil {
		return nil, err
	}
	return replica.Open(ctx, host, cfg.Config, target)
}

// openSession returns a session in which the worker writes the ranges of loads.
func openSession(_ context.Context, cfg Config) (connectapi.Scanner, error) {
	target, _, err := replicaTarget(&cfg)
	if err != nil {
		return nil, err
	}
	return replica.NewSession(cfg.Config, target), nil
}
