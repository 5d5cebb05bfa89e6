// Package lanes sends the changes of a table.Writer in batches, several at a time. It is for targets that take a batch as
// one request and have no transactions, such as a search engine or an HTTP endpoint.
//
// The writer encodes each change, and adds it to a [Queue]. The hash of its key chooses a lane, which is a goroutine that
// sends one batch at a time. The connector's send function makes the request, and retries as its target needs. The queue
// holds the offsets of a batch until that function returns.
//
// # Invariants
//
//	I1  The items of one key are sent in the order in which they were added, and never in two batches at once.
//	I2  No offset passes an item before its batch was sent without an error.
//	I3  A queue holds at most MaxItems and MaxBytes, but always takes one item of any size.
package lanes
