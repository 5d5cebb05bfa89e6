// Package files writes the files of the lake, and publishes them so that each record is there once.
//
// A [File] consists of parts: the values, and the side files with keys or headers. Each part has an encoder of its format.
//
// # Exactly once
//
// After a crash, the records of files that were published but not committed come again. The files may end at other
// records this time, because the clock ends them, too. So each file says which records it holds ([Contents]). A Parquet
// file has that in its footer and in the column __offset. Any other file has a label with its first and last offset:
// metadata of the object, or an extended attribute of the local file.
//
// Before a record becomes the first row of a file, [File.Begin] looks up the file's name. If a file is there, the records
// that it holds are left out ([Replays]). The record after them begins the next file, as it did before the crash, and so
// finds that file, too.
//
// If no file is there, the new one may lie in a gap between published files. So Begin lists the later names, and the task
// ends the file before a record with which a published file begins (gap.go).
//
// The name may also be taken by other records. If those belong to another history of the topic, +{history} is added to
// the name. If another writer has published the name in the meantime, or the file says nothing about itself, -{last
// offset} is added. Then nothing is lost, but a record may be in both files.
//
// # Invariants
//
//	I1  A row is written whole or not at all, in all columns and all parts.
//	I2  A file with values appears after its side files.
package files
