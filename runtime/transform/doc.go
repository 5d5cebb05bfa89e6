// Package transform runs the single message transforms and predicates of Kafka Connect between connectors and
// converters. [New] makes the [Chain] of a connector's configuration.
//
// The classes are in the packages apache, debezium, confluent and busrules below internal, and smt there has what
// they are written with. They work on encoded values: for each schema a transform makes a plan once, which copies the
// bytes of the fields that do not change. Values without a schema are JSON.
//
// The results are those of the Java classes, which testdata records. docs/connectors/transforms.md lists the differences.
//
// # Invariants
//
//	I1  A transform changes the Record that it is given, and never the bytes to which its values refer.
//	I2  A record that a transform can't handle is a data error that names the transform.
//	I3  No transform changes the Origin of a record.
//	I4  The values that a chain returns are valid until its next record.
//	I5  A transform that drops records, changes topics or unwraps events says so as an smt.Shaper; see [Chain.Shape].
//
// # Limits for one record
//
// These limits also cover the converters. A record beyond one of them fails.
//
//   - one schema: 32 MiB, or about 90,000 fields. A part counts each time that it is used.
//   - the schemas of key, value and headers: 64 MiB together.
//   - members of a JSON object that a transform changes: 500,000; for Flatten at all depths together. Reading one member
//     has no limit.
//   - names and defaults after Flatten: 16 MiB.
//   - names in HeaderFrom and HeaderToValue: 200, checked by validation.
//   - a new topic name, and the column in route.by.field: 1,024 bytes.
//   - table.expand.json.payload: 500,000 members and elements, and 32 MiB. A larger payload stays a string, and is logged.
//   - one evaluation: about 200,000 steps. It reads 500,000 elements and 64 MiB, counting each use of a field except in
//     has.
//   - a string for a CEL function: 2,000,000 bytes.
//   - indexOf, lastIndexOf, matches: 100,000,000 for the text's length times the size of the search term.
//   - a regular expression: The minimums of counts such as {100} add up to 20,000. It may repeat 500 groups, but no
//     lookaround that itself repeats a group.
//   - a decimal that becomes a string or another number: 64 KiB, or about 157,000 digits.
//   - what a converter decodes: 500,000 values: in the schema of a JSON envelope, a Protobuf message, or a struct or array
//     for StringConverter.
//   - defaults in the schema of a JSON envelope: 8 times the schema's text, plus 64 KiB.
//   - defaults in a registered schema: 16 MiB as text; 1 MiB for Protobuf.
//   - headers: 64 MiB together. In a sink, a header stays bytes if it would grow beyond 16 times its size plus 1 KiB.
package transform
