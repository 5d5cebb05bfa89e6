package messages

import (
	"bytes"
	"cmp"
	"hash/crc32"
	"math"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// After a crash, Debezium sends its last events again. They would be wrong in a history and in a table without a key. And a
// truncation is in only one partition, so the events of the others have to be placed before or after it.
//
// Both need the position of an event in its binlog or WAL. But positions go back after a failover, and dropping a new
// event would be worse than repeating an old one. So an event only counts as earlier if its position and its time both
// say so.

// Stamp is the position and the time of an event.
type Stamp struct {
	Position [4]uint64 `json:"position,omitzero"` // zero if it is not known; several events may have the same
	Micros   int64     `json:"us,omitempty"`      // the time in the database
	Sent     int64     `json:"sent,omitempty"`    // the timestamp of the message, in milliseconds
}

func (s *Stamp) hasPosition() bool { return s.Position != [4]uint64{} }

func (s *Stamp) compare(other *Stamp) int { return slices.Compare(s.Position[:], other.Position[:]) }

// Precedes reports whether a change was made before a truncation.
func (s *Stamp) Precedes(truncation *Stamp) bool {
	if !s.hasPosition() || !truncation.hasPosition() {
		return cmp.Or(cmp.Compare(s.Micros, truncation.Micros), cmp.Compare(s.Sent, truncation.Sent)) < 0
	}
	return s.compare(truncation) < 0 && (s.Micros <= truncation.Micros || s.Sent <= truncation.Sent)
}

// IsUndoneBy reports whether a truncation has removed the effect of an event, or is that event itself.
func (e *Event) IsUndoneBy(truncation *Stamp) bool {
	switch s := &e.Stamp; {
	case !e.isEnvelope:
		return false
	case e.op == table.Read: // its time is that of Debezium's clock
		return s.Sent < truncation.Sent || s.Sent == truncation.Sent && s.compare(truncation) < 0
	case e.IsTruncation() && s.hasPosition() && s.compare(truncation) == 0:
		return s.Micros == truncation.Micros
	}
	return e.Stamp.Precedes(truncation)
}

// ComesBefore reports whether an event is applied before one in another partition. When a key changes, the delete comes
// first.
func (e *Event) ComesBefore(other *Event) bool {
	order := cmp.Compare(e.Stamp.Sent, other.Stamp.Sent)
	if e.Stamp.hasPosition() && other.Stamp.hasPosition() {
		order = e.Stamp.compare(&other.Stamp)
	}
	return order < 0 || order == 0 && e.op == table.Delete
}

// Trail is what the earlier events of a partition say about the next one.
type Trail struct {
	Last Stamp `json:"last,omitzero"` // of the last change, but with the latest time of all

	// These describe the events with that position: their number, and the checksums of the first and of the last one.
	Count    int    `json:"count,omitempty"`
	FirstSum uint32 `json:"first_sum,omitempty"`
	LastSum  uint32 `json:"last_sum,omitempty"`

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
	case !s.hasPosition(), s.Micros > t.Last.Micros, t.IsAfterHole:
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
	if t.DeletedKey = 0; e.op == table.Delete {
		t.DeletedKey = checksum(e.key) | 1
	}

	s := &e.Stamp
	switch {
	case e.isTombstone():
		return deletedKey == t.DeletedKey
	case !e.isEnvelope || e.op == table.Read:
		return false
	}

	order, sum := t.orderOf(e), checksum(e.before, e.row)+uint32(e.op)+uint32(e.origin.row)<<8+uint32(s.Position[3])<<4

	// One statement can insert equal rows at one position, if their table has no key.
	isUnique := t.Count == 1 && (!e.key.IsNull() || e.origin.hasRow)
	if order < 0 || order == 0 && t.Repeats == 0 && sum == t.FirstSum && (isUnique || s.Sent-t.Last.Sent >= restartMillis) {
		t.Repeats = t.Count
	}

	switch {
	case order < 0:
		return true
	case order > 0:
		t.Count, t.FirstSum, t.Repeats = 0, sum, 0
	case t.Repeats > 0:
		if t.Repeats--; sum == t.LastSum && sum != t.FirstSum {
			t.Repeats = 0
		}
		return true
	}

	if t.IsAfterHole || order > 0 && t.isUpToFloor(s) {
		if t.IsAfterHole, t.Floor = false, s.Position; e.origin.hasUnorderedChanges {
			t.Floor[2] = math.MaxUint64 // any change of the transaction may be missing
		}
	}
	t.Last, t.LastSum, t.Serial = Stamp{s.Position, max(s.Micros, t.Last.Micros), s.Sent}, sum, e.origin.serial
	t.Count++
	return false
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(values ...connectapi.Value) (sum uint32) {
	for _, v := range values {
		sum = crc32.Update(sum, castagnoli, v.Encoded())
	}
	return sum
}

// origin is what the field source of an envelope says besides the stamp.
type origin struct {
	namespace, table []byte
	row              int64 // within an event of the binlog
	hasRow           bool
	beginsSnapshot   bool
	serial           serial

	hasUnorderedChanges bool // positions may go back within a transaction
}

func (o *origin) name() tablestream.Name {
	return tablestream.Name{Namespace: string(o.namespace), Table: string(o.table)}
}

// sourceFields has the functions that read the fields of Debezium's source block. They may be called in any order.
var sourceFields = map[string]func(*Event, connectapi.Value){
	"table": func(e *Event, v connectapi.Value) { e.origin.table = v.Encoded() },
	"db": func(e *Event, v connectapi.Value) {
		if e.origin.namespace == nil {
			e.origin.namespace = v.Encoded()
		}
	},
	"schema": func(e *Event, v connectapi.Value) { e.origin.namespace = v.Encoded() },
	"snapshot": func(e *Event, v connectapi.Value) {
		e.origin.beginsSnapshot = bytes.HasPrefix(v.Encoded(), []byte("first"))
	},
	"ts_ms": func(e *Event, v connectapi.Value) { e.Stamp.Micros = cmp.Or(e.Stamp.Micros, 1000*numberOf(v)) },
	"ts_us": func(e *Event, v connectapi.Value) { e.Stamp.Micros = cmp.Or(numberOf(v), e.Stamp.Micros) },

	// MySQL and MariaDB. The row is no part of the position, since all events of a compressed transaction have the same pos.
	"file": func(e *Event, v connectapi.Value) {
		e.Stamp.Position[0] = digitsIn(v.Encoded()[bytes.LastIndexByte(v.Encoded(), '.')+1:])
	},
	"pos": func(e *Event, v connectapi.Value) { e.Stamp.Position[1] = uint64(numberOf(v)) },
	"row": func(e *Event, v connectapi.Value) { e.origin.row, e.origin.hasRow = numberOf(v), true },
	"gtid": func(e *Event, v connectapi.Value) { // UUID:NUMBER, or DOMAIN-SERVER-NUMBER
		text := v.Encoded()
		at := bytes.LastIndexAny(text, ":-") + 1
		e.origin.serial = serial{crc32.Checksum(text[:at], castagnoli), digitsIn(text[at:])}
	},

	// PostgreSQL has the LSN of the last commit and that of the change, as in ["24023128","24023400"].
	"sequence": func(e *Event, v connectapi.Value) {
		if commit, change, isPair := bytes.Cut(v.Encoded(), []byte(",")); isPair {
			e.Stamp.Position[2], e.Stamp.Position[3] = digitsIn(commit), digitsIn(change)
			e.origin.serial.Number = e.Stamp.Position[3]
		}
	},
	"txId": func(e *Event, v connectapi.Value) { e.origin.serial.Series = checksum(v) },

	// SQL Server. If one statement changes several keys, the LSNs of its deletes and inserts need not ascend.
	"commit_lsn": func(e *Event, v connectapi.Value) { e.Stamp.Position[0], e.Stamp.Position[1] = parseLSN(v.Encoded()) },
	"change_lsn": func(e *Event, v connectapi.Value) {
		e.Stamp.Position[2], e.Stamp.Position[3] = parseLSN(v.Encoded())
		e.origin.hasUnorderedChanges = true
	},
}

func numberOf(v connectapi.Value) int64 {
	n, _ := v.Int64() // 0 stands for an unknown number
	return n
}

// digitsIn returns the number that the decimal digits of a text make.
func digitsIn(text []byte) (n uint64) {
	for _, c := range text {
		if '0' <= c && c <= '9' {
			n = 10*n + uint64(c-'0')
		}
	}
	return n
}

// parseLSN returns the two halves of an LSN such as 00000027:00000758:0005, or zeros for any other text.
func parseLSN(text []byte) (file, within uint64) {
	first, rest, _ := bytes.Cut(text, []byte(":"))
	file, fileErr := strconv.ParseUint(string(first), 16, 64)
	within, err := strconv.ParseUint(string(bytes.ReplaceAll(rest, []byte(":"), nil)), 16, 64)
	if fileErr != nil || err != nil {
		return 0, 0
	}
	return file, within
}

// sourceReader reads source blocks. It remembers the functions for the fields of the last schema.
type sourceReader struct {
	schema *connectapi.Schema
	fields []func(*Event, connectapi.Value)
}

func (r *sourceReader) read(e *Event) error {
	if e.origin = (origin{}); e.source.IsNull() {
		return nil
	}

	fields := e.source.Schema().Fields()
	if r.schema != e.source.Schema() {
		r.schema, r.fields = e.source.Schema(), r.fields[:0]
		for _, f := range fields {
			r.fields = append(r.fields, sourceFields[f.Name])
		}
	}

	in := e.source.Reader()
	for i, read := range r.fields {
		if v := in.Value(fields[i].Schema); read != nil && len(v.Encoded()) > 0 {
			read(e, v)
		}
	}
	return in.Err()
}
