// Package azure is the [objstore.Bucket] for a container of Azure Blob Storage, on Microsoft's library azblob.
//
// An account with a hierarchical namespace (Data Lake Storage) lists its directories as empty blobs. They are reported as folders.
package azure
