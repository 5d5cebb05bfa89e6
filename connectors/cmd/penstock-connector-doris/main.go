// Command penstock-connector-doris is the plugin with the sinks for Doris and StarRocks.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/doris"
)

func main() { serve.Main(doris.Sink, doris.StarRocksSink) }
