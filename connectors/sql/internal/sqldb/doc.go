// Package sqldb is what the JDBC sink and the JDBC source share. There is no Java in it: it reads a JDBC URL, and
// connects with a driver for database/sql.
//
// [Config] has the keys of the connection, and [Open] makes a [DB] of them. Its [Dialect] quotes names and writes
// parameters. [DB.Describe] reads the columns and the key of a table, and [Classify] says what an error means.
//
// # Invariants
//
//	I1  No error has a password, or any part of the URL but the address, the database and the names of properties.
//	I2  Only known properties of a URL reach a driver. The others are listed by [DB.Warnings]. So no URL makes a driver
//	    send local files, or load anything.
//	I3  Sessions of PostgreSQL, MySQL and MariaDB have the time zone UTC. [DB.Zone] is the zone of columns without one.
//	I4  Sessions of MySQL and MariaDB are strict: a value that does not fit is an error, and is not cut. No limit of
//	    the server cuts their results.
//	I5  The pool hands out no connection to a file of SQLite that is no longer at its path.
package sqldb
