package iceberg

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

// What an entry takes in memory beside its row and its key: itself, and its place in the map of keys.
const (
	entryOverhead = 80
	keyOverhead   = 64
)

// buffer holds the changes to a table that wait for their commit.
type buffer struct {
	hold   *toolkit.Hold
	layout *rows.Layout
	key    *rows.Projection // nil: rows are only appended
	spec   int              // the id of the partition spec

	entries    []entry
	byKey      map[string]int // indexes of entries
	truncation *entry         // the record that has emptied the table before the entries; nil: none
	spans      map[connectapi.TopicPartition]*span

	truncationTime int64             // in milliseconds
	keyOfTopic     map[string]string // see describeKey; a topic whose records have no key is missing
	lastShape      *shape            // of the last record

	doubt string // why the order of some changes is not known; see overtaking.go
	size  int64
	since time.Time
}

// entry is a row that is added, or the last change to a key.
type entry struct {
	key    string   // empty if the row is appended
	row    rows.Row // nil: the key is deleted
	span   *span
	offset int64
	time   int64 // of the record, in milliseconds

	leftOut       *leftOut // the columns that need the values of the table's row
	wasPartial    bool     // the source has left values out of the record
	followsDelete bool     // the table's row with this key is another one, whose values must not be taken
}

// span is the offsets of a topic partition that a buffer has.
type span struct {
	partition connectapi.TopicPartition
	first     int64
	position

	firstTime        int64 // of the first record, in milliseconds
	earliest, latest int64 // of the records that have a time; 0: none has
	isRouted         bool  // a transform has given the records another topic
}

func newBuffer(s *shape, hold *toolkit.Hold) *buffer {
	return &buffer{
		hold:   hold,
		layout: s.layout,
		key:    s.key,
		spec:   s.spec,
		byKey:  map[string]int{},
		spans:  map[connectapi.TopicPartition]*span{},
		since:  time.Now(),

		keyOfTopic: map[string]string{},
	}
}

// takes reports whether a record of a shape may join the rows that are there (I3).
func (b *buffer) takes(s *shape, e *event) bool {
	if s != b.lastShape {
		if key := b.keyOfTopic[e.origin.Topic]; key != "" && s.recordKey != "" && key != s.recordKey {
			return false
		}
	}

	span := b.spans[e.partition()]
	return b.layout == s.layout && b.key == s.key && (span == nil || span.History == e.origin.History)
}

// noteKey notes the key of a record that is added. A shape belongs to one topic, so once is enough for each.
func (b *buffer) noteKey(s *shape, e *event) {
	if s != b.lastShape && s.recordKey != "" {
		b.keyOfTopic[e.origin.Topic] = s.recordKey
	}
	b.lastShape = s
}

func (b *buffer) newEntry(e *event) entry {
	s := b.spans[e.partition()]
	if s == nil {
		s = &span{
			partition: e.partition(),
			first:     e.origin.Offset,
			position:  position{History: e.origin.History},
			firstTime: e.time,
			isRouted:  e.isRouted,
		}
		b.spans[e.partition()] = s
	}

	s.Next = e.origin.Offset + 1
	added := entry{span: s, offset: e.origin.Offset, time: e.time}
	if added.hasTime() {
		s.earliest, s.latest = min(cmp.Or(s.earliest, e.time), e.time), max(s.latest, e.time)
	}
	return added
}

// addEntry doubles the room for entries when it is used up. Go lets a large slice grow by a quarter, which copies each
// entry four times.
func (b *buffer) addEntry(e entry) {
	if len(b.entries) == cap(b.entries) {
		b.entries = slices.Grow(b.entries, len(b.entries))
	}
	b.entries = append(b.entries, e)
}

// append adds a copy of a row that has no key.
func (b *buffer) append(e *event, row rows.Row) {
	added := b.newEntry(e)
	added.row = bytes.Clone(row)
	b.addEntry(added)
	b.size += int64(len(row) + entryOverhead)
}

// put makes a copy of a row the last change to its key, unless the buffer has a newer one. A nil row deletes the key.
func (b *buffer) put(e *event, key, row rows.Row, lacks *leftOut) {
	changed := b.newEntry(e)
	changed.row, changed.leftOut, changed.wasPartial = bytes.Clone(row), lacks, lacks != nil

	i, isThere := b.byKey[string(key)]
	if !isThere {
		changed.key = string(key)
		b.byKey[changed.key] = len(b.entries)
		b.addEntry(changed)
		b.size += int64(len(row) + len(key) + entryOverhead + keyOverhead)
		return
	}

	earlier := &b.entries[i]
	if b.isOvertaken(&changed, earlier.change()) {
		return
	}

	if lacks != nil && earlier.row != nil {
		changed.fillIn(earlier.row, earlier.leftOut)
	}
	changed.key, changed.followsDelete = earlier.key, earlier.row == nil || earlier.followsDelete
	b.size += int64(len(changed.row) - len(earlier.row))
	*earlier = changed
}

// truncate replaces all entries by the order to empty the table.
func (b *buffer) truncate(e *event) {
	b.truncation, b.truncationTime = new(b.newEntry(e)), e.time
	b.entries, b.size = nil, 0
	clear(b.byKey)
}

// dropBelow drops the records of a partition below an offset. It reports whether there were any.
func (b *buffer) dropBelow(tp connectapi.TopicPartition, offset int64) bool {
	s := b.spans[tp]
	if s == nil || offset <= s.first {
		return false
	}

	isDropped := func(e entry) bool { return e.span == s && e.offset < offset }
	b.entries = slices.DeleteFunc(b.entries, isDropped)
	if b.truncation != nil && isDropped(*b.truncation) {
		b.truncation = nil
	}

	b.indexKeys()

	if s.first = offset; s.first >= s.Next {
		delete(b.spans, tp)
	}
	return true
}

// indexKeys fills byKey again after entries were dropped.
func (b *buffer) indexKeys() {
	clear(b.byKey)
	for i, e := range b.entries {
		if e.key != "" {
			b.byKey[e.key] = i
		}
	}
}
