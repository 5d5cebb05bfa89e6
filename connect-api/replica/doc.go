// Package replica declares what the target of a pipeline implements. Package tabletarget has a smaller interface, and is
// itself an example of a target. So is connectors/clickhouse.
//
// A sink embeds [Config], implements [Target], and returns the task of [Open] if replica.enabled is set. The engine decides
// everything that is the same for all targets: names, schema evolution, loads, repeated records, the columns of the modes, and rows
// without a key. A target only carries out the steps. Package replicatest tests a target.
//
// # What a target implements
//
// Only [Target] is required. It gives a pipeline all modes, resyncs and schema evolution. Each further interface adds a feature,
// and an indented one builds on the one above. Most targets begin with [Loader] and [Scanner].
//
//	Loads and writes
//	  Loader                 parallel loads that bypass the topic; faster with a ColumnWriter or a NativeWriter
//	    RangeCommitter       its writers only prepare files, which the task commits
//	    Indexer              indexes are built after the rows are loaded
//	  Spooler                loads through the topic make large files with little memory
//	  HashIndexer            the index of a table without a key is built only when it is needed
//	  Grouper                one round trip serves many tables
//	  Transactor             readers see only whole transactions of the source
//	Verification
//	  Scanner                penstock verify, and resyncs by comparison
//	    ScopeScanner         resyncs of single partitions or shards of a history
//	      RangeScanner       tables are compared range by range
//	    ComparisonChecker    a table that another tool has filled is compared instead of loaded
//	Types and schemas
//	  CaseFolder             table names that differ only in case do not collide
//	  Converter              users choose the target's own types for columns
//	  Customizer             types depend on the target's settings
//	  OriginalKeeper         values are stored in the source's own form, such as zero dates
//	  Auditor                tables with values that an earlier release stored wrongly are resynced
//	  Rebuilder              a search index takes changes while it is rebuilt
//	  SchemaReconciler       the full schema, with defaults, indexes and constraints
//	Tables that users create or change
//	  Adopter                a table that a user has prepared keeps its types and constraints
//	    PreparedChecker      a plan says whether such a table fits
//	    InPlaceAdopter       such a table is loaded without a staging table
//	  Replacer               a one-off copy keeps the constraints of the table that it replaces
//	  OwnColumnChecker       a resync pauses before it loses the values in a user's own columns
//	  RowChecker             a table that somebody has emptied is loaded again
//	  TableIdentifier        a table that somebody has dropped and created again is noticed
//	  DatabaseIdentifier     a one-off copy refuses to replace the tables of its own source
//	Erasure and versions, of which the first three need a Scanner
//	  Remover                past rows are erased by their keys
//	  Purger                 erased values also leave earlier versions
//	    Rewriter             past rows are erased by rewriting files
//	  Tagger                 the versions of all tables at one moment get a tag
//	  Maintainer             the status shows files and table maintenance
//	Cutover
//	  CutoverTarget          an application takes the tables over
//	    CutoverMarker        all pipelines then keep away from those tables
//	  FallbackTarget         the database that the application has left stays current; it needs an Adopter
//
// The engine finds these interfaces at run time, and a later release may add a method to one. So assert each one that a
// target implements, and the compiler will tell you:
//
//	var _ replica.Loader = (*myTarget)(nil)
//
// [Traits] has the abilities that need no method, such as atomic writes, concurrency, and partitioned or sorted tables.
//
// # Tables
//
// Each [Table] has a key, and all its other columns allow null. These columns are added to those of the source:
//
//	_row_number   no key in the source, or history: a number in the order of the rows, which is the key
//	_row_hash     no key in the source, unless history: the same in equal rows, for [Target.Find]
//	_is_deleted   soft_delete: whether the source no longer has the row
//	_generation   soft_delete: the last load before the row was written, for [Target.Sweep]
//	_op           history: r (loaded), c (inserted), u (updated), d (deleted), or t (all earlier rows are gone)
//	_ts           history: when the source committed or read it
//	_unavailable  history: the columns that an update has not changed, and for which it has null; * marks a gap
//	_synced_at    if the pipeline asks for it: when the row was written
//	_originals    once a row needs it: the source's own text of the values that their columns can't hold
//
// # Loads
//
// The first load of a table writes into the table. In the mode mirror a later one writes into a staging table, which then takes its
// place. In the other modes it writes into the table too, so that past rows stay.
//
// Writers in any number of processes store key ranges through a [Loader], and
// the task then applies the changes that have come meanwhile. Slow steps of such a target go on in the
// background.
//
// If the source or a target can't do that, the rows come as blocks in the topic.
// A target that writes files should be a [Spooler] for them.
//
// # Whole transactions
//
// If the target is a [Transactor] and asks for it, the task writes its tables together, and commits only between two transactions
// of the source. A table that fails then holds the others back, unless it is being loaded.
//
// # Adoption
//
// An adopted table that has the past rows of another pipeline is continued, or archived if it had another mode or another
// secret for its hashes. Any other adopted table gets its rows from a staging table. If the target is an [Adopter], a table that a user
// has prepared keeps its types and constraints. Claims decide between two pipelines that want the same tables.
package replica
