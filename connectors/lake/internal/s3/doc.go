// Package s3 is the store for a bucket of Amazon S3 or a compatible server. Package s3client has its connection.
package s3
