package table

import (
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// entryOverhead is about what an entry takes in memory beside its key and its row.
const entryOverhead = 160

// buffer has the changes of a table that wait, in their order. They are collapsed only when they are written, so that an earlier
// change of a key still counts if a later one is rejected.
type buffer struct {
	hold *Hold
	due  time.Time

	entries []entry
	kinds   []entryKind
	data    []byte    // their keys and rows
	encoded *encoding // has all entries; may be nil
	size    int
	applied int // the number of entries that the target has taken, or that have failed

	kindIndexes map[entryKind]int
	anyRecord   connectapi.Record // an empty copy of one, through which others are failed
}

// entry has no pointers, so that the garbage collector need not read it.
type entry struct {
	kind             int // in the buffer's kinds
	offset           int64
	key, row, rowEnd int // in the buffer's data
}

// entryKind is what many entries have in common.
type entryKind struct {
	layout *layout
	origin connectapi.Origin // without an offset
}

func (b *buffer) layoutOf(e *entry) *layout { return b.kinds[e.kind].layout }

func (b *buffer) originOf(e *entry) connectapi.Origin {
	origin := b.kinds[e.kind].origin
	origin.Offset = e.offset
	return origin
}

// indexOf returns the index of a kind, and adds that if it is new.
func (b *buffer) indexOf(kind entryKind) int {
	if last := len(b.entries) - 1; last >= 0 && b.kinds[b.entries[last].kind] == kind {
		return b.entries[last].kind
	}

	index, isKnown := b.kindIndexes[kind]
	if !isKnown {
		index, b.kinds = len(b.kinds), append(b.kinds, kind)
		b.kindIndexes[kind] = index
	}
	return index
}

// add adds a copy of a change, and returns how much memory that takes.
func (b *buffer) add(l *layout, c *Change) (size int) {
	if b.kindIndexes == nil {
		b.kindIndexes, b.anyRecord = map[entryKind]int{}, *c.Record
		b.anyRecord.Key, b.anyRecord.Value, b.anyRecord.Headers = connectapi.Value{}, connectapi.Value{}, connectapi.Headers{}
		b.data = slices.Grow(b.data, 1) // an empty value is not nil, which would be null
	}

	kind := entryKind{l, c.Record.Original}
	kind.origin.Offset = 0
	e := entry{kind: b.indexOf(kind), offset: c.Record.Original.Offset, key: len(b.data)}
	b.data = append(b.data, c.Key.Encoded()...)
	if e.row = len(b.data); l.row != nil {
		b.data = append(b.data, c.Row.Encoded()...)
	}
	e.rowEnd = len(b.data)

	b.entries = append(b.entries, e)
	b.hold.Add(c.Record.Original)
	size = e.rowEnd - e.key + entryOverhead
	b.size += size
	return size
}

// recordAt returns a record through which an entry can be failed.
func (b *buffer) recordAt(index int) *connectapi.Record {
	record, origin := b.anyRecord, b.originOf(&b.entries[index])
	record.Original, record.Topic, record.Partition, record.Offset = origin, origin.Topic, origin.Partition, origin.Offset
	return &record
}

// drop removes the waiting entries of some records.
func (b *buffer) drop(isGone func(connectapi.Origin) bool) {
	waiting := slices.DeleteFunc(b.entries[b.applied:], func(e entry) bool { return isGone(b.originOf(&e)) })
	if left := b.applied + len(waiting); left < len(b.entries) {
		b.entries, b.encoded = b.entries[:left], nil
	}
}

// endOfRun returns the end of the next entries that may be applied together. Appended rows must not be applied twice, so they
// make a single batch. The bytes of keys can only be compared if those have one schema.
func (b *buffer) endOfRun() int {
	first := b.layoutOf(&b.entries[b.applied])
	for end := b.applied + 1; end < len(b.entries); end++ {
		if l := b.layoutOf(&b.entries[end]); l != first && (first.op == Append || !l.key.Equal(first.key)) {
			return end
		}
	}
	return len(b.entries)
}

// step is an entry in the plan of a run. Steps of a lower round are applied first, which orders the changes of one key (I2).
type step struct {
	entry    *entry // nil: a later change makes it needless
	round    int
	previous int // the index of the step before it with the same key, or -1
}

// batches returns few batches that have the effect of the entries from the first that is not applied up to end. It leaves out
// those for which isSkipped is true.
func (b *buffer) batches(table string, end int, isSkipped func(connectapi.Origin) bool) []*Batch {
	const rowsOfAllocation = 256
	type group struct {
		round  int
		layout *layout
	}
	var groups []group
	batches := map[group]*Batch{}

	var values, unused []connectapi.Value
	for _, s := range b.plan(end, isSkipped) {
		if s.entry == nil {
			continue
		}

		e, l := s.entry, b.layoutOf(s.entry)
		g := group{s.round, l}
		batch := batches[g]
		if batch == nil {
			batch = newBatch(table, l)
			groups, batches[g] = append(groups, g), batch
			if batch.Op == Append { // the only one of its run
				batch.Rows = make([][]connectapi.Value, 0, end-b.applied)
			}
		}

		// The fields were read before the entry was added, so there is no error.
		values, _ = appendFields(values[:0], l.key, b.data[e.key:e.row])
		values, _ = appendFields(values, l.row, b.data[e.row:e.rowEnd])
		width := len(l.columns)
		if len(unused) < width {
			unused = make([]connectapi.Value, width*min(end-b.applied, rowsOfAllocation))
		}
		row := unused[:width:width]
		unused = unused[width:]
		for i := range row {
			row[i] = values[l.columns[i].index]
		}
		batch.Rows = append(batch.Rows, row)
	}

	slices.SortStableFunc(groups, func(x, y group) int { return x.round - y.round })
	ordered := make([]*Batch, len(groups))
	for i, g := range groups {
		ordered[i] = batches[g]
	}
	return ordered
}

// plan returns a step for each entry. A delete makes all earlier changes of its key needless, and an upsert makes the one before it
// needless if that has the same columns.
func (b *buffer) plan(end int, isSkipped func(connectapi.Origin) bool) []step {
	steps := make([]step, 0, end-b.applied)
	last := map[string]int{} // the index of each key's last step

	for i := b.applied; i < end; i++ {
		e := &b.entries[i]
		if isSkipped(b.originOf(e)) {
			continue
		}
		s, l := step{entry: e, previous: -1}, b.layoutOf(e)
		if l.op == Append {
			steps = append(steps, s)
			continue
		}

		key := string(b.data[e.key:e.row])
		switch previous, hasPrevious := last[key]; {
		case l.op == Delete:
			for ; hasPrevious && previous >= 0; previous = steps[previous].previous {
				steps[previous].entry = nil
			}
		case !hasPrevious:
			s.round = 1 // after the deletes, which may free a value that another unique index needs
		case b.layoutOf(steps[previous].entry) == l:
			s.round, s.previous, steps[previous].entry = steps[previous].round, steps[previous].previous, nil
		default:
			s.round, s.previous = steps[previous].round+1, previous
		}
		last[key], steps = len(steps), append(steps, s)
	}
	return steps
}

func newBatch(table string, l *layout) *Batch {
	batch := &Batch{Table: table, Op: l.op, KeyColumns: l.keyColumns, Unavailable: l.unavailable}
	for _, column := range l.columns {
		batch.Columns = append(batch.Columns, column.Column)
	}
	return batch
}
