// Package jsonvalue writes encoded values as JSON, and reads JSON into encoded values. Both follow a schema, so
// that no maps are built in between.
//
// The JSON is that of Kafka Connect's JsonConverter: bytes are base64, a map whose keys are strings is an object,
// and any other map is an array of pairs [key, value].
package jsonvalue
