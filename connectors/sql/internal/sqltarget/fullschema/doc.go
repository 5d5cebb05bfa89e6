// Package fullschema replicates the types, defaults, indexes, constraints and comments of source tables. Package ddl
// decides what a table should have, and this package runs the DDL.
//
// A table is created with the types of its columns and its primary key, and gets the rest when its load has
// caught up (reconciler.go). The sink keeps a record of what it has added to each table, so that it never removes what a
// user has added.
//
// Rows are written with foreign keys turned off. A changed key arrives as a delete and an insert, which must not set off a
// cascade, and each table is written at its own pace.
package fullschema
