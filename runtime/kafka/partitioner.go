package kafka

import (
	"math/rand/v2"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// ByKey is the partition of a record whose key chooses the partition.
const ByKey int32 = -1

// stickyBytes is how many bytes of records without a key go to one partition in a row.
const stickyBytes = 64 << 10

// partitioner keeps the partition of a record that has one. For others it chooses as Java's default partitioner does,
// by murmur2 of the key, so that a key is in the same partition whoever writes it. Records without a key stay in one
// partition for a number of bytes, also as in Java. So a few of them keep their order.
type partitioner struct{ byKey kgo.Partitioner }

type topicPartitioner struct {
	byKey func() kgo.TopicPartitioner // made when it is needed, since it takes 5 KB

	sticky    int // for records without a key, modulo the number of partitions
	usedBytes int // in that partition
}

func newPartitioner() kgo.Partitioner { return partitioner{kgo.StickyKeyPartitioner(nil)} }

// ForTopic returns the partitioner of one topic.
func (p partitioner) ForTopic(topic string) kgo.TopicPartitioner {
	byKey := sync.OnceValue(func() kgo.TopicPartitioner { return p.byKey.ForTopic(topic) })
	return &topicPartitioner{byKey: byKey, sticky: rand.IntN(1 << 20)}
}

// RequiresConsistency reports whether the record must go to its partition even while that has no leader.
func (p *topicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	return r.Partition >= 0 || r.Key != nil
}

// Partition returns the partition of a record.
func (p *topicPartitioner) Partition(r *kgo.Record, partitions int) int {
	switch {
	case r.Partition >= 0:
		return int(r.Partition)
	case r.Key != nil:
		return p.byKey().Partition(r, partitions)
	}

	if p.usedBytes >= stickyBytes {
		p.sticky, p.usedBytes = (p.sticky+1)%partitions, 0
	}
	const recordOverhead = 10
	p.usedBytes += len(r.Value) + recordOverhead
	return p.sticky % partitions
}

// OpenPartitions keeps records out of the partitions that the bundled broker has closed for writing. The metadata of a topic
// does not tell them from the others. A nil pointer stands for a topic without any. It is used by one goroutine.
type OpenPartitions struct {
	count       int
	partitioner kgo.TopicPartitioner
}

// NewOpenPartitions returns the open partitions of a topic with these settings.
func NewOpenPartitions(settings map[string]string) *OpenPartitions {
	count, err := strconv.Atoi(settings[WritePartitionsSetting])
	if err != nil || count < 1 { // if all are closed, the broker refuses whichever is chosen
		return nil
	}
	return &OpenPartitions{count, newPartitioner().ForTopic("")}
}

// Place gives a record an open partition, unless it has a partition already. Keys go where every client will put them once
// the other partitions are closed for reading.
func (o *OpenPartitions) Place(r *kgo.Record) {
	if o != nil {
		r.Partition = int32(o.partitioner.Partition(r, o.count))
	}
}
