// Package documents joins the rows of a source's tables into nested documents (replica.documents). It has no SQL and no
// goroutines: it reads rows through a [Reader], and package source sends the documents as one more table stream.
//
// A [Spec] is what the user has written. With the tables and their [Facts] it becomes a [Plan], which is a tree with a node
// for each use of a table. A [Builder] reads the documents of some root rows, with one query for each node. A [Queue] turns
// changes of rows into the keys of documents, and has those read again.
//
// # Why documents converge
//
// A document is never patched. It is read as the database has it now, after the change that has queued it became visible.
// Its queries need not see one moment, and neither do those that lead from a changed row up to its roots. If one of them
// misses a row because that has moved meanwhile, the move is a later change at a higher node, which is followed in turn.
// A change of a root needs no query. So the last read of each document comes after all changes of its rows.
//
// That needs the old values of each changed row's join columns, and that a row has no changes which the log lacks.
//
// # Aggregates
//
// A field may have a count, a sum or a list in the place of rows. The rows of a node that belong to one row of its parent are a group.
// They are streamed into a tally, and not computed by the database, since they have to pass the rules. The queue keeps the
// results for large groups, and has a [GroupRead] renew them in the background (largegroups.go).
//
// Rows pass the rules of their tables before they are embedded. Only the joins see hidden values.
package documents
