package mysqltest

import (
	"maps"
	"strconv"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
)

// Connector runs the task of a source connector against a server.
type Connector struct {
	*cdctest.Connector
	Server *Server // gets the markers of CatchUp; change it after a failover

	t       testing.TB
	markers *markers
}

// NewConnector returns a stopped connector. config overrides a configuration that connects to the server as root, has the
// topic.prefix "test", and sends no schema changes. If the test fails, the connector's log is printed.
func NewConnector(t testing.TB, definition *connectapi.Definition, server *Server, config map[string]string) *Connector {
	complete := map[string]string{
		"database.hostname":      "127.0.0.1",
		"database.port":          strconv.Itoa(server.Port),
		"database.user":          "root",
		"topic.prefix":           "test",
		"include.schema.changes": "false",
	}
	maps.Copy(complete, config)

	c := &Connector{
		Connector: cdctest.NewConnector(t, definition, complete),
		Server:    server,
		t:         t,
		markers:   &markers{},
	}
	c.Markers = c.markers
	return c
}
