// Command penstock-connector-postgres is the PostgreSQL source connector as a plugin.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/internal/gctune"
	"github.com/penstockio/penstock/connectors/postgres"
)

func main() {
	gctune.ForBuffers()
	serve.Main(postgres.Source)
}
