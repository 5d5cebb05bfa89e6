// Package rows holds the rows of an Iceberg table in memory, and converts them from and to other forms.
//
// A [Row] has the columns of a [Layout], which is one schema of a table. Rows come from records through a [Converter], and
// from Parquet files through [Read]. They go into Parquet files through [Write]. [Evolve] finds the schema that a table
// needs for a record.
//
// A row is a sequence of fields. Each is the length of its value plus one, as a varint, and then the value. The length 0
// stands for null. These are the values:
//
//	boolean                                one byte
//	int, long, date, time, timestamp(tz)   8 bytes, big-endian; days or microseconds
//	float, double                          the 8 bytes of a float64
//	decimal                                16 bytes, big-endian, without the point
//	string, binary, fixed, uuid            the bytes
//	struct, list, map                      fields again; in a map, keys and values take turns
//
// So a value has the same bytes before and after its column is widened, and equal keys have equal bytes.
//
// # Invariants
//
//	I1. A value that its column can't hold is an error of the Converter. It is never rounded, cut or replaced.
//	I2. Columns of Iceberg's files are found by their ids, never by their names or places.
//	I3. A string in a key is parsed only if it has the usual form of its column's type (text.go).
//
// # Values without a schema
//
// In JSON, fractions are read as double, and half a surrogate pair becomes U+FFFD. If a member starts as a whole number and
// later has a fraction, create the table yourself or use Cast; JsonConverter avoids this by writing 2.0. Empty values such
// as [], [null] and {} are kept if their column exists, {} as a struct of nulls. They can't create a column, so they become
// null until another value has, with a warning.
//
// Strings are parsed for date, time, decimal and UUID columns, unless earlier records had that type in their schema, which
// makes it a type change. In a key they must be canonical, or two keys could become one. A decimal has the column's scale
// and no leading zeros or plus sign, a UUID has hyphens and lower case, and a time is in UTC, as Z or +00:00.
package rows
