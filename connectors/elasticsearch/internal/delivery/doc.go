// Package delivery sends the actions of a task in bulk requests, until each is written, dropped or failed.
//
// A [Sender] puts the lines of an action into a lanes.Queue, which chooses a lane by the id and holds the offsets. A lane sends
// one request at a time, and sends again what the server has not taken (lane.go). Values that the source has left out are
// taken from the stored document (unavailable.go).
//
// UPSERT takes no version, so its order rests on I1 alone. After a timeout, the first request may still be applied after
// the second. So may a write after a later delete, once the server has forgotten the version of the deleted document. A task
// whose process has stood still therefore sends nothing more (freeze.go).
//
// # Errors
//
// A lane waits without limit for a server that is away, is overloaded or blocks an index, and the status says why. Other
// errors of the server are tried max.retries times. Refused credentials and privileges fail the task at once. A request
// that is refused as a whole is sent in halves, until the document at fault is found. A refused document follows
// behavior.on.malformed.documents, but with errors.tolerance=all it always goes to the worker (failures.go).
//
// # Invariants
//
//	I1  Items of one index and id are sent in the order they came, one request at a time. If one of them is sent
//	    again, later ones of the id are sent again after it.
//	I2  Items are judged by their status before the names of errors, and a response counts only if it has an item for
//	    each that was sent, with its id.
package delivery
