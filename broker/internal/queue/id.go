package queue

// ID names a queue. It is never used again, not even after the queue was dropped. broker/topic knows which
// partition a queue belongs to.
type ID uint32

// The ids from FirstHidden on belong to no partition, so no client can read or write these queues. The broker creates
// each of them when it first needs it.
const (
	FirstHidden ID = 0xffff_ff00

	Parked = FirstHidden     // delayed and transactional messages that are not published yet
	Trace  = FirstHidden + 1 // what has happened to the messages of traced topics
)
