// Command penstock-connector-postgres is the plugin with the PostgreSQL source.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/internal/relational"
	"github.com/penstockio/penstock/connectors/postgres"
)

func main() {
	relational.TuneMemory()
	serve.Main(postgres.Source)
}
