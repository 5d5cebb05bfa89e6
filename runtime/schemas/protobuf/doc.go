// Package protobuf parses Protobuf schemas, writes them as text, and finds out whether a new schema is compatible with an
// old one. A schema is the text of a .proto file, or its descriptor in base64, as some clients send it.
//
// The text is written as Confluent's registry writes it, and the rules of compatibility are the same as there.
//
// Anybody who may register a schema can choose its text. So size.go limits what is parsed, and cost.go what is linked.
package protobuf
