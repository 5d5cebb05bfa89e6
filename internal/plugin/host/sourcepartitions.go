package host

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/plugin/connectpb"
)

// sourcePartitions limits the memory that the source partitions of a task take, here and where their offsets
// are stored.
type sourcePartitions struct {
	sizes  map[connectapi.Partition]int // about how many bytes each takes that has an offset
	memory int                          // the sum of sizes

	// The partition of the last position is probably that of the next one, too. This saves a look into the map.
	last     connectapi.Partition
	lastSize int
}

func (s *sourcePartitions) init(committed []connectapi.Position) {
	s.sizes = make(map[connectapi.Partition]int, len(committed))
	for _, position := range committed {
		s.set(position.Partition, position.Offset)
	}
}

// set notes the offset of a partition. An empty one forgets the partition.
func (s *sourcePartitions) set(partition connectapi.Partition, offset connectapi.Offset) {
	size := 0
	if offset != "" {
		size = len(partition) + len(offset) + 100 // for its places in maps
	}
	if partition == s.last && size == s.lastSize {
		return
	}

	s.memory += size - s.sizes[partition]
	s.last, s.lastSize = partition, size
	if size == 0 {
		delete(s.sizes, partition)
	} else {
		s.sizes[partition] = size
	}
}

// update is called with the positions of each batch. It returns an error if the partitions take too much memory.
func (s *sourcePartitions) update(marks []connectapi.Mark) error {
	for i := range marks {
		mark := &marks[i]
		if mark.Partition == "" || mark.AckOnly {
			continue
		}

		before := s.memory
		s.set(mark.Partition, mark.Offset)
		if s.memory > maxPartitionMemory && s.memory > before { // a task that begins above the limit may forget some
			return fmt.Errorf("it has positions of %d source partitions, whose names and offsets take more than %d MiB: "+
				"a source must forget partitions that are done", len(s.sizes), maxPartitionMemory>>20)
		}
	}
	return nil
}

// checkPositionSizes returns an error for positions that are too large. It is called before they are decoded.
func checkPositionSizes(positions []*connectpb.Position) error {
	for i, p := range positions {
		if len(p.Partition) > maxPartitionBytes || len(p.GetOffset()) > maxOffsetBytes {
			return fmt.Errorf("position %d has %d bytes of partition and %d bytes of offset, where at most %d and %d are allowed",
				i, len(p.Partition), len(p.GetOffset()), maxPartitionBytes, maxOffsetBytes)
		}
	}
	return nil
}
