// Package tables reads and changes Iceberg tables of the format versions 2 and 3.
//
// A [Catalog] finds tables by name. A [Table] is one version of a table, and never changes. [Contents] knows its files, and
// which rows in them are deleted. [Table.Commit] adds and removes files in one snapshot.
//
// Files in an object store go through package objstore (bucketfs.go), and so does a catalog in a folder there (bucketcatalog.go).
// What the process has written is not read again (cache.go), and small requests overlap (uploads.go and readahead.go).
//
// The library iceberg-go reads and writes all metadata. But snapshots are put together here, since the library has no
// operation that removes files and adds position deletes at once, and none for a snapshot without files.
//
// # Invariants
//
//	I1. A commit succeeds only if the branch still has the snapshot that it was based on. So a commit can be repeated after
//	    any error: at most one attempt takes effect.
//	I2. A file is durable before a commit names it.
//	I3. A file is removed only if it is certain that no commit has named it, or that no snapshot has it any more.
//	I4. The bounds of a new file or manifest include all its values. A commit repairs manifests that lack bounds.
//	I5. In format version 3, a data file has at most one deletion vector. That has all its deleted positions, also those
//	    in files of position deletes from before an upgrade, since readers then ignore these.
//	I6. A version from the cache never decides alone. Whatever deletes files loads the table first, and an error of a plan
//	    counts only when a load has confirmed its version.
package tables
