// Package types contains the schemas and encoders of Debezium's handling modes, which are the same for all databases:
// [TimeMode], [DecimalMode] and [BinaryMode].
//
// A mode returns the schema for a kind of column, and appends values in the form that they have as fields of a struct.
// The caller writes the marker of an optional value. After an error, the slice that was returned must not be used.
package types
