// Package avrorow converts values between Penstock's encoding and Avro, and schemas between Kafka Connect and Avro.
//
// Schemas are mapped as Confluent's AvroConverter maps them. What Avro does not know, such as the version of a schema, is
// in properties that begin with "connect.", so that a schema is the same when it comes back.
//
// Both encodings follow Avro's binary rules and differ only in few places. So nothing is decoded: a rewriter walks
// through a value, copies it, and changes it where that is needed. These are the differences:
//
//   - An optional value with a default other than null has its null second in Avro, because the default of a union
//     belongs to its first branch.
//   - A string as a whole value has a length only in Avro, and a whole value that is optional begins with a byte that says
//     whether it is null only in Avro. Whole bytes that are not optional have no length in both: Confluent's clients
//     leave it out, against the specification.
//   - Enums, fixed and unions with several types do not exist in Kafka Connect. They become strings, bytes, and structs
//     with an optional field for each type.
package avrorow
