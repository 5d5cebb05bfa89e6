// Package objects stores the files of Delta Lake and Hudi tables in a local folder or an object store. Its
// [Clients] also open the buckets of Iceberg tables.
//
// Both formats commit by creating a file that must not exist yet, which the file systems of Iceberg's library can't do.
//
// # Invariants
//
//	I1. A file appears whole and durable, or not at all.
//	I2. An error that may go away by itself is marked with connectapi.Retry.
package objects
