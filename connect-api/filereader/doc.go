// Package filereader reads the records of a file in CSV, JSON, plain lines, Avro, Parquet or Excel, and can resume inside it.
//
// A source embeds [Config] in its configuration, calls [Open] for each file, and stores [Reader.Position] as its offset.
// Records come encoded, ready for a [connectapi.Batch].
//
// # Text
//
// Text may be compressed with gzip, zstd, bzip2 or Snappy, or be the only file in a zip archive (compression.go). Its position
// counts bytes after decompression and conversion to UTF-8, so only plain UTF-8 resumes without reading from the start (text.go).
//
// The first rows of a CSV file show its separator (dialect.go), its title and its header (header.go). Its types come from a
// pass over all rows (profile.go), because any sample can be contradicted by a later row. What that pass leaves open, such as
// the order in 01/02/2024, is an error that names the setting. What is assumed is listed in [Reader.Notes].
//
// The pass also finds what the values of each column need, for targets that lack its type (extents.go).
//
// JSON has a record in each line, or is an array or indented (jsondocument.go).
//
// # Large files
//
// The pass uses all cores (pass.go). It also finds [Reader.Pieces], which several readers can share. [Reader.NextInto] decodes
// a record straight into column vectors (vectors.go).
//
// A caller that can take records back may let the pass stop after a sample. The readers then check the other rows (guess.go).
//
// # Archives and workbooks
//
// [ListParts] returns the files of a zip archive and the sheets of a workbook, and [Open] reads one of them, from a temporary
// file (parts.go). A sheet is converted to CSV (workbooksheet.go), so it gets its header and its types in the same way.
//
// # Errors
//
// What is wrong with the content is an [*Error]. Any other error is that of the file's ReadAt, after which the caller may
// open the file again at the last position.
//
// # Invariants
//
//	I1  A reader that is opened at a position returns exactly the records after it, with the same values.
//	I2  Memory is bounded by Config.MaxRecordBytes, and by the blocks of Avro and the pages of Parquet, which have a limit too.
//	I3  No value is changed to fit a type. A column whose cells do not all fit one is text.
//	I4  Types, values and messages do not depend on the number of cores or readers.
//	I5  A guess whose pieces have all been read to their ends has the types, values and messages of a whole pass.
package filereader
