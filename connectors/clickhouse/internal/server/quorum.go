package server

import (
	"context"
	"fmt"
	"net/url"
	"time"
)

// The sink reads rows that it has written: a patch copies values from them, and a pipeline checks its state. Behind a load
// balancer, that read may reach a replica that lacks them. select_sequential_consistency prevents this on a ReplicatedMergeTree
// only for rows that were inserted with a quorum, and not in parallel. Other engines need nothing.

const (
	engineLifetime = time.Minute // how long it is believed whether a table is replicated
	maxEngines     = 10_000
)

// knownEngine is what the server has said about the engine of a table.
type knownEngine struct {
	needsQuorum bool
	expiresAt   time.Time
}

// addQuorum adds the settings for an insert into a table whose rows are read again, unless the user has chosen how to insert.
func (c *Client) addQuorum(ctx context.Context, values url.Values, table string) error {
	if _, isChosen := c.options.Settings["insert_quorum"]; isChosen || c.options.Settings["async_insert"] == "1" {
		return nil
	}

	c.mu.Lock()
	engine := c.engines[table]
	c.mu.Unlock()
	if time.Now().After(engine.expiresAt) {
		rows, err := c.Query(ctx, fmt.Sprintf("SELECT engine FROM system.tables WHERE database = %s AND name = %s AND "+
			"engine LIKE 'Replicated%%'", Literal(c.Database()), Literal(table)))
		if err != nil {
			return err
		}
		engine = knownEngine{needsQuorum: len(rows) > 0, expiresAt: time.Now().Add(engineLifetime)}

		c.mu.Lock()
		if c.engines == nil || len(c.engines) >= maxEngines {
			c.engines = map[string]knownEngine{}
		}
		c.engines[table] = engine
		c.mu.Unlock()
	}

	if engine.needsQuorum {
		values.Set("insert_quorum", "auto")
		values.Set("insert_quorum_parallel", "0")
	}
	return nil
}
