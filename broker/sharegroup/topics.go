package sharegroup

import (
	"iter"

	"github.com/penstockio/penstock/broker/topic"
)

// begunTopics are the topics that a group has begun to read, with how many partitions each had then. Most groups have one,
// and a map for it would be a quarter of their memory.
type begunTopics struct {
	first           topic.ID
	firstPartitions int32
	hasFirst        bool
	others          map[topic.ID]int32
}

func (b *begunTopics) get(id topic.ID) (partitions int32, exists bool) {
	if b.hasFirst && b.first == id {
		return b.firstPartitions, true
	}
	partitions, exists = b.others[id]
	return partitions, exists
}

// add adds a topic that is not there yet.
func (b *begunTopics) add(id topic.ID, partitions int32) {
	if b.hasFirst {
		put(&b.others, id, partitions)
	} else {
		b.first, b.firstPartitions, b.hasFirst = id, partitions, true
	}
}

func (b *begunTopics) remove(id topic.ID) {
	b.hasFirst = b.hasFirst && b.first != id
	remove(&b.others, id)
}

// all returns the topics. A loop over them may remove only its current one.
func (b *begunTopics) all() iter.Seq2[topic.ID, int32] {
	return func(yield func(topic.ID, int32) bool) {
		if b.hasFirst && !yield(b.first, b.firstPartitions) {
			return
		}
		for id, partitions := range b.others {
			if !yield(id, partitions) {
				return
			}
		}
	}
}
