// Package convert has Kafka Connect's converters, under their Java class names. They write the keys, values and headers
// of rows as the bytes of records, and read them again. A converter belongs to one task and is used by one goroutine.
//
// json.go and simple.go have the converters that need nothing else. Those for Avro, JSON Schema and Protobuf keep their
// schemas in a registry. What they share is in registered.go, and each adds a schemaFormat: avro.go, jsonschema.go and
// protobuf.go. readable.go shows the records of any converter as JSON.
//
// Rows are not decoded into Go values. The packages below this one translate schemas and encoded values: avrorow,
// protorow, jsonrow (schemas) and jsonvalue (values).
//
// Invariants
//
//	I1  A value that can't be converted is a data error that says what was wrong. A problem of the registry never is.
//	I2  A null value without a schema is a tombstone in every converter, both ways.
//	I3  What Encode and Decode return is valid until their next call.
//	I4  A converter keeps no reference to the bytes of a record, because their memory is used again.
package convert
