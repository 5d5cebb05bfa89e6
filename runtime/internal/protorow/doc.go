// Package protorow converts values between Penstock's encoding and Protobuf, and schemas between Kafka Connect and
// Protobuf.
//
// Schemas are mapped as Confluent's ProtobufConverter maps them with optional.for.nullables=true and flatten.unions=true:
// null and 0 are different, and the members of a oneof are optional fields. What Protobuf does not know, such as the name
// of a number's schema, is in the options confluent.field_meta and confluent.message_meta, which other readers ignore.
//
// A decimal becomes a Decimal of Kafka Connect only if an option of its field says how many digits it has after the point.
// Other programs write no such option, and each value has digits as it needs them. So these decimals become strings.
//
// Some things get lost. A list or a map that is null comes back empty, and the elements of a list have no names,
// defaults or documentation.
package protorow
