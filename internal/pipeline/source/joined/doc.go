// Package joined keeps the streams of joined documents in line with the tables that they are made of. Package documents builds the
// documents, and this package decides when that happens. Package source is its [Host].
//
// Each kind of documents is a table stream without source tables of its own. A table that only documents need has a silent stream,
// which sends nothing. So it is defined, marked stale and paused like any other table, and whenever its changes are dropped, its documents
// need a load.
//
// A [Set] belongs to the goroutine that reads the source's log, and does three things there:
//
//   - It makes the plans again whenever a table or the catalog changes, and pauses or loads documents if need be (plans.go).
//   - It queues the changes of the tables, and reads their documents between two transactions. So documents are sent in the order in
//     which they were read (changes.go). Changes that come before that is possible are held (held.go).
//     Only the rows of large groups are read on another goroutine, which sends nothing (groups.go).
//   - It holds each barrier back until the documents of all changes before it are sent (barriers.go).
package joined
