// Package protobuf parses Protobuf schemas, writes them as text, and finds out whether a new schema is compatible with an
// old one. A schema is the text of a .proto file, or its descriptor in base64, as some clients send it.
//
// The text is written as Confluent's registry writes it, and the rules of compatibility are the same as there.
//
// Anybody who may register a schema can choose its text. So size.go limits what is parsed, and cost.go what is linked.
//
// # Which changes are compatible
//
// These are compatible in both directions:
//
//   - add or remove a field, an enum or a value of an enum; rename a field
//   - change a type within one of these groups: int32, int64, uint32, uint64, bool and enums; sint32 and sint64; string and
//     bytes; fixed32 and sfixed32; fixed64 and sfixed64
//
// These are never compatible:
//
//   - change a type in another way
//   - repeat a number
//   - rename a message, change the package
//   - add or remove a required field
//
// These are only backward compatible:
//
//   - add a message
//   - add a field to a oneof
//
// These are only forward compatible:
//
//   - move several fields into a oneof, or one into a oneof that exists
package protobuf
