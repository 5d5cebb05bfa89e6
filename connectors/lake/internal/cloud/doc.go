// Package cloud is the store for a bucket in S3, Google Cloud Storage or Azure. Package buckets has its connection.
package cloud
