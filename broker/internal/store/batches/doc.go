// Package batches finds and reads the record batches of queues.
//
// The index says where each batch lies, and one of two logs holds it: the main log, to which it was appended, or the
// cold log, to which it was relocated. A Reader looks batches up and reads them from wherever they are. Usage counts
// what each log segment still holds, so that empty ones can be deleted, and Damage remembers which places of the logs
// can't be read.
//
// A segment may be evicted to tiered storage. Its batches keep their positions, and a Reader gets them from there.
//
// A batch may be relocated, and its segment deleted, after it was looked up. Reading it then fails with
// commitlog.ErrGone, and it has to be looked up again.
package batches
