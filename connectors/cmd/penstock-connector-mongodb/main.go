// Command penstock-connector-mongodb is the plugin with the MongoDB source and sink.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/mongodb/sink"
	"github.com/penstockio/penstock/connectors/mongodb/source"
)

func main() { serve.Main(source.Source, sink.Sink) }
