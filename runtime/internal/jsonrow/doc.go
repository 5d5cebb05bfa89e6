// Package jsonrow converts schemas between Kafka Connect and JSON Schema. Values are converted by package jsonvalue.
//
// Schemas are mapped as Confluent's JsonSchemaConverter maps them. What JSON Schema does not know, such as the exact type
// of a number, is in keywords that begin with "connect.", so that a schema is the same when it comes back.
package jsonrow
