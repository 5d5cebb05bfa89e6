// Package searchtarget is the replica.Target for Elasticsearch and OpenSearch. It needs no scripts and no module of the server.
//
// For a table called orders a cluster has these:
//
//	orders                        an alias, which readers and the writers of ranges use
//	orders_replica.0123456789ab   its index. The digits are random, and the name stays when the table is renamed
//	orders_replica.w0123456789    a hidden alias, through which the present task writes
//	orders_replica.staging        a hidden alias, while a hidden index is filled that will take the place of that one
//	orders_replica.retired        a hidden alias of the index that has been replaced, or of a probe for templates, until that is deleted
//	penstock_replica.states       a hidden index with a document for each table, see docs/internals/formats/replica-state.md
//
// With the full schema, or with a mapping of the user's, some columns get a type whose values have a form of their own (customize.go,
// forms.go), and so do short bytes (bytes.go). Index templates decide the fields that they name (templates.go).
// edits.go decides which changes need a new index, and check.go has the server check a mapping for a plan.
//
// # Invariants
//
//	I1  Documents are only written through aliases, so the server never creates an index in the place of a deleted one.
//	I2  An index is created together with its alias, and deleted when it loses that. So none is left over after a kill.
//	I3  The _source of a document has each value exactly, also after a partial update, for which the server parses it.
//	I4  Mappings are not dynamic, and no value of a column can be refused by its field, unless a user has mapped that.
//	I5  No name of a table contains "_replica.".
//	I6  The _meta of an index lists the columns that its documents have. So an Alter can be repeated after an interruption.
//	I7  An alias never gets a second index, even if the server carries out the request of a killed task late.
//	I8  Once a task has written the changes of a table, the server refuses those of all earlier tasks (fence.go).
package searchtarget
