// Package values turns the rows of MySQL and MariaDB into encoded values with Debezium's schemas.
//
// A [Table] chooses a schema for each selected column. Values reach a column in three forms:
//
//   - Row images of the binary log have the server's storage formats. An [ImageReader] reads them (image*.go).
//   - The rows of a snapshot have the formats of the binary protocol. [Table.Select] reads them (select*.go).
//   - Defaults are literals (literal.go).
//
// Each form has its own decoders, and all of them end in the same encoders (encode.go). That is why a value has the
// same bytes in a snapshot and in the stream. Decoders are chosen once for each table map or result set. They append
// to the row directly, and for common types they don't allocate.
//
// All lengths from the wire are checked, see the type cursor. Malformed input is always an error. A valid value that
// the schema can't hold is reported through [Options], and replaced by the column's fallback: null if the schema is
// optional, else the default, else the zero of the type.
package values
