// Command penstock-connector-jdbc is the plugin with the source and the sink for SQL databases.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/sql/sink"
	"github.com/penstockio/penstock/connectors/sql/source"
	"github.com/penstockio/penstock/connectors/sql/sqlite"
)

func main() { serve.Main(sink.Sink, source.Source, sqlite.Source) }
