// Package rows turns records into the rows of files. It writes nothing.
//
// A [Maker] asks the partitioner for the folder, finds the columns of a value without a schema (inference.go), and projects
// a value to another version of its schema (compatibility.go). Values that the source has left out become nulls, and are
// listed (unavailable.go). A [Row] has one value for the file, and one for each side file with keys or headers.
//
// The [SlotKey] of a record does not depend on other records. It depends on the clock only if the user partitions by it.
package rows
