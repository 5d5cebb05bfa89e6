// Package schema describes the tables of a MySQL or MariaDB server.
package schema
