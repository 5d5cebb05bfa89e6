// Package action turns records into the lines of bulk requests. It sends no requests.
//
// A [Transcoder] first finds what a record does to which document. When the index is ready, it encodes the document and
// completes the [Action]. In the queue, the lines of an action are an [Item]. Nothing in a record can put a line feed into
// them.
package action
