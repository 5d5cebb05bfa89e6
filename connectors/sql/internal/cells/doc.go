// Package cells turns the values of fields into cells: the text that a SQL database reads for a column, or its bytes.
//
// [NewType] maps the toolkit's types to those of new columns. An [Encoder] converts the values of a field for a column of any type,
// since users also make tables themselves. It refuses a value that the database would cut or guess at, and notes one that it would
// round. For PostgreSQL, a [BinaryEncoder] is a faster way for values that need no conversion.
package cells
