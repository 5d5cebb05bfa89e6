// Package sftp is the store for a folder on an SFTP server.
//
// A file is written on the local disk, uploaded into the folder .unfinished, and renamed. SFTP has no attributes, so the label of
// a file other than Parquet is a small file in the folder .labels, which is written before the rename.
package sftp
