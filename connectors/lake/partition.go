package lake

import (
	"cmp"
	"maps"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/files"
	"github.com/penstockio/penstock/connectors/lake/internal/rows"
)

// partition is what a task knows about one topic partition. All its files end together.
type partition struct {
	tp   connectapi.TopicPartition
	next int64       // the offset after the last record that was taken
	hold *table.Hold // of the records that may come again after a crash; nil: there are none

	slots     map[rows.SlotKey]*slot
	lastSlot  *slot // saves a lookup, since most records go where the one before them went
	openFiles int
	isEnding  bool // publishing has begun, so no row may be added

	listings files.Listings
	schemas  rows.Schemas

	// These count from the time when the files last ended.
	records         int
	bytes           int64     // of the records' keys and values
	firstRecordTime time.Time // as timestamp.extractor tells it
	firstWriteAt    time.Time // by the clock
	lastWriteAt     time.Time
}

// slot stands for a series of files, of which at most one is open.
type slot struct {
	key       rows.SlotKey
	partition *partition
	file      *file // may be nil
	replays   files.Replays
}

// file is the open file of a slot.
type file struct {
	*files.File
	slot      *slot
	isInBatch bool  // it is in the task's batchFiles
	memory    int64 // as the task has last accounted for it
}

func newPartition(tp connectapi.TopicPartition, offset int64) *partition {
	return &partition{tp: tp, next: offset}
}

// slot returns the slot of a key. It makes one if there is none.
func (p *partition) slot(key rows.SlotKey) *slot {
	if p.lastSlot != nil && p.lastSlot.key == key {
		return p.lastSlot
	}

	if p.slots == nil {
		p.slots = map[rows.SlotKey]*slot{}
	}
	if p.slots[key] == nil {
		p.slots[key] = &slot{key: key, partition: p}
	}
	p.lastSlot = p.slots[key]
	return p.lastSlot
}

// files returns the open files, ordered by their first offsets.
func (p *partition) files() []*file {
	var open []*file
	for _, s := range p.slots {
		if s.file != nil {
			open = append(open, s.file)
		}
	}
	slices.SortFunc(open, func(a, b *file) int { return cmp.Compare(a.First, b.First) })
	return open
}

// count counts a record towards the end of the files.
func (p *partition) count(r *connectapi.Record, recordTime, now time.Time) {
	if p.records == 0 {
		p.firstRecordTime, p.firstWriteAt = recordTime, now
	}
	p.records++
	p.bytes += int64(len(r.Key.Encoded()) + len(r.Value.Encoded()))
	p.lastWriteAt = now
}

// release lets the offset pass all records that were taken, if none of them is in an open file (I3).
//
// It never stops in the middle of a published file: a task that began there would not find the file by its name, and
// would write the rest of its records again.
func (p *partition) release() {
	if p.openFiles > 0 {
		return
	}

	maps.DeleteFunc(p.slots, func(_ rows.SlotKey, s *slot) bool { return !s.replays.ArePending(p.next) })
	p.lastSlot = nil

	if len(p.slots) == 0 && p.hold != nil {
		p.hold.Release()
		p.hold, p.slots = nil, nil
	}
}

func comparePartitions(a, b *partition) int {
	return cmp.Or(cmp.Compare(a.tp.Topic, b.tp.Topic), cmp.Compare(a.tp.Partition, b.tp.Partition))
}
