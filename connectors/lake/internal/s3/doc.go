// Package s3 is the store for a bucket of Amazon S3 or a compatible server.
//
// Its requests are signed with the connector's own credentials, or with those of a role that it assumes (role.go). Errors that
// may pass are marked with connectapi.Retry, and others name the setting that is most likely at fault.
package s3
