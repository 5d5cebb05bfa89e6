// Package ddl decides what a replica gets of its source's full schema, and writes the SQL for that. It does no I/O.
//
// [NewDesign] turns a table's structure into a [Design]: the types of its columns, and a list of objects. An [Object] is one thing that
// can be added to a table and removed again, such as an index, a default or a NOT NULL. The sink compares that list with the one
// that it has stored and with the catalog, and has the difference made into statements ([ChangeInPostgreSQL], [ChangeInMySQL] and
// [CreateInSQLite]).
//
// Between servers of the same kind, the source's SQL is used as it is. Between others it is translated (expression.go), and
// whatever could mean something else in the target is left out with a reason. Nothing here asks whether the server will accept an
// object, or whether the rows satisfy it. The sink finds that out by trying.
package ddl
