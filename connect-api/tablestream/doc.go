// Package tablestream describes the tables that a pipeline copies, as its source and its targets both see them. A table stream is
// the topic that carries the definitions and the changes of one table. Penstock writes and reads that topic, so a plugin only meets
// these types:
//
//	Name, Definition, Column  a table as its replicas should have it, after the pipeline's rules
//	Structure                 the indexes, constraints and defaults of a table, for targets that copy the full schema
//	Originals                 the values that a neutral field can't hold, in the form of the source's server
//	Layout, TypeRule          how a user wants a target to partition a table, and to type its columns
//	NativeFormat              a database's own format of rows, which a load may pass on unchanged
//	Scope, Values             the rows that a partial resync replaces
package tablestream
