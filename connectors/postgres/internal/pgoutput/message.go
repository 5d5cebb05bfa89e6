package pgoutput

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
)

// Kind is the kind of a message.
type Kind byte

// These are the kinds of messages.
const (
	Nothing   Kind = 0   // no message has come in time
	Keepalive Kind = 'k' // all transactions that have committed before LSN were sent
	Begin     Kind = 'B'
	Commit    Kind = 'C'
	Origin    Kind = 'O' // the transaction was replicated from another server
	Describe  Kind = 'R' // of a table; it comes before the table's first change, and after its definition may have changed
	TypeName  Kind = 'Y' // of a type that is not built in; it comes before Describe
	Insert    Kind = 'I'
	Update    Kind = 'U'
	Delete    Kind = 'D'
	Truncate  Kind = 'T'
	Logical   Kind = 'M' // from pg_logical_emit_message
)

// ErrMalformed is the error for bytes that no PostgreSQL server sends.
var ErrMalformed = errors.New("the server has sent a malformed message")

// epochMicros is 2000-01-01, from which PostgreSQL counts time, in Unix microseconds.
const epochMicros = 946_684_800_000_000

// Message is a message of the stream. Which fields are set depends on its kind.
type Message struct {
	Kind Kind

	// LSN is where a change begins, and where a commit or a logical message ends. It does not grow from one transaction to
	// the next. Several changes may have the same one.
	LSN LSN

	Transaction Transaction // Begin
	Relation    *Relation   // Describe; it stays valid

	OID       uint32   // of the table in Insert, Update and Delete; of the type in TypeName
	OIDs      []uint32 // Truncate
	Old, New  Tuple    // empty if the change has none
	HasOld    bool
	IsOldFull bool // Old has all columns, and not only those of the replica identity

	Name            string // of the type, of the origin, or the prefix of a logical message
	OriginLSN       LSN
	Content         []byte // Logical
	IsTransactional bool   // Logical
}

// Transaction identifies a committed transaction.
type Transaction struct {
	XID    uint32 `json:"xid"`
	Commit LSN    `json:"commit"` // where its commit record begins
	Micros int64  `json:"us"`     // when it has committed, in Unix time
}

// Relation is the definition that a table had when the following changes were made.
type Relation struct {
	OID      uint32
	Schema   string
	Name     string
	Identity byte // see the constants
	Columns  []Column
}

// These are the replica identities of a table, which decide what the log has of the old row in updates and deletes.
const (
	IdentityDefault = 'd' // the primary key
	IdentityIndex   = 'i'
	IdentityFull    = 'f'
	IdentityNothing = 'n'
)

// Column is a column of a Relation.
type Column struct {
	Name         string
	Type         uint32
	Modifier     int32
	IsInIdentity bool
}

// Tuple has the values of a row, one for each column of its Relation.
type Tuple []Value

// Value is the value of a column.
type Value struct {
	Text        []byte // nil is NULL
	IsUnchanged bool   // the log leaves it out, because it is stored out of line (TOAST), and the update has kept it
}

// parse reads the payload of a message of the plugin. The result refers to its memory.
func (m *Message) parse(payload []byte) error {
	r := reader{rest: payload}

	switch m.Kind = Kind(r.byte()); m.Kind {
	case Begin:
		m.Transaction = Transaction{Commit: LSN(r.uint64()), Micros: int64(r.uint64()) + epochMicros, XID: r.uint32()}
	case Commit:
		r.take(1 + 8) // flags, and where the commit record begins
		m.LSN = LSN(r.uint64())
		r.take(8) // the time again
	case Origin:
		m.OriginLSN, m.Name = LSN(r.uint64()), r.string()
	case Describe:
		m.Relation = r.relation()
	case TypeName:
		m.OID, _, m.Name = r.uint32(), r.string(), r.string()
	case Insert, Update, Delete:
		m.parseChange(&r)
	case Truncate:
		count, _ := r.uint32(), r.byte()
		for m.OIDs = m.OIDs[:0]; count > 0 && !r.hasFailed; count-- {
			m.OIDs = append(m.OIDs, r.uint32())
		}
	case Logical:
		m.IsTransactional, m.LSN, m.Name = r.byte()&1 != 0, LSN(r.uint64()), r.string()
		m.Content = r.take(int(r.uint32()))
	default:
		r.hasFailed = true
	}

	if r.hasFailed || len(r.rest) > 0 {
		return fmt.Errorf("%w of kind %q and %d bytes at %s", ErrMalformed, byte(m.Kind), len(payload), m.LSN)
	}
	return nil
}

func (m *Message) parseChange(r *reader) {
	m.OID, m.Old, m.New = r.uint32(), m.Old[:0], m.New[:0]

	tag := r.byte()
	m.HasOld, m.IsOldFull = tag == 'K' || tag == 'O', tag == 'O'
	if m.HasOld {
		m.Old = r.tuple(m.Old)
		if m.Kind == Delete {
			return
		}
		tag = r.byte()
	}

	if tag != 'N' || m.Kind == Delete || m.Kind == Insert && m.HasOld {
		r.hasFailed = true
	}
	m.New = r.tuple(m.New)
}

// reader reads the fields of a message. After the end it returns zeros.
type reader struct {
	rest      []byte
	hasFailed bool
}

var zeros [8]byte

func (r *reader) take(n int) []byte {
	if n < 0 || n > len(r.rest) {
		r.rest, r.hasFailed = nil, true
		return zeros[:]
	}

	taken := r.rest[:n:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *reader) byte() byte     { return r.take(1)[0] }
func (r *reader) uint16() uint16 { return binary.BigEndian.Uint16(r.take(2)) }
func (r *reader) uint32() uint32 { return binary.BigEndian.Uint32(r.take(4)) }
func (r *reader) uint64() uint64 { return binary.BigEndian.Uint64(r.take(8)) }

func (r *reader) string() string {
	text := r.take(bytes.IndexByte(r.rest, 0))
	r.take(1)
	return string(text)
}

func (r *reader) relation() *Relation {
	relation := &Relation{OID: r.uint32(), Schema: r.string(), Name: r.string(), Identity: r.byte()}
	relation.Schema = cmp.Or(relation.Schema, "pg_catalog")

	for count := r.uint16(); count > 0 && !r.hasFailed; count-- {
		column := Column{IsInIdentity: r.byte()&1 != 0, Name: r.string(), Type: r.uint32(), Modifier: int32(r.uint32())}
		relation.Columns = append(relation.Columns, column)
	}
	return relation
}

func (r *reader) tuple(values Tuple) Tuple {
	for count := r.uint16(); count > 0 && !r.hasFailed; count-- {
		switch r.byte() {
		case 't':
			values = append(values, Value{Text: r.take(int(r.uint32()))})
		case 'n':
			values = append(values, Value{})
		case 'u':
			values = append(values, Value{IsUnchanged: true})
		default:
			r.hasFailed = true
		}
	}
	return values
}
