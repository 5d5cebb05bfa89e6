// Package progress says which records a table has. Each commit stores that in a property of the table, which
// docs/internals/formats/iceberg-state.md describes. Reading it also tells whether the table was rolled back (property.go).
package progress
