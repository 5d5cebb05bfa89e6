// Package schemasize limits a schema while a converter builds it from a text.
//
// The builder refuses a struct that is too large, but only when it has all its fields. A short text can name a large
// type for each of thousands of fields, and each field gets a copy.
//
// What is not copied, such as an option that means nothing here, is still read for each use. So the work is measured, too.
package schemasize
