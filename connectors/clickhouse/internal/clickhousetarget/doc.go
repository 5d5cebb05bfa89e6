// Package clickhousetarget is the replica.Target for ClickHouse. All tables are in one database, and each is a ReplacingMergeTree:
//
//	orders               the replica, with the columns _version and _deleted
//	_penstock_new_HASH   its staging table, during a load
//	_penstock_tables     a row for each table with its state, see docs/internals/formats/replica-state.md
//
// ClickHouse has no transactions. A step checks the stored revision, changes the table, and then stores the state.
//
// A table with partitions or sort columns needs more work for each change; see layout.go.
//
// # Invariants
//
//	I1  The rows and the state of a step have the same version. If two tasks pass the check at once, the state that stays is
//	    that of the rows that stay.
//	I2  The comment of a column has its id, so an Alter can be repeated after an interruption.
//	I3  Rows are sent with the names and types of their columns. The server refuses them if somebody has altered those.
package clickhousetarget
