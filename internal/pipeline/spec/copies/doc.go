// Package copies has the settings and the requests of penstock copy, on which the command line, the worker and the plugins must
// agree. docs/internals/formats/polling.md describes the settings.
//
// A copy is a pipeline with one load and no changes. Its source is read like a polled one (package pollspec), and its sinks
// fill staging tables. When all tables are loaded, the worker has the sinks swap them in (settings.go). With --upsert or
// --append, it has their rows added to the tables that exist instead (upsert.go). A copy can also write plain files (export.go).
//
// The command is in cmd/penstock/internal/copysync. The worker's part is internal/pipeline/control/service/copies.go, and the
// sink's part is copies.go and copyupsert.go in package sink.
package copies
