// Command plugin is the connector plugin penstock-connector-queues, for RabbitMQ, AMQP 1.0, MQTT and NATS.
package main

import (
	"github.com/penstockio/penstock/connect-api/serve"
	"github.com/penstockio/penstock/connectors/queues"
)

func main() { serve.Main(queues.Connectors...) }
