// Package columns holds the rows of a load as one vector for each column.
//
// An encoded row has to be walked by everyone who needs one of its values, and it has times and decimals as texts and byte strings. A
// source that decodes its database's protocol straight into a [Batch] saves that work, and a target can check and encode each [Vector]
// in one loop. A source fills a batch as a sourcedb.ColumnScan, and a target takes it as a replica.ColumnWriter.
//
// Vectors have Arrow's memory layout for 64-bit numbers and for binary values, except that a validity bitmap may end after the last
// null. The [Form] of a vector follows from the type of its column, and every type has one.
//
// # Invariants
//
//	I1  A vector has only usual values. Its methods refuse all others, such as an infinite date or a text that is not UTF-8. The
//	    source then sends that row as an encoded row, so the code that replaces and reports such values exists only once.
//	I2  A value in a vector means the same as its encoded field. Only the text of an instant may differ, by zeros at its end.
//	I3  The batch that a target gets refers to memory that other processes read too. Nobody may change it.
package columns
