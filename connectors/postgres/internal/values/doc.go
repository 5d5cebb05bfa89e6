// Package values turns the text that PostgreSQL prints for a value into an encoded value with Debezium's schema.
//
// The stream and snapshots deliver the same text, so a value has the same bytes in both. The text must come from a
// session with DateStyle=ISO, IntervalStyle=postgres, bytea_output=hex, extra_float_digits=1, lc_monetary=C and
// client_encoding=UTF8.
//
// [ReadTypes] reads types from the catalog. [Options] has the handling modes, and makes a [Codec] for each column. It
// chooses a schema and an encoder for the column's type (mapping.go), and reads the column's default (default.go).
// Encoders append to the row directly, and for common types they don't allocate.
//
// No input makes an encoder panic, and no error quotes a value, because its column may be masked.
package values
