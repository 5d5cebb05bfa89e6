package index

// Prefix is the first byte of a key. Each prefix belongs to one component, which leaves all other keys alone.
type Prefix byte

// The prefixes. docs/internals/formats/index.md describes the keys and values of each.
const (
	PrefixCheckpoint Prefix = 'C' // up to where the log was applied
	PrefixBatch      Prefix = 'q' // where a record batch is
	PrefixHead       Prefix = 'h' // the state of a queue
	PrefixProducer   Prefix = 'p' // an idempotent producer in a queue
	PrefixAborted    Prefix = 'x' // an aborted transaction in a queue
	PrefixOpen       Prefix = 'y' // an open transaction in a queue
	PrefixEpoch      Prefix = 'e' // where a leader epoch of a queue began
	PrefixSegment    Prefix = 's' // how much of a segment a queue still needs
	PrefixTopic      Prefix = 'm' // of broker/topic
	PrefixGroup      Prefix = 'g' // of broker/internal/group
	PrefixOffset     Prefix = 'o' // of broker/internal/group
	PrefixTxn        Prefix = 't' // of broker/internal/txn
	PrefixShare      Prefix = 'd' // of broker/sharegroup
	PrefixParked     Prefix = 'T' // of broker/internal/parked
	PrefixMQTT       Prefix = 'M' // of broker/internal/mqtt
	PrefixAMQP       Prefix = 'A' // of broker/internal/amqp

	PrefixIndexedTopic Prefix = 'H' // of broker/internal/keyindex
	PrefixKeys         Prefix = 'K' // of broker/internal/keyindex
)
