// Command plugin is connectors/cmd/penstock-connector-jdbc at a path that releases have documented.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/jdbc/sink"
	"github.com/penstockio/penstock/connectors/jdbc/source"
	"github.com/penstockio/penstock/connectors/jdbc/sqlite"
)

func main() { serve.Main(sink.Sink, source.Source, sqlite.Source) }
