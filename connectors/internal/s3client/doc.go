// Package s3client connects to Amazon S3 or a compatible store.
//
// Requests are signed with the connector's own credentials, with those of the machine (internal/s3auth), or with those of a role that
// it assumes (role.go). Errors that may pass are marked with connectapi.Retry, and others name the setting that is most likely
// at fault.
package s3client
