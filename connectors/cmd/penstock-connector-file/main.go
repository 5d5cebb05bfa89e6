// Command penstock-connector-file is the plugin with the connectors file-source and file-sink.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/file"
)

func main() { serve.Main(file.Source, file.Sink) }
