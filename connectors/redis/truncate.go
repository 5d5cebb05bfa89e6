package redis

import (
	"context"
	"fmt"

	goredis "github.com/redis/go-redis/v9"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// truncate removes the keys of a keyspace.
func (w *writer) truncate(ctx context.Context, c *table.Change, keyspace string) error {
	if !w.cfg.hasKeyPerRecord() {
		w.add(c, "UNLINK", keyspace)
		return nil
	}

	// No topic has a colon. With another separator, the prefix of the table orders could also be that of orders_archive.
	if keyspace == "" || w.cfg.Separator != ":" {
		return connectapi.ConfigErrorf(connectapi.TruncateKey, "a table of topic %s was truncated, but its keys can only be told "+
			"from others with a redis.keyspace and redis.separator=\":\". Set %s=false, and delete them yourself",
			c.Record.Original.Topic, connectapi.TruncateKey)
	}

	// The scan has to find the keys of the earlier records of the batch too.
	if err := w.EndBatch(ctx, nil); err != nil {
		return err
	}
	w.forgetCommands()

	prefix := keyspace + w.cfg.Separator
	if err := w.unlinkAll(ctx, prefix); err != nil {
		return fmt.Errorf("removing the keys that begin with %s after a truncation: %w", prefix, classify(err))
	}
	w.add(c, "UNLINK", prefix) // so that the end of the batch waits for the replicas
	return nil
}

// storedTypes has the names by which the server knows the types of keys.
var storedTypes = map[string]string{typeHash: "hash", typeString: "string", typeJSON: "ReJSON-RL"}

// unlinkAll removes the keys that have a prefix and the sink's type, from all nodes of a cluster.
func (w *writer) unlinkAll(ctx context.Context, prefix string) error {
	unlinkOn := func(ctx context.Context, node goredis.Cmdable) error {
		for cursor := uint64(0); ; {
			keys, next, err := node.ScanType(ctx, cursor, globEscaper.Replace(prefix)+"*", pageKeys, storedTypes[w.cfg.Type]).Result()
			if err != nil {
				return err
			}

			pipe := w.client.Pipeline()
			for _, key := range keys { // one command could not name keys of several slots
				pipe.Unlink(ctx, key)
			}
			if _, err := pipe.Exec(ctx); err != nil || next == 0 {
				return err
			}
			cursor = next
		}
	}

	if cluster, isCluster := w.client.(*goredis.ClusterClient); isCluster {
		return cluster.ForEachMaster(ctx, func(ctx context.Context, node *goredis.Client) error { return unlinkOn(ctx, node) })
	}
	return unlinkOn(ctx, w.client)
}
