// Package pgdump reads the schema of a database as PostgreSQL's own pg_dump prints it.
//
// pg_dump borrows a session that is already logged in (relay.go), and pg_restore turns its archive into a script
// (programs.go). The script is cut into the archive's entries (script.go). Nothing is written to a file.
package pgdump
