package remoting

import (
	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/records"
	"github.com/penstockio/penstock/broker/internal/remoting/wire"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// RocketMQ names a message by its offset in the commit log, in ids and when a consumer sends it back. Our log moves
// batches, so the position that clients get has the id of the message's queue and its offset there instead. Neither
// ever changes, and no id of a queue is used twice.
const (
	positionOffsetBits = 40
	positionQueueBits  = 63 - positionOffsetBits

	// noPosition is that of a parked message, and of one whose numbers are too large. A consumer that can't send a
	// message back by its position sends a copy.
	noPosition = -1
)

func positionOf(q queue.ID, offset int64) int64 {
	if offset < 0 || offset >= 1<<positionOffsetBits || q >= 1<<positionQueueBits {
		return noPosition
	}
	return int64(q)<<positionOffsetBits | offset
}

var errNoMessage = refuse(wire.SystemError, "there is no such message: it is parked, or was deleted")

// locate returns the partition and the offset at a position, if the sender may read its topic. The likely topics are
// those that are looked at first.
func (r *request) locate(position int64, likely ...string) (at partition, offset int64, err error) {
	q, offset := queue.ID(position>>positionOffsetBits), position&(1<<positionOffsetBits-1)
	if position < 0 {
		return at, 0, errNoMessage
	}

	var candidates []*topic.Topic
	for _, given := range likely {
		name, _ := parseTopicName(given)
		if t := r.server.Topics.Get(name.stored); t != nil {
			candidates = append(candidates, t)
		}
	}
	at, isFound := findQueue(q, candidates)
	if !isFound {
		at, isFound = findQueue(q, r.server.Topics.All())
	}
	if !isFound || !r.maySee(at.topic) { // a refusal would name the topic
		return at, 0, errNoMessage
	}

	_, err = r.topic(clientTopicName(at.topic.Name), access.Read)
	return at, offset, err
}

func findQueue(q queue.ID, topics []*topic.Topic) (partition, bool) {
	for _, t := range topics {
		for _, partitions := range t.PartitionRanges {
			if q >= partitions.FirstQueue && q < partitions.FirstQueue+queue.ID(partitions.Count) {
				return partition{t, partitions.FirstPartition + int32(q-partitions.FirstQueue), q}, true
			}
		}
	}
	return partition{}, false
}

// readRecord returns a copy of the record at an offset, or nil. The limit is one of readLimits, and the caller has
// reserved its memory.
func (r *request) readRecord(at partition, offset int64, limit int) (found *batch.Raw, err error) {
	err = records.WithBatch(r.conn.ctx, r.server.Store, at.queue, offset, func(b batch.Batch) error {
		return b.EachRaw(int64(limit), func(record batch.Raw) error {
			if b.BaseOffset()+int64(record.Delta) == offset {
				found = new(record.Clone())
			}
			return nil
		})
	})
	if needsHigherLimit(err, limit) {
		return nil, errLargeBatch
	}
	return found, err
}

// lookUp is readRecord with the reservation of memory, which afterwards has the size of the record. A record that does
// not exist is an error.
func (r *request) lookUp(at partition, offset int64) (record *batch.Raw, err error) {
	err = r.readWithin(readLimits[1:], func(limit int) (err error) {
		record, err = r.readRecord(at, offset, limit)
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case record == nil:
		return nil, errNoMessage
	case record.Size() > maxMessageBytes:
		return nil, refuse(wire.SystemError, "the message has %d bytes, which classic clients can't receive",
			record.Size())
	}

	r.setReserved(record.Size())
	return record, nil
}

// lookupBytes is the memory for reading a batch whose size is not known. It has room for a body of 4 MiB.
const lookupBytes = 5 << 20
