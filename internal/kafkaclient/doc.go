// Package kafkaclient has the parts of a Kafka client that workers and plugins share: TLS and SASL by the settings of
// Java's clients, and the limits and pools of a consumer's memory.
//
// No error and no log line of this package has a password in it.
package kafkaclient
