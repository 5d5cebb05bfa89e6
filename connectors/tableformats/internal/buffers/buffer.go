package buffers

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// What an entry takes in memory beside its row and its key: itself, and its place in the map of keys.
const (
	entryOverhead = 80
	keyOverhead   = 64
)

// Form is what rows must have in common to be in one buffer. Each belongs to one topic.
type Form struct {
	Layout    *rows.Layout
	Spec      int              // the id of the partition spec
	Key       *rows.Projection // nil: the records have none
	RecordKey string           // see rowops.DescribeKey; empty for records that are appended, or whose key does not tell its types
}

// Buffer holds the changes to a table that wait for their commit.
type Buffer struct {
	Hold   *toolkit.Hold
	Layout *rows.Layout
	Key    *rows.Projection // nil: rows are only appended
	Spec   int              // the id of the partition spec

	Entries    []Entry
	ByKey      map[string]int // indexes of entries
	Truncation *Entry         // the record that has emptied the table before the entries; nil: none
	Spans      map[connectapi.TopicPartition]*Span

	truncationTime int64             // in milliseconds
	KeyOfTopic     map[string]string // see rowops.DescribeKey; a topic whose records have no key is missing
	lastForm       *Form             // of the last record

	Doubt string // why the order of some changes is not known; see overtaking.go
	Size  int64
	Since time.Time
}

// Entry is a row that is added, or the last change to a key.
type Entry struct {
	key    string   // empty if the row is appended
	Row    rows.Row // nil: the key is deleted
	span   *Span
	offset int64
	time   int64 // of the record, in milliseconds

	LeftOut       *LeftOut // the columns that need the values of the table's row
	wasPartial    bool     // the source has left values out of the record
	FollowsDelete bool     // the table's row with this key is another one, whose values must not be taken
}

// Span is the offsets of a topic partition that a buffer has.
type Span struct {
	partition connectapi.TopicPartition
	First     int64
	progress.Position

	firstTime        int64 // of the first record, in milliseconds
	earliest, latest int64 // of the records that have a time; 0: none has
	IsRouted         bool  // a transform has given the records another topic
}

// New returns an empty buffer for rows of a form.
func New(f *Form, hold *toolkit.Hold) *Buffer {
	return &Buffer{
		Hold:   hold,
		Layout: f.Layout,
		Key:    f.Key,
		Spec:   f.Spec,
		ByKey:  map[string]int{},
		Spans:  map[connectapi.TopicPartition]*Span{},
		Since:  time.Now(),

		KeyOfTopic: map[string]string{},
	}
}

// Takes reports whether a record of a form may join the rows that are there.
func (b *Buffer) Takes(f *Form, e *rowops.Event) bool {
	if f != b.lastForm {
		if key := b.KeyOfTopic[e.Origin.Topic]; key != "" && f.RecordKey != "" && key != f.RecordKey {
			return false
		}
	}

	span := b.Spans[e.Origin.TopicPartition()]
	return b.Layout == f.Layout && b.Key == f.Key && (span == nil || span.History == e.Origin.History)
}

// NoteKey notes the key of a record that is added. A form belongs to one topic, so once is enough for each.
func (b *Buffer) NoteKey(f *Form, e *rowops.Event) {
	if f != b.lastForm && f.RecordKey != "" {
		b.KeyOfTopic[e.Origin.Topic] = f.RecordKey
	}
	b.lastForm = f
}

func (b *Buffer) newEntry(e *rowops.Event) Entry {
	s := b.Spans[e.Origin.TopicPartition()]
	if s == nil {
		s = &Span{
			partition: e.Origin.TopicPartition(),
			First:     e.Origin.Offset,
			Position:  progress.Position{History: e.Origin.History},
			firstTime: e.Time,
			IsRouted:  e.IsRouted,
		}
		b.Spans[e.Origin.TopicPartition()] = s
	}

	s.Next = e.Origin.Offset + 1
	added := Entry{span: s, offset: e.Origin.Offset, time: e.Time}
	if added.hasTime() {
		s.earliest, s.latest = min(cmp.Or(s.earliest, e.Time), e.Time), max(s.latest, e.Time)
	}
	return added
}

// addEntry doubles the room for entries when it is used up. Go lets a large slice grow by a quarter, which copies each
// entry four times.
func (b *Buffer) addEntry(e Entry) {
	if len(b.Entries) == cap(b.Entries) {
		b.Entries = slices.Grow(b.Entries, len(b.Entries))
	}
	b.Entries = append(b.Entries, e)
}

// Append adds a copy of a row that has no key.
func (b *Buffer) Append(e *rowops.Event, row rows.Row) {
	added := b.newEntry(e)
	added.Row = bytes.Clone(row)
	b.addEntry(added)
	b.Size += int64(len(row) + entryOverhead)
}

// Put makes a copy of a row the last change to its key, unless the buffer has a newer one. A nil row deletes the key.
func (b *Buffer) Put(e *rowops.Event, key, row rows.Row, lacks *LeftOut) {
	changed := b.newEntry(e)
	changed.Row, changed.LeftOut, changed.wasPartial = bytes.Clone(row), lacks, lacks != nil

	i, isThere := b.ByKey[string(key)]
	if !isThere {
		changed.key = string(key)
		b.ByKey[changed.key] = len(b.Entries)
		b.addEntry(changed)
		b.Size += int64(len(row) + len(key) + entryOverhead + keyOverhead)
		return
	}

	earlier := &b.Entries[i]
	if b.isOvertaken(&changed, earlier.change()) {
		return
	}

	if lacks != nil && earlier.Row != nil {
		changed.FillIn(earlier.Row, earlier.LeftOut)
	}
	changed.key, changed.FollowsDelete = earlier.key, earlier.Row == nil || earlier.FollowsDelete
	b.Size += int64(len(changed.Row) - len(earlier.Row))
	*earlier = changed
}

// Truncate replaces all entries by the order to empty the table.
func (b *Buffer) Truncate(e *rowops.Event) {
	b.Truncation, b.truncationTime = new(b.newEntry(e)), e.Time
	b.Entries, b.Size = nil, 0
	clear(b.ByKey)
}

// HasPartition reports whether the buffer, which may be nil, has records of a partition that matches.
func (b *Buffer) HasPartition(matches func(connectapi.TopicPartition) bool) bool {
	if b == nil {
		return false
	}

	for tp := range b.Spans {
		if matches(tp) {
			return true
		}
	}
	return false
}

// NewRows returns the rows that a commit adds.
func (b *Buffer) NewRows() []rows.Row {
	all := make([]rows.Row, 0, len(b.Entries))
	for _, e := range b.Entries {
		if e.Row != nil {
			all = append(all, e.Row)
		}
	}
	return all
}

// LacksValues reports whether a row lacks a value that the source has left out.
func (b *Buffer) LacksValues() bool {
	return slices.ContainsFunc(b.Entries, func(e Entry) bool { return e.LeftOut != nil })
}

// DropBelow drops the records of a partition below an offset. It reports whether there were any.
func (b *Buffer) DropBelow(tp connectapi.TopicPartition, offset int64) bool {
	s := b.Spans[tp]
	if s == nil || offset <= s.First {
		return false
	}

	isDropped := func(e Entry) bool { return e.span == s && e.offset < offset }
	b.Entries = slices.DeleteFunc(b.Entries, isDropped)
	if b.Truncation != nil && isDropped(*b.Truncation) {
		b.Truncation = nil
	}

	b.indexKeys()

	if s.First = offset; s.First >= s.Next {
		delete(b.Spans, tp)
	}
	return true
}

// indexKeys fills ByKey again after entries were dropped.
func (b *Buffer) indexKeys() {
	clear(b.ByKey)
	for i, e := range b.Entries {
		if e.key != "" {
			b.ByKey[e.key] = i
		}
	}
}
