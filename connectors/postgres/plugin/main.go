// Command penstock-connector-postgres is the PostgreSQL source connector as a plugin.
package main

import (
	"os"
	"runtime/debug"

	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/postgres"
)

func main() {
	// The heap consists of buffers that are used again, so collections are rare and cheap. It need not double between them.
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(25)
	}
	serve.Main(postgres.Source)
}
