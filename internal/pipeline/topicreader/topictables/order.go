package topictables

import (
	"bytes"
	"cmp"
	"hash/crc32"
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

	// IsOfTransaction is true if Position only numbers the transaction. It then tells repeats, but gives no order.
	IsOfTransaction bool `json:"of_transaction,omitempty"`
}

func (s *Stamp) hasPosition() bool { return s.Position != [4]uint64{} && !s.IsOfTransaction }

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

// origin is what the field source of an envelope says besides the stamp.
type origin struct {
	connector, database, namespace, table, collection []byte

	row            int64 // within an event of the binlog
	hasSchema      bool
	hasRow         bool
	beginsSnapshot bool
	serial         serial

	hasUnorderedChanges bool // positions may go back within a transaction
	lacksPos            bool // see dropPosition
	listsUnavailable    bool // it is a pipeline's change event, which names the values that it lacks
}

// These are the names of Debezium's connectors in their events.
const (
	postgreSQL = "postgresql"
	sqlServer  = "sqlserver"
	oracle     = "oracle"
	mongoDB    = "mongodb"
)

func (e *Event) isFrom(connector string) bool {
	return e.isEnvelope && string(e.origin.connector) == connector
}

// dropPosition forgets a position that is none. Since 11.4, MariaDB writes 0 as the end of the events within a
// transaction, and Debezium before 3.3.2 subtracts their lengths from that. The GTID takes its place if the event has a
// key. Without a key, two equal inserts of one transaction would look like a repeat.
func (e *Event) dropPosition() {
	e.Stamp.Position = [4]uint64{}
	if gtid := e.origin.serial; gtid.Series != 0 && !e.key.IsNull() {
		e.Stamp.Position[2], e.Stamp.IsOfTransaction = gtid.Number, true
	}
}

func (o *origin) name() tablestream.Name {
	return tablestream.Name{Namespace: string(o.namespace), Table: string(o.table)}
}

// sourceFields has the functions that read the fields of Debezium's source block. They may be called in any order.
var sourceFields = map[string]func(*Event, connectapi.Value){
	"connector":  func(e *Event, v connectapi.Value) { e.origin.connector = v.Encoded() },
	"collection": func(e *Event, v connectapi.Value) { e.origin.collection = v.Encoded() },
	"table":      func(e *Event, v connectapi.Value) { e.origin.table = v.Encoded() },
	"db": func(e *Event, v connectapi.Value) {
		e.origin.database = v.Encoded()
		if e.origin.namespace == nil {
			e.origin.namespace = v.Encoded()
		}
	},
	"schema": func(e *Event, v connectapi.Value) { e.origin.namespace, e.origin.hasSchema = v.Encoded(), true },
	"snapshot": func(e *Event, v connectapi.Value) {
		e.origin.beginsSnapshot = bytes.HasPrefix(v.Encoded(), []byte("first"))
	},
	"ts_ms": func(e *Event, v connectapi.Value) { e.Stamp.Micros = cmp.Or(e.Stamp.Micros, 1000*numberOf(v)) },
	"ts_us": func(e *Event, v connectapi.Value) { e.Stamp.Micros = cmp.Or(numberOf(v), e.Stamp.Micros) },

	// MySQL and MariaDB. The row is no part of the position, since all events of a compressed transaction have the same pos.
	"file": func(e *Event, v connectapi.Value) {
		e.Stamp.Position[0] = digitsIn(v.Encoded()[bytes.LastIndexByte(v.Encoded(), '.')+1:])
	},
	"pos": func(e *Event, v connectapi.Value) {
		pos := numberOf(v)
		e.Stamp.Position[1], e.origin.lacksPos = uint64(pos), pos <= 0
	},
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

	listsUnavailable bool
}

func (r *sourceReader) read(e *Event) error {
	if e.origin = (origin{}); e.source.IsNull() {
		return nil
	}

	fields := e.source.Schema().Fields()
	if r.schema != e.source.Schema() {
		r.schema, r.fields = e.source.Schema(), r.fields[:0]
		r.listsUnavailable = r.schema.FieldIndex("unavailable") >= 0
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

	e.origin.listsUnavailable = r.listsUnavailable
	if e.origin.lacksPos {
		e.dropPosition()
	}
	return in.Err()
}
