// Package rabbitmq has a source and a sink for AMQP 0-9-1. Their settings are those of Confluent's RabbitMQ connectors.
//
// The source has a channel for each queue, so that a cumulative acknowledgement covers only messages that came before.
// The sink publishes with confirms and the mandatory flag.
package rabbitmq
