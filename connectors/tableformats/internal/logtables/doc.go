// Package logtables changes tables that are a folder of Parquet files and a log of their versions, as those of Delta Lake and
// Hudi are. A [Format] reads and writes the log. Everything else is the same for both: upserts, schema changes and compaction.
//
// A change is a function that edits a copy of the newest [Version], and writes the files for that. If another writer has committed
// meanwhile, the function runs again. Rows are found by reading the keys of the files whose ranges fit, or with package keyindex
// if those are large beside the batch. A file with a changed row is written again (copy-on-write), or gets a deletion vector if the
// table allows those.
//
// A warehouse keeps the newest versions of its tables, and in a bucket their small files. Each load asks the store whether its
// version is still the newest one, and each commit whether its base still exists, see [NextEntry].
//
// # Invariants
//
//	I1. A version is committed only on top of the one that it was made from.
//	I2. Files are removed at once only if it is certain that no version has them. The others wait for [Log.Clean].
//	I3. Files find their columns by name. So a column is only renamed, dropped or widened together with a rewrite of all files.
package logtables
