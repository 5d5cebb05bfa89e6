// Package tablestate has the state that is stored with each table of a target. It does no input or output.
//
// A [State] has the table's place in its topic, its shapes, and these parts. Each is in one file with its transitions:
//
//	Ownership   owners.go      whose the table is
//	Resync      resync.go      whether it needs a load, and why
//	Loading     loading.go     the present or the last load; ranges.go has a load in ranges
//	Comparison  comparison.go  a resync by comparison
//	Scopes      scopes.go      resyncs of some rows
//	RebuildFeed feeding.go     the changes that an old table takes while it waits for its rebuild
//	Gaps        gaps.go        the changes that a table with past rows lacks
//	Naming      renames.go     drops and renames in the source
//	Trace       restores.go    what the table needs to find its place in a restored topic
//	Past        past.go        the hidden columns in which past rows may have clear values
//	Originals   originals.go   the values that its cells can't hold
//	LeftOut     leftout.go     the rows that a search index has refused
//	Clock       clock.go       the stamps in _synced_at
//
// phases.go has the transitions that concern several parts, such as the begin and the end of a load, and converts a state to that
// of the state machine in package follow. format.go reads and writes the format in docs/internals/formats/replica-state.md.
package tablestate
