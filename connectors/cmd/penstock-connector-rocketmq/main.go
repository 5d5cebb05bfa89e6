// Command penstock-connector-rocketmq is the plugin for RocketMQ.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/rocketmq"
)

func main() { serve.Main(rocketmq.Source, rocketmq.Sink) }
