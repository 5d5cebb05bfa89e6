// Package values turns the text that PostgreSQL prints for a value into an encoded value with Debezium's schema.
//
// The stream and snapshots deliver the same text, so a value has the same bytes in both. The text must come from a
// session with DateStyle=ISO, IntervalStyle=postgres, bytea_output=hex, extra_float_digits=1 and client_encoding=UTF8,
// and defaults from one with standard_conforming_strings=on. Sessions should keep the database's lc_monetary, since
// only that tells whether a stored 1234 means 12.34 dollars or 1234 yen.
//
// [ReadTypes] reads types from the catalog. [Options] has the handling modes, and makes a [Codec] for each column. It
// chooses a schema and an encoder for the column's type (mapping.go), and reads the column's default (default.go).
// Encoders append to the row directly, and for common types they don't allocate.
//
// No input makes an encoder panic, and no error quotes a value, because its column may be masked.
package values
