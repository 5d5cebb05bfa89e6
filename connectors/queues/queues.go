package queues

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/queues/amqp"
	"github.com/penstockio/penstock/connectors/queues/mqtt"
	"github.com/penstockio/penstock/connectors/queues/nats"
	"github.com/penstockio/penstock/connectors/queues/rabbitmq"
)

// Connectors are those of the plugin.
var Connectors = []connectapi.Connector{
	amqp.Source, amqp.Sink, mqtt.Source, mqtt.Sink, nats.Source, nats.Sink, rabbitmq.Source, rabbitmq.Sink,
}
