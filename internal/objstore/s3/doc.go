// Package s3 is the [objstore.Bucket] for Amazon S3 and compatible stores, on the library minio-go.
//
// Requests are signed with fixed keys, with the credentials of the machine (machine.go), or with those of a role that the
// client assumes (role.go). AWS's SDK finds and fetches the last two.
package s3
