// Package mqtt has the tests in which MQTT clients use the bundled broker in a process of its own, and the benchmarks
// that compare it with mosquitto.
package mqtt
