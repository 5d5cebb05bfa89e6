// Package verify compares the tables of a pipeline's targets with those of its source while writes go on, and repairs them. It
// runs on the worker that runs the source's task, and reads both sides through their plugins (package requests/reads).
//
//   - table.go opens a table on both sides, and waits for barriers.
//   - cutter.go divides a table into ranges, and scan.go reads both sides of those with several readers.
//   - readers.go lets a scan go on with the connections that it gets, and limiter.go limits its reads of the source.
//   - digests.go finds the suspects: the keys whose rows have other hashes in the two scans of a range. suspects.go sorts them.
//   - recheck.go decides which suspects really differ.
//   - verify.go turns that into a verdict, and repairs.
//   - many.go verifies small tables concurrently.
//   - exceptions.go adds to a report what no comparison can see.
//   - leftout.go deals with the rows that a search index has refused.
//   - cascade.go repairs the rows that foreign keys have changed, as the source asks for it.
//   - migration.go verifies and repairs a table that an online migration has replaced.
//   - resync.go carries out a resync by comparison, and progress.go has what it knows of the ranges so far.
//
// # Why a recheck is exact
//
// The source watches for changes of keys, and then reads the suspects. A barrier follows, and when the target has committed it, it
// reads them too. If the source has sent no change of a key by then, the target has all changes that the source's row had, and no
// later one. A key that has changed is tried again, and in the end is undecided.
//
// # Invariants
//
//	I1  A table is only called equal or repaired if both sides were read whole, and each suspect was then seen equal.
//	I2  Nothing is written to a target but by its sink, from the table's stream.
//	I3  Memory does not grow with the size of a table, except for eight bytes for each block of a spill file.
//	I4  The ranges of a scan have each number once, and the first and the last are open-ended. So no row of a target escapes it.
package verify
