// Command penstock-connector-clickhouse is the plugin with the ClickHouse sink.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/clickhouse"
)

func main() { serve.Main(clickhouse.Sink) }
