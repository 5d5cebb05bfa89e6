// Package s3auth has what the broker and the connectors share as clients of S3: the credentials of the machine, and the
// check of an endpoint.
package s3auth
