package index

import "encoding/binary"

// CheckpointKey returns the only key of its prefix.
func CheckpointKey() []byte { return []byte{byte(PrefixCheckpoint)} }

// queueKey returns the common beginning of a queue's keys, with room for what follows it.
func queueKey(p Prefix, queue uint32) []byte {
	b := make([]byte, 5, 21)
	b[0] = byte(p)
	binary.BigEndian.PutUint32(b[1:], queue)
	return b
}

// BatchKey returns the key of the batch with a last offset. Seeking to the key of any offset finds the batch
// that holds it, or the next one.
func BatchKey(queue uint32, last int64) []byte {
	return binary.BigEndian.AppendUint64(queueKey(PrefixBatch, queue), uint64(last))
}

// AppendBatchKey appends the key that BatchKey returns to b.
func AppendBatchKey(b []byte, queue uint32, last int64) []byte {
	b = append(b, byte(PrefixBatch))
	b = binary.BigEndian.AppendUint32(b, queue)
	return binary.BigEndian.AppendUint64(b, uint64(last))
}

// BatchLast returns the queue and the last offset in the key of a batch.
func BatchLast(key []byte) (queue uint32, last int64) {
	return binary.BigEndian.Uint32(key[1:]), int64(binary.BigEndian.Uint64(key[5:]))
}

// HeadKey returns the key of a queue's state.
func HeadKey(queue uint32) []byte { return queueKey(PrefixHead, queue) }

// KeyQueue returns the queue in any key of a queue: those of its batches, state, producers, epochs and transactions.
func KeyQueue(key []byte) uint32 { return binary.BigEndian.Uint32(key[1:]) }

// ProducerKey returns the key of an idempotent producer in a queue.
func ProducerKey(queue uint32, id int64) []byte {
	return binary.BigEndian.AppendUint64(queueKey(PrefixProducer, queue), uint64(id))
}

// ProducerID returns the producer id in the key of a producer.
func ProducerID(key []byte) int64 { return int64(binary.BigEndian.Uint64(key[5:])) }

// EpochKey returns the key of the start of a leader epoch.
func EpochKey(queue uint32, epoch int32) []byte {
	return binary.BigEndian.AppendUint32(queueKey(PrefixEpoch, queue), uint32(epoch))
}

// EpochOf returns the leader epoch in the key of its start.
func EpochOf(key []byte) int32 { return int32(binary.BigEndian.Uint32(key[5:])) }

// AbortedKey returns the key of an aborted transaction with the offset of its marker.
func AbortedKey(queue uint32, marker int64) []byte {
	return binary.BigEndian.AppendUint64(queueKey(PrefixAborted, queue), uint64(marker))
}

// OpenKey returns the key of an open transaction with its first offset in the queue.
func OpenKey(queue uint32, first int64) []byte {
	return binary.BigEndian.AppendUint64(queueKey(PrefixOpen, queue), uint64(first))
}

// KeyOffset returns the queue and the offset in the key of an aborted or an open transaction.
func KeyOffset(key []byte) (queue uint32, offset int64) { return BatchLast(key) }

// QueueRange returns the bounds of a queue's keys under a prefix; to is exclusive.
func QueueRange(p Prefix, queue uint32) (from, to []byte) {
	from = queueKey(p, queue)
	if queue == ^uint32(0) {
		return from, []byte{byte(p) + 1}
	}
	return from, queueKey(p, queue+1)
}

// PrefixRange returns the bounds of all keys under a prefix; to is exclusive.
func PrefixRange(p Prefix) (from, to []byte) { return []byte{byte(p)}, []byte{byte(p) + 1} }
