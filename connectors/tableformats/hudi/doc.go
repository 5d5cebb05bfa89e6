// Package hudi is the sink connector hudi. It writes copy-on-write tables of Apache Hudi's table version 6, and leaves all that is
// not specific to those to packages logsink and logtables.
//
// Hudi's timeline has no way to commit on top of a known version: its writers need a lock service. So the sink commits in a log
// of its own, and then publishes the commit. That moves its files into the table, and adds an instant to the timeline. Whoever
// loads a commit that is not published does so, and doing it twice does no harm. See docs/internals/formats/delta-hudi.md.
//
// # Invariants
//
//	I1. The table's folder has only files of commits in the log. So nothing ever needs a rollback.
//	I2. A commit is published before the next one is made.
//	I3. An instant leaves the timeline only after the files that it has replaced are removed.
package hudi
