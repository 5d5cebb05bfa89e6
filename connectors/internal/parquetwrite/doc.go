// Package parquetwrite writes the pages of Parquet files for all lakes. A library makes the schema, and one encodes the Thrift
// structures.
//
// The column writers of the libraries look up, compare and copy each value by itself, which takes most of the time of a load. A
// [Column] takes many values at once, as plain arrays. It begins each chunk with a dictionary, gives that up after a few thousand
// entries, and takes its statistics from those entries and from the plain pages that follow.
//
// # Invariants
//
//	I1  Pages are of version 1, and plain or with a dictionary. Older readers of Iceberg in Spark refuse the delta encodings.
//	I2  A page ends between two rows.
//	I3  The bounds of a chunk hold for all its values, or it has none. So a chunk with NaN has none, since readers disagree
//	    on where that sorts.
package parquetwrite
