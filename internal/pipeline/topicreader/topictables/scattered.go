package topictables

import (
	"hash/maphash"
	"iter"

	"github.com/penstockio/penstock/connect-api/table"
)

// An event without a key goes to any partition, so its repeat may be in another one, where no [Trail] knows it. And a
// lower position does not prove a repeat there, since the crash may have lost one partition's batch. So such events are
// remembered one by one.

// RememberedEvents is how many events without a key a source remembers at least.
const RememberedEvents = 200_000

// seenEvents has when the recent events were sent, by their hashes.
type seenEvents struct {
	newer, older map[uint64]sighting
	lastPass     int
}

type sighting struct {
	sent, offset int64
	partition    int32
}

var eventSeed = maphash.MakeSeed()

// IsScattered reports whether an event is a change with a position, but without a key that would choose its partition.
func (e *Event) IsScattered() bool {
	return e.isEnvelope && e.key.IsNull() && e.op != table.Read && e.op != table.Truncate && e.Stamp.hasPosition()
}

// KnowsRecentEvents reports whether HasSeen can be used. Otherwise it must get the last events again, after [Table.Rewind].
func (t *Table) KnowsRecentEvents() bool { return t.eventPass != 0 }

// ClearEvents notes that the table has none of the earlier events.
func (t *Table) ClearEvents() {
	t.settings.seen.lastPass++
	t.eventPass = t.settings.seen.lastPass
}

// lookUp returns the hash of a scattered event, and the message that has had it.
func (t *Table) lookUp(e *Event) (hash uint64, first sighting, isSeen bool) {
	hash = maphash.Comparable(eventSeed, [2][4]uint64{e.Stamp.Position, {
		uint64(t.eventPass)<<32 | uint64(e.origin.row)<<8 | uint64(e.op), uint64(e.Stamp.Micros),
		maphash.Bytes(eventSeed, e.before.Encoded()), maphash.Bytes(eventSeed, e.row.Encoded()),
	}})

	first, isSeen = t.settings.seen.newer[hash]
	if !isSeen {
		first, isSeen = t.settings.seen.older[hash]
	}
	return hash, first, isSeen
}

// ConfirmRepeat reports whether an event for which HasSeen is true is a repeat. If it would be the only one, and new rows
// follow at its position, it may as well be an equal row of a statement whose producer has stalled.
func (t *Table) ConfirmRepeat(e *Event, following iter.Seq[*Event]) bool {
	if !t.isRepeating && !e.origin.hasRow {
		for next := range following {
			_, _, isSeen := t.lookUp(next)
			e.mayBeRepeat = !isSeen && next.Stamp.Position == e.Stamp.Position
			break
		}
	}
	t.isRepeating = !e.mayBeRepeat
	return t.isRepeating
}

// HasSeen remembers a scattered event, and reports whether another message has had it.
func (t *Table) HasSeen(e *Event) bool {
	s, own := &t.settings.seen, sighting{e.Stamp.Sent, e.Offset, e.Partition}
	hash, first, isSeen := t.lookUp(e)
	e.mayBeRepeat = false

	// One statement can insert equal rows at one position. They are sent together.
	if isSeen && first != own && (e.origin.hasRow || max(own.sent-first.sent, first.sent-own.sent) >= restartMillis) {
		return true
	}

	if s.newer == nil || len(s.newer) >= RememberedEvents {
		s.newer, s.older = map[uint64]sighting{}, s.newer
	}
	s.newer[hash], t.isRepeating = own, false
	return false
}
