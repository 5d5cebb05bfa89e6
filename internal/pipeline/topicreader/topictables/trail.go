package topictables

import (
	"cmp"
	"hash/crc32"
	"iter"
	"math"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// An event with an earlier position than the last one is a repeat. But many events can share the last position, such as
// the rows of a COPY. So a trail keeps their checksums, and skips such an event only if it has had an equal one. Even
// that proves nothing if the table has no key, since one statement can insert equal rows. The messages that follow the
// event then decide. If they do not, the event is applied, and the status warns.

// CodeRepeatUncertain is the code of the condition for an event that was applied, although it may be a repeat.
const CodeRepeatUncertain = "repeat-uncertain"

// The trails of a topic keep maxSums checksums in all, which is more than the rows in a page of PostgreSQL. Each may
// keep at least minSums.
const maxSums, minSums = 512, 4

// Trail is what the earlier events of a partition say about the next one.
type Trail struct {
	Last Stamp `json:"last,omitzero"` // of the last change, but with the latest time of all

	// These describe the events with that position: their number, and the checksums of the first and of the last one.
	Count    int    `json:"count,omitempty"`
	FirstSum uint32 `json:"first_sum,omitempty"`
	LastSum  uint32 `json:"last_sum,omitempty"`

	// Sums has longer checksums of the first of those events. Copies of a trail share it, so it is only appended to.
	Sums *[]uint64 `json:"sums,omitempty"`

	// Row is the number of the last one within its binlog event. HasSeveralStatements is true if those numbers have begun
	// again, as in a compressed transaction.
	Row                  int64 `json:"row,omitempty"`
	HasSeveralStatements bool  `json:"statements,omitempty"`

	Repeats    int    `json:"repeats,omitempty"`     // how many of them are yet to come again
	DeletedKey uint32 `json:"deleted_key,omitempty"` // the checksum of the key, if the last event was a delete

	Serial serial `json:"serial,omitzero"` // of the last change

	// Compaction keeps the repeat of an event, and removes its original. So the trail only knows the positions after
	// Floor, which is that of the first change after the last hole in the offsets. The caller sets IsAfterHole.
	IsAfterHole bool      `json:"after_hole,omitempty"`
	Floor       [4]uint64 `json:"floor,omitzero"`
}

// serial numbers changes in a way that outlasts a failover and a restart of Debezium. It is a GTID, or PostgreSQL's
// transaction with the LSN of the change. Only the numbers of one series can be compared.
type serial struct {
	Series uint32 `json:"series,omitempty"` // 0: it is not known
	Number uint64 `json:"number,omitempty"`
}

// orderOf returns -1 if the trail has passed a change, 0 if the change is at the last position, and otherwise 1.
func (t *Trail) orderOf(e *Event) int {
	s, own, last := &e.Stamp, e.origin.serial, t.Last.Position
	switch order := s.compare(&t.Last); {
	case s.Position == [4]uint64{}, s.Micros > t.Last.Micros, t.IsAfterHole:
		return 1
	case s.IsOfTransaction && own.Series != t.Serial.Series:
		return 1
	case e.origin.hasUnorderedChanges && slices.Equal(s.Position[:2], last[:2]):
		return 0
	case order >= 0:
		return order
	case t.isUpToFloor(s):
		return 1
	case own.Series == 0 || own.Series != t.Serial.Series:
		return -1
	case own.Number == t.Serial.Number && s.Position[0] == last[0] && s.Position[2] == last[2]:
		return -1 // it is earlier in the same transaction of the same binlog
	}
	return cmp.Compare(own.Number, t.Serial.Number)
}

func (t *Trail) isUpToFloor(s *Stamp) bool { return slices.Compare(s.Position[:], t.Floor[:]) <= 0 }

// restartMillis is the least time that a connector needs to start again.
const restartMillis = 1000

// Follow adds an event to the trail, and reports whether the table has it already.
func (t *Trail) Follow(e *Event) (isRepeat bool) {
	deletedKey := t.DeletedKey
	t.DeletedKey, e.mayBeRepeat = e.deletedKey(), false
	switch {
	case e.isTombstone():
		return deletedKey == t.DeletedKey
	case !e.isEnvelope || e.op == table.Read:
		return false
	}

	order, sum := t.orderOf(e), e.sum()
	switch {
	case order < 0:
		t.Repeats = t.Count
		return true
	case order > 0:
		e.mayBeRepeat = e.origin.lacksPos && !e.Stamp.IsOfTransaction && t.mayHaveTransactionOf(e)
		t.Count, t.FirstSum, t.Sums, t.HasSeveralStatements = 0, uint32(sum), nil, false
	case t.continuesRepeat(sum), t.beginsRepeat(e, sum):
		t.Last.Sent = e.Stamp.Sent
		return true
	default:
		e.mayBeRepeat = e.mayBeRepeat || t.Repeats > 0
	}

	if t.IsAfterHole || order > 0 && t.isUpToFloor(&e.Stamp) {
		t.IsAfterHole, t.Floor = false, e.Stamp.Position
		if e.origin.hasUnorderedChanges {
			t.Floor[2] = math.MaxUint64 // any change of the transaction may be missing
		}
	}
	t.add(e, sum)
	return false
}

// add makes an event the last one.
func (t *Trail) add(e *Event, sum uint64) {
	if sums := t.sums(); len(sums) == t.Count && t.Count < max(maxSums/max(e.Partitions, 1), minSums) {
		t.Sums = new(append(sums, sum))
	}
	if t.Count > 0 && e.origin.hasRow && e.origin.row <= t.Row {
		t.HasSeveralStatements = true
	}

	last := e.Stamp
	last.Micros = max(last.Micros, t.Last.Micros)
	t.Last, t.LastSum, t.Serial, t.Row = last, uint32(sum), e.origin.serial, e.origin.row
	t.Count, t.Repeats = t.Count+1, 0
}

func (t *Trail) sums() []uint64 {
	if t.Sums == nil {
		return nil
	}
	return *t.Sums
}

// indexOf returns the number of the first event at the last position that has a checksum, or -1.
func (t *Trail) indexOf(sum uint64) int {
	if t.Sums == nil && uint32(sum) == t.FirstSum { // an earlier release has stored the trail
		return 0
	}
	return slices.Index(t.sums(), sum)
}

func (t *Trail) mayHaveRestartedBefore(e *Event) bool {
	return e.Stamp.Sent-t.Last.Sent >= restartMillis
}

func (t *Trail) mayHaveTransactionOf(e *Event) bool {
	own := e.origin.serial
	if own.Series == 0 || own.Series != t.Serial.Series {
		return e.Stamp.Micros < t.Last.Micros
	}
	return own.Number < t.Serial.Number || own.Number == t.Serial.Number && t.mayHaveRestartedBefore(e)
}

// continuesRepeat reports whether an event is among those that are yet to come again, and passes it if so. A repeat that
// has matched all checksums of the trail is only counted from there on.
func (t *Trail) continuesRepeat(sum uint64) bool {
	if t.Repeats == 0 {
		return false
	}
	if sums, next := t.sums(), t.Count-t.Repeats; next < len(sums) {
		passed := slices.Index(sums[next:], sum) + 1
		t.Repeats -= passed
		return passed > 0
	}

	t.Repeats--
	if uint32(sum) == t.LastSum && t.LastSum != t.FirstSum {
		t.Repeats = 0
	}
	return true
}

// beginsRepeat reports whether an event at the last position is certain to be the first that comes again.
func (t *Trail) beginsRepeat(e *Event, sum uint64) bool {
	o, hasKey := &e.origin, !e.key.IsNull()
	isUnique := t.Count == 1 && (hasKey || o.hasRow) || hasKey && !o.hasRow && e.op == table.Insert
	if !isUnique && !t.mayHaveRestartedBefore(e) {
		return false
	}
	at := t.indexOf(sum)
	if at < 0 {
		return false
	}

	isNumbered := o.hasUnorderedChanges || o.hasRow && !t.HasSeveralStatements
	if !isUnique && !isNumbered {
		e.mayBeRepeat = true
		return false
	}
	t.Repeats = t.Count - at - 1
	return true
}

// MayBeRepeat reports whether [Trail.Follow] could not tell if the event is new.
func (e *Event) MayBeRepeat() bool { return e.mayBeRepeat }

// ConfirmRepeat reports whether the events that follow such an event repeat the rest of its position. The trail must be
// the one from before Follow. It changes only if the event is a repeat.
func (t *Trail) ConfirmRepeat(e *Event, following iter.Seq[*Event]) bool {
	sum, sums := e.sum(), t.sums()
	at := t.indexOf(sum)
	rest := sums[min(at+1, len(sums)):]
	if at < 0 || t.orderOf(e) != 0 || slices.Contains(rest, sum) {
		return false
	}

	isConfirmed := t.Count == 1 // a change that is alone at its position is no part of a COPY
	for next := range following {
		isAtPosition := next.Stamp.Position == e.Stamp.Position
		if len(rest) == 0 {
			isConfirmed = isConfirmed && (t.Count > 1 || !isAtPosition)
			break
		}
		if !isAtPosition || next.sum() != rest[0] {
			return false
		}
		isConfirmed, rest = true, rest[1:]
	}

	if isConfirmed {
		t.Repeats, t.Last.Sent, t.DeletedKey = t.Count-at-1, e.Stamp.Sent, e.deletedKey()
	}
	return isConfirmed
}

// StoredBytes returns about how long the trail's JSON is.
func (t *Trail) StoredBytes() int {
	const fixedBytes, bytesOfSum = 250, 21
	return min(t.Count, 1)*fixedBytes + len(t.sums())*bytesOfSum
}

// deletedKey returns the checksum of the key of a delete, and 0 for any other event.
func (e *Event) deletedKey() uint32 {
	if e.op != table.Delete {
		return 0
	}
	return checksum(e.givenKey) | 1
}

// sum returns the checksum of a change. Its lower half is what FirstSum and LastSum have.
func (e *Event) sum() uint64 {
	lower := checksum(e.before, e.row) + uint32(e.op) + uint32(e.origin.row)<<8 + uint32(e.Stamp.Position[3])<<4
	upper := crc32.Update(checksum(e.key), crc32.IEEETable, e.row.Encoded())
	return uint64(upper)<<32 | uint64(lower)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(values ...connectapi.Value) (sum uint32) {
	for _, v := range values {
		sum = crc32.Update(sum, castagnoli, v.Encoded())
	}
	return sum
}
