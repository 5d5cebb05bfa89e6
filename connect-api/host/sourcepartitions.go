package host

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/connectpb"
)

// sourcePartitions limits the memory that the source partitions of a task take, here and where their offsets
// are stored.
type sourcePartitions struct {
	known  map[connectapi.Partition]struct{} // those that have an offset
	memory int                               // about how many bytes they take
	last   connectapi.Partition              // known, and probably the next one, too; saves a look into the map
}

func (s *sourcePartitions) init(committed []connectapi.Position) {
	s.known = make(map[connectapi.Partition]struct{}, len(committed))
	for _, position := range committed {
		s.known[position.Partition] = struct{}{}
		s.memory += partitionMemory(position.Partition)
	}
}

func partitionMemory(p connectapi.Partition) int {
	return len(p) + 100 // for its places in maps
}

// update is called with the positions of each batch. It returns an error if there are too many partitions.
func (s *sourcePartitions) update(marks []connectapi.Mark) error {
	for i := range marks {
		mark := &marks[i]
		isStored := mark.Partition != "" && !mark.AckOnly
		isForgotten := mark.Offset == ""
		if !isStored || mark.Partition == s.last && !isForgotten {
			continue
		}

		_, isKnown := s.known[mark.Partition]
		switch {
		case isForgotten && isKnown:
			delete(s.known, mark.Partition)
			s.memory -= partitionMemory(mark.Partition)
		case !isForgotten && !isKnown:
			s.known[mark.Partition] = struct{}{}
			s.memory += partitionMemory(mark.Partition)
		}
		s.last = mark.Partition
		if isForgotten {
			s.last = ""
		}

		if s.memory > maxPartitionMemory {
			return fmt.Errorf("it has positions of %d source partitions, whose names take more than %d MiB: "+
				"a source must forget partitions that are done", len(s.known), maxPartitionMemory>>20)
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
