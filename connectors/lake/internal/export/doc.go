// Package export is the target with which penstock copy writes each table into one plain file of Parquet, CSV, TSV or JSON lines.
//
// To the sink engine, every table exists already, so every load fills a staging table and ends with a swap. A staging table is a
// list of parts in a local work folder, which also has the states. Many writers encode and compress parts at once. The swap joins
// the parts without decoding them, and publishes the result. A copy swaps only when all its tables are loaded.
//
// Nothing in the work folder is synced, since an interrupted copy starts over.
//
// # Invariants
//
//	I1. A file appears whole, and has only the columns of the source.
//	I2. A file is replaced only if its label shows that a copy has written it, and that nobody has changed it since.
package export
