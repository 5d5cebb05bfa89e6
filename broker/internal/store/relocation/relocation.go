package relocation

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/statemachine"
)

// Relocation is one entry of the cold log.
type Relocation struct {
	Start uint64 // the position of the cold log at which it begins; it also names the relocation
	End   int64  // the position behind it
	AsOf  int64  // up to where the index had the main log when this was written; nothing after that is replaced

	Replaced       []OffsetRange
	CompactedTo    []QueueOffset // compaction has been through everything in the queue below the offset
	DroppedMarkers []QueueOffset // transaction markers that are no longer needed

	Batches []Batch // they take the place of the replaced ranges
}

// OffsetRange is a range of a queue's offsets, first and last included.
type OffsetRange struct {
	Queue       queue.ID
	First, Last int64
}

// QueueOffset is one offset of a queue.
type QueueOffset struct {
	Queue  queue.ID
	Offset int64
}

// Batch is a batch in the cold log, as the index is to have it.
type Batch struct {
	Queue queue.ID
	Entry index.Entry
}

const recordVersion = 1

// Fields of the begin record and the commit record.
const (
	fieldStart          = 1 // of both
	fieldAsOf           = 2
	fieldReplaced       = 3 // repeated: 1 queue, 2 first, 3 last offset
	fieldCompactedTo    = 4 // repeated: 1 queue, 2 offset
	fieldDroppedMarkers = 5 // repeated: 1 queue, 2 offset

	fieldBatches = 2 // of the commit record: how many there are
)

// EncodeBegin returns the payload of the frame that begins the relocation. Its size does not depend on Start, which is
// only known when the space in the log is reserved.
func (r *Relocation) EncodeBegin() []byte {
	b := statemachine.AppendFixed64([]byte{recordVersion}, fieldStart, r.Start)
	b = statemachine.AppendNumber(b, fieldAsOf, uint64(r.AsOf))
	for _, x := range r.Replaced {
		b = statemachine.AppendNumbers(b, fieldReplaced, uint64(x.Queue), uint64(x.First), uint64(x.Last))
	}
	for _, x := range r.CompactedTo {
		b = statemachine.AppendNumbers(b, fieldCompactedTo, uint64(x.Queue), uint64(x.Offset))
	}
	for _, x := range r.DroppedMarkers {
		b = statemachine.AppendNumbers(b, fieldDroppedMarkers, uint64(x.Queue), uint64(x.Offset))
	}
	return b
}

// EncodeCommit returns the payload of the last frame of the relocation with this Start and so many batches.
func EncodeCommit(start uint64, batches int) []byte {
	b := statemachine.AppendFixed64([]byte{recordVersion}, fieldStart, start)
	return statemachine.AppendNumber(b, fieldBatches, uint64(batches))
}

// DecodeBegin decodes the payload of a relocation's first frame. Batches and End come with the frames that follow; see
// Reader.
func DecodeBegin(payload []byte) (*Relocation, error) {
	r := &Relocation{}
	err := statemachine.DecodeAnyRecord(payload, func(f statemachine.Field) error {
		switch f.Number {
		case fieldStart:
			r.Start = f.Value
		case fieldAsOf:
			r.AsOf = int64(f.Value)

		case fieldReplaced:
			values, err := decodeNumbers(f.Bytes)
			if err != nil {
				return err
			}
			id, first, last := values[0], int64(values[1]), int64(values[2])
			if id > 1<<32-1 || first < 0 || last < first {
				return fmt.Errorf("offsets %d to %d of queue %d are no range", first, last, id)
			}
			r.Replaced = append(r.Replaced, OffsetRange{queue.ID(id), first, last})

		case fieldCompactedTo, fieldDroppedMarkers:
			values, err := decodeNumbers(f.Bytes)
			if err != nil {
				return err
			}
			offset := QueueOffset{queue.ID(values[0]), int64(values[1])}
			if f.Number == fieldCompactedTo {
				r.CompactedTo = append(r.CompactedTo, offset)
			} else {
				r.DroppedMarkers = append(r.DroppedMarkers, offset)
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("decoding a relocation: %w", err)
	}
	return r, nil
}

// decodeCommit returns the Start of the relocation that ends, and how many batches were written with it.
func decodeCommit(payload []byte) (start, batches uint64, err error) {
	err = statemachine.DecodeAnyRecord(payload, func(f statemachine.Field) error {
		switch f.Number {
		case fieldStart:
			start = f.Value
		case fieldBatches:
			batches = f.Value
		}
		return nil
	})
	if err != nil {
		return 0, 0, fmt.Errorf("decoding the end of a relocation: %w", err)
	}
	return start, batches, nil
}

// decodeNumbers returns the fields 1 to 3 of a message of numbers.
func decodeNumbers(message []byte) (values [3]uint64, err error) {
	err = statemachine.EachField(message, func(f statemachine.Field) error {
		if f.Number >= 1 && f.Number <= protowire.Number(len(values)) {
			values[f.Number-1] = f.Value
		}
		return nil
	})
	return values, err
}

// Union returns the same offsets in ranges that are in order and neither overlap nor touch.
func Union(ranges []OffsetRange) []OffsetRange {
	sorted := slices.Clone(ranges)
	slices.SortFunc(sorted, func(a, b OffsetRange) int {
		return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.First, b.First))
	})

	united := sorted[:0]
	for _, next := range sorted {
		last := len(united) - 1
		if last >= 0 && united[last].Queue == next.Queue && next.First <= united[last].Last+1 {
			united[last].Last = max(united[last].Last, next.Last)
		} else {
			united = append(united, next)
		}
	}
	return united
}
