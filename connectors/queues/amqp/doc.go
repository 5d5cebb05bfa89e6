// Package amqp has a source and a sink for AMQP 1.0, which JMS brokers such as ActiveMQ Artemis speak. Their settings
// are those of Confluent's ActiveMQ connectors, and envelope.go has the records of that source.
//
// The source never detaches its link, since that would delete a durable subscription.
package amqp
