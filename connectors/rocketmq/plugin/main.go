// Command plugin is the connector plugin penstock-connector-rocketmq, for RocketMQ.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/rocketmq"
)

func main() { serve.Main(rocketmq.Source, rocketmq.Sink) }
