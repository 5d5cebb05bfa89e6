// Package sqltarget is the SQL target of pipelines. It carries out the steps of package replica in PostgreSQL, MySQL, MariaDB,
// OceanBase and SQLite: it defines tables (steps.go), writes changes (rows.go), takes loads (ranges.go, spool.go), swaps staging
// tables in (swap.go), and reads tables for verify (scan.go). For penstock copy --append and --upsert, an appender
// stands before it (appender.go).
//
// A [Target] has these parts, each of which knows only those before it:
//
//	store         connections, names, stored states, and the meaning of errors
//	fullschema    the types, indexes and constraints of the source
//	objects       its views, routines, triggers and large objects
//	cutover       the hand-over of the tables to an application
//
// It shares the packages cells, catalog, statements and batches with the JDBC sink.
package sqltarget
