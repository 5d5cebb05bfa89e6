// Package sink is the sink's half of the engine. It applies table streams to a [replica.Target], for [replica.Open].
//
// # The way of a record
//
// The dispatcher passes each record to the replica of its topic. The replica asks the state machine (package follow) for the
// record's actions, and has its parts carry them out. A part only calls those that are listed after it:
//
//	tableReplica   begins comparisons (comparisons.go), and settles the past values of hidden columns (pastvalues.go)
//	loader         begins and ends loads, and swaps staging tables in
//	fullSchema     gives the table its indexes and constraints
//	schemaChanger  creates, alters and archives the table, or has it fed until its rebuild (rebuilds.go). It also renames it
//	               (renames.go), and adds the column _originals (originals.go)
//	tableWriter    buffers rows, writes them, and leaves out those that a search index refuses (leftout.go)
//	storedTable    has the table's state, and stores it with each step of the target
//
// All tables of a task share these:
//
//	catalog        finds the table for a topic, and decides whether the task may take it
//	transactions   comes before the dispatcher if the target keeps transactions whole, and commits the tables together
//	caller         groups and overlaps the calls of the tables that work in the same wave (package wave)
//	background     lets a slow step of one table go on while the others stream
//	pacer          measures what commits cost, and holds changes back for as long as package pace says
//	reporter       shows conditions and the list of tables
//
// A session (session.go) uses the catalog and stored tables to write ranges, to scan, to plan and to cut over.
// It also tags versions (tags.go), and has package erasure remove past rows.
//
// Three checks keep a table from losing rows or values unnoticed: for the columns that a user has added (owncolumns.go), for a key
// that only a rule names (repeatedkeys.go), and for a table that somebody has emptied (rowcounts.go).
//
// wiring.go connects these types. Package abilities finds out once which optional interfaces the target has.
//
// The other packages below do no input or output. shapes decides on names, types and schema changes, rowbuffer makes the
// rows of each mode, tablestate is the stored state, and errclass says what an error means.
//
// With several servers, package merged wraps the target, and each server's part of a table counts as a table here.
//
// # Invariants
//
//	I1  A table's State describes exactly the records that it has. Where a target can't store both at once, a step that must not
//	    be repeated is preceded by a state which says that the table needs a load.
//	I2  A table is only changed if its State names this pipeline and the table's topic, or if the user has said to adopt it.
//	    The exception is a new table of another instance of the same pipeline that started just after this one (claims.go).
//	    A table with a cutover mark is never changed, unless a later cutover has it attached.
//	I3  An offset is committed only after a State with it, if the table exists. So a gap in the offsets means lost records.
//	    In a topic that was restored, a table must find its place by its last change (restores.go).
//	I4  No error of one table stops another, unless it is one of the connection.
//	I5  A task holds at most Traits.BatchBytes of rows, and its inbox, apart from the steps in the background.
//	I6  The past rows of the modes soft_delete and history are never removed by a task. Only a session does that, when a
//	    user has asked for it (package erasure). A task erases the values of a hidden column only if its settings say so.
//	I7  From its first load on, a table of those modes takes every change in its topic, or has a gap that it reports (gaps.go).
package sink
