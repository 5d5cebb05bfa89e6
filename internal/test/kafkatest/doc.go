// Package kafkatest starts fake Kafka clusters for tests.
package kafkatest
