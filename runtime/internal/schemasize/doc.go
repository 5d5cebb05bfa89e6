// Package schemasize limits a schema while a converter builds it from a text.
//
// The builder refuses a struct that is too large, but only when it has all its fields. A short text can name a large
// type for each of thousands of fields, and each field gets a copy.
//
// A type can also be slow to read without making the schema larger, as with thousands of options.
// So the CPU time is limited, too.
package schemasize
