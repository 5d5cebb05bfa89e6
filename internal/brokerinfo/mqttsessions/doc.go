// Package mqttsessions is the contract between the broker, which has the sessions of MQTT clients, and the REST interface,
// which serves them.
//
// The types are also the JSON of the responses. Client ids and filters are any text that clients have chosen.
package mqttsessions
