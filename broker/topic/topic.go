package topic

import (
	"fmt"
	"sort"
	"strings"

	"github.com/penstockio/penstock/broker/internal/queue"
)

// Topic is the state of a topic at one moment. It is never modified: after a change, the Registry has a new Topic with
// the same id.
type Topic struct {
	Record
	Config Config
}

// Partitions returns the number of partitions that clients see.
func (t *Topic) Partitions() int32 { return t.ReadablePartitions }

// AllPartitions returns the number of partitions with those that are closed for reading.
func (r *Record) AllPartitions() int32 {
	if len(r.PartitionRanges) == 0 {
		return 0
	}
	last := r.PartitionRanges[len(r.PartitionRanges)-1]
	return last.FirstPartition + last.Count
}

// Queue returns the queue that holds a partition, and false if clients see no such partition.
func (t *Topic) Queue(partition int32) (queue.ID, bool) {
	if partition >= t.Partitions() {
		return 0, false
	}
	return t.QueueEvenIfClosed(partition)
}

// QueueEvenIfClosed is like Queue, but also finds partitions that are closed for reading.
func (t *Topic) QueueEvenIfClosed(partition int32) (queue.ID, bool) {
	if partition < 0 || partition >= t.AllPartitions() {
		return 0, false
	}

	ranges := t.PartitionRanges
	r := ranges[sort.Search(len(ranges), func(i int) bool { return partition < ranges[i].FirstPartition+ranges[i].Count })]
	return r.FirstQueue + queue.ID(partition-r.FirstPartition), true
}

// FormatQueues returns the partitions and the queues of each generation, such as "0-3:17-20,4-4:300-300".
func (r *Record) FormatQueues() string {
	generations := make([]string, len(r.PartitionRanges))
	for i, g := range r.PartitionRanges {
		generations[i] = fmt.Sprintf("%d-%d:%d-%d",
			g.FirstPartition, g.FirstPartition+g.Count-1, g.FirstQueue, g.FirstQueue+queue.ID(g.Count-1))
	}
	return strings.Join(generations, ",")
}

// queues returns the queues of all partitions.
func (r *Record) queues() []queue.ID {
	var ids []queue.ID
	for _, partitions := range r.PartitionRanges {
		ids = append(ids, partitions.queues()...)
	}
	return ids
}

func (r PartitionRange) queues() []queue.ID {
	ids := make([]queue.ID, r.Count)
	for i := range ids {
		ids[i] = r.FirstQueue + queue.ID(i)
	}
	return ids
}
