// Package http has a sink that sends records to an HTTP endpoint, and a source that polls JSON APIs.
//
// The sink turns a batch of records into requests, and deals them to lanes by their keys. A lane sends one request at a
// time. When one has to wait, Write returns, and goes on with the remaining requests when the worker calls it again.
//
// The source reads the streams of a manifest. A poll of a stream requests its pages one after the other, from its cursor on.
//
// Invariants
//
//	I1  The sink's Write succeeds only if each record has got a response of 2xx, or has failed.
//	I2  An outage, an overload or a wrong setting never fails a record.
//	I3  A stored cursor never passes a record that was not sent.
//	I4  Credentials go only to the configured server, and errors have no URL and no header.
package http
