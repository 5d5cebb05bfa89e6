// Package objects creates the source's views, routines, triggers and other objects in a target, or reports which of
// them the target lacks. Package dbobjects explains the steps.
//
// PostgreSQL has transactions for DDL, so its rehearsal does all that the last step will do, and rolls that back. MySQL has
// none. Its rehearsal creates the views and routines, which do nothing by themselves, and only tries the privileges for
// triggers and events.
//
// A rehearsal ends by comparing the schema with that of the source, as the servers print them (dumpcheck.go and showcheck.go).
package objects
