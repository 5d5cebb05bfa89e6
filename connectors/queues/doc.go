// Package queues lists the connectors for RabbitMQ, AMQP 1.0, MQTT and NATS, which share a plugin. Each is a package below
// this one, and has only settings and protocol. Acknowledgements, confirms and reconnects are those of connect-api/queue.
//
// The tests of this package run one body over these four and RocketMQ.
package queues
