// Package sqlite is the source of pipelines for a file of SQLite. The file has no change log that another process could read, so it
// is polled or copied. It is opened read-only, and each read of a range is one short transaction.
//
// A column of SQLite can hold a value of any type. Its schema follows from its declared type, and becomes wider when a value does
// not fit (values.go).
package sqlite
