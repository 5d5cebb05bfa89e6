// Package mqtt has a source and a sink for MQTT 5 and 3.1.1. Their settings are those of Confluent's MQTT connectors.
//
// The source has a persistent session under a client ID that outlasts the task, and sends a PUBACK only for a durable record.
// The sink has a clean session for each connection, since the topic still has whatever was not confirmed.
package mqtt
