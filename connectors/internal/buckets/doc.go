// Package buckets connects connectors to the stores of package objstore. It has the settings for Google Cloud Storage and Azure,
// which are the same in all connectors. Those for S3 are not, since each connector takes the names of its Java counterpart.
//
// Errors that may pass are marked with connectapi.Retry, and others name the setting that is most likely at fault.
package buckets
