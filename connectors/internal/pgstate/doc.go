// Package pgstate gives the errors of PostgreSQL and of a PgBouncer in front of it the same SQLSTATE codes.
package pgstate
