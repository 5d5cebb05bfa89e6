// Command plugin is the connector plugin penstock-connector-doris: the sinks for Doris and StarRocks.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/doris"
)

func main() { serve.Main(doris.Sink, doris.StarRocksSink) }
