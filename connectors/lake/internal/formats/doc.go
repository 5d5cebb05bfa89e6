// Package formats turns the settings into the kinds of files that a task writes: one for the values, and one for each side
// file.
//
// A [Format] has an extension, a compression and an encoder. The encoders of Parquet, Avro and CSV are in package encoding.
// The lines of JSON, of bytes and of Aiven's formats are written here.
package formats
