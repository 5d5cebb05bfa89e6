// Command plugin is the connector plugin penstock-connector-clickhouse: the ClickHouse sink.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/clickhouse"
)

func main() { serve.Main(clickhouse.Sink) }
