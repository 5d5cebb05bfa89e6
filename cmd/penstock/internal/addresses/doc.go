// Package addresses turns what a user types for a source or a target into the URL of a pipeline. That may be a path, or the address
// of a database as JDBC, SQLAlchemy or libpq write it.
//
// A URL that a pipeline takes stays as it is, since a data directory recognizes its pipeline by the URLs. No error repeats a text
// that may have a password.
package addresses
