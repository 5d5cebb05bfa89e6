package sink

import (
	"context"
	"sync/atomic"

	"go.mongodb.org/mongo-driver/v2/mongo"

	"github.com/penstockio/penstock/connectors/mongodb/internal/server"
)

// connection is the client of a task. It is safe for concurrent use.
type connection struct {
	address  server.Address
	database string
	client   atomic.Pointer[mongo.Client]
}

func (c Config) connect() (*connection, error) {
	conn := &connection{address: c.address(), database: c.Database}
	client, err := conn.address.Connect()
	conn.client.Store(client)
	return conn, err
}

func (c *connection) db() *mongo.Database { return c.client.Load().Database(c.database) }

// classify is like [server.Classify], and replaces a client that finds no server. A client remembers the last election that it has
// seen, so it would take the primary of a new replica set for a stale one for ever.
func (c *connection) classify(err error) error {
	if server.FindsNoServer(err) {
		if client, err := c.address.Connect(); err == nil { // otherwise the next attempt tries again
			server.Disconnect(c.client.Swap(client))
		}
	}
	return server.Classify(err)
}

// Close closes the client, for both a writer and a target.
func (c *connection) Close(context.Context) error {
	server.Disconnect(c.client.Load())
	return nil
}
