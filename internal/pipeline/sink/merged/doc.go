// Package merged lets several servers share the tables of any target.
//
// Each server sends a table stream of its own. The [Target] of this package wraps the real one, and shows the sink engine
// one table for each of those streams: a part, such as orders@eu. The engine follows a part like any table, with its own
// offset, loads, gaps and failures. This package turns the steps on a part into steps on the table that all parts share:
//
//	Create, Alter  add the part's columns to the table, or widen them (columns.go)
//	Write          gives the rows the table's columns, and the generation of the part's last load (rows.go)
//	Stage          is like Create, so a load overwrites the server's rows in place
//	OpenRanges     gives the rows of a load the table's columns too (ranges.go)
//	Swap, Sweep    remove or mark the server's rows of other generations, in the load's scope (sweep.go)
//
// A change that the table can't take in place needs a rebuild: all servers are loaded into a real staging table. If the
// servers do not agree on the columns, or if one of them can't be loaded any more, the changed part pauses instead.
//
// # Invariants
//
//	I1  The table's state contains the states of all parts, so a step on a part is as atomic as one on the table.
//	I2  A step on a part changes no row of another server, and drops no column that another part has.
//	I3  A staging table is swapped in only when every part has been loaded into it.
//	I4  Whoever changes a part's state for the engine also raises its revision, so that the engine reads it again.
//	I5  While a part takes ranges, the table that is written is neither altered nor replaced.
package merged
