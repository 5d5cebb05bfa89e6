// Package cloudevent reads and writes CloudEvents 1.0: as JSON (json.go), in HTTP messages (http.go) and in Kafka
// records (kafka.go).
//
// An [Event] has its attributes as text, as Kafka's binding does, and its data as the bytes that were sent. Every
// function that returns an event has checked it, so data of a JSON type is valid JSON.
package cloudevent
