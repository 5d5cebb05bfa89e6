// Package polling runs the source of a pipeline without a change log. It either polls the tables, or reads them once for penstock
// copy. Most sources get it through package tablesource. One that encodes its rows itself, as those for MySQL and PostgreSQL do,
// implements [Session], and so keeps its exact values and its fast range reads.
//
// # Rounds
//
// A round reads the catalog (catalog.go), and then one table after another (rounds.go). Each row is compared with the hash that
// was stored when it was last sent (comparison.go). A cursor only narrows which rows are read (cursor.go). A read of all rows also
// finds the deleted ones. A table without a key has a single hash, and is resynced when that differs. cursorchecks.go keeps
// a cursor from hiding rows.
//
// For the engine, the sequence numbers of the store are the log, and the end of the log is the end of the next round.
//
// Tables are loaded in ranges (ranges.go), beside the rounds. A table is polled as soon as one target has all its rows. The
// other targets replay those changes at the end of their loads.
//
// # Invariants
//
//	I1  A stored hash is that of the row which all targets have, or it is in doubt. Package internal/pipeline/keyhash has the order of
//	    writes that keeps this true across a crash.
//	I2  The hashes of a load come from the same reads as its rows (loads.go). A read before or after the load would miss a row
//	    that came and went in between, and the target would keep it for ever.
//	I3  The hashes of a load into all targets only outlast a crash if the stored offset has the start of that load.
//	I4  A table that is locked, altered or unreadable does not keep the others from being read.
//
// # Copies
//
// A copy has no store and reads no changes. Its tables are loaded within one snapshot if the database can share
// that between sessions, or has a pool of sessions that have begun it together (pools.go).
// It never takes a second snapshot, so it fails when the first is lost.
package polling
