// Package storage lists, reads and moves files in a local folder, on an SFTP server or in a bucket.
//
// Paths have slashes. Errors that may pass are marked with connectapi.Retry.
package storage
