// Package objects reads what a source has besides its tables. See package dbobjects.
//
// The SQL of the objects comes from package pgdump. Its entries are joined with the inventory, which knows the columns
// that each one uses (entries.go). What may have a password never leaves this process.
package objects
