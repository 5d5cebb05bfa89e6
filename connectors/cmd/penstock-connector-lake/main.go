// Command penstock-connector-lake is the plugin with the data lake sink.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/lake"
)

func main() { serve.Main(lake.Sink, lake.SFTPSink) }
