// Package tableread reads the rows of source tables, and applies the rules to them. It has no access to the state of the source's
// task, so it may run on any goroutine and in any process of a plugin.
//
//	RangeReader  reads the ranges of a load for a worker, as rows, as column vectors or in a database's own format
//	JoinReader   reads the tables of joined documents
//	Previewer    shows the first documents of a pipeline that does not run yet
//
// Each row comes with the sourcedb.Table that describes it. A reader compares that with the columns that the rules were applied to, and fails with
// tablescan.ErrChanged if they differ. Otherwise a mask could be applied to the wrong column.
package tableread
