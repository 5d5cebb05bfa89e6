// Package sqltarget is the SQL target of pipelines. It carries out the steps of package replica: it creates, alters and
// swaps tables (steps.go), adopts those that users have prepared (prepared.go), and reads tables for verify (scan.go).
// For penstock copy --append and --upsert, an appender stands before it (appender.go, addrows.go).
//
// Each kind of database has a package with its SQL: postgresql, mysql (also for MariaDB and OceanBase) and sqlite. They
// implement [dialect.Dialect], whose comment lists what another database would need. Nothing else in the target compares
// dialects, except for dialects.go, which chooses one, and for fullschema/ddl, which translates between them.
//
// A [Target] has these parts, each of which knows only those before it:
//
//	dialect     the interface of a database
//	store       connections, transactions, names, stored states, and the meaning of errors
//	fullschema  the types, indexes and constraints of the source
//	rowwriter   the encoding and writing of changes and loads
//	wholedb     the source's views, routines and triggers
//	cutover     the hand-over of the tables to an application
//
// It shares the packages sqldb, cells, catalog, statements and batches with the JDBC sink.
package sqltarget
