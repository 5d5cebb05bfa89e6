// Package keyindex finds the rows of a table by their keys, so that they can be deleted by position.
//
// The index is a Pebble database on the worker's disk. It is only a cache: [Follow] reads the keys of all data files
// that it has not seen yet, whoever wrote them. So the same code serves the first start, a lost disk, the commits of other
// tasks, and compaction by any program. [Find] does not wait if there are many such keys; see background.go.
//
// Each key of the database begins with 16 bytes, a hash of [Table.ID].
// Then it has one of these forms:
//
//	's'         the state, as JSON
//	'f' path    the number of a data file whose keys are all in the index, as a varint
//	'k' key     the places of the rows with this key: pairs of a file's number and a position, as varints
//
// A place may be out of date: its file has left the table, or its row is deleted. Such places are ignored, and dropped when
// their key is written again. When they have become too many, the index of the table is built anew.
//
// # Invariants
//
//	I1. After Follow, the index has the place of every row of the table that is not deleted.
//	I2. The database has no write-ahead log. A crash loses the last writes, but never an earlier one without all later ones.
//	    So a file's number is used up before its keys are written, and the file is listed after them.
//	I3. A deleted row comes back only if the table is rolled back. Then the index is built anew.
package keyindex
