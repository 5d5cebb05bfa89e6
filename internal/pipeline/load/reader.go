package load

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// PieceBytes is the size at which a reader passes rows on.
const PieceBytes = 512 << 10

// Reader reads ranges of a source's tables. It may run in any process, since a request has all that it needs.
type Reader interface {
	// Read calls out.Start once, and then out.Add for each row. An error that is no [Failure] counts as SourceFailed.
	Read(ctx context.Context, r *ReadRequest, out *Output) (Report, error)
}

// ReadRequest asks for the rows of a range.
type ReadRequest struct {
	// Spec describes the table to the reader. It is left out if the reader has got the spec with the same ID before.
	SpecID int64           `json:"plan_id"`
	Spec   json.RawMessage `json:"plan,omitempty"`

	Range Range `json:"range"`

	// IsOpenEnded says that the reader has to find the range's last key, about MaxRows after its first. MaxRows is 0 if the reader's
	// own estimate is good enough. Hint is that of the range before.
	IsOpenEnded bool `json:"open_ended,omitempty"`
	MaxRows     int  `json:"max_rows,omitempty"`
	Hint        int  `json:"hint,omitempty"`
	IsWide      bool `json:"wide,omitempty"` // MaxRows may exceed the reader's estimate

	// Stretch is a factor for the reader's own estimate, and 0 counts as 1. MaxRows already has that factor.
	Stretch int `json:"stretch,omitempty"`

	RowsPerSecond int `json:"rows_per_second,omitempty"` // for a range that is too long to be throttled between ranges

	Large LargeRanges `json:"large,omitzero"` // zero: the reader must not choose a large range

	// MayShare allows the failure Divisible. Snapshot then names the snapshot in which the ranges have to be read.
	MayShare bool     `json:"may_share,omitempty"`
	Snapshot Snapshot `json:"snapshot,omitzero"`

	// The copier adds these.
	Ring  RingAddress `json:"ring,omitzero"`
	Offer Offer       `json:"offer,omitzero"`
}

// Start describes a read that holds its table, and is about to send rows.
type Start struct {
	Last  []string `json:"last,omitempty"`
	Order string   `json:"order,omitempty"`
	Rows  int      `json:"rows,omitempty"` // that the range was meant to have
	Hint  int      `json:"hint,omitempty"`

	IsLarge bool `json:"large,omitempty"`

	// Place is at or after all transactions that the read sees. For a table without a key, it sees exactly those before it.
	Place sourcedb.Place `json:"place"`
}

// Report describes a read that has ended.
type Report struct {
	Rows    int64   `json:"rows,omitempty"` // before the rule's filter
	Bytes   int64   `json:"bytes,omitempty"`
	Seconds float64 `json:"seconds,omitempty"`

	// Format is that which the reader has chosen; empty: InRows. Obstacle says why it has not taken the offer.
	Format   Format `json:"format,omitempty"`
	Obstacle string `json:"obstacle,omitempty"`

	// Notes is what the reader has for the source's task, such as the conditions about values that it has replaced.
	Notes json.RawMessage `json:"notes,omitempty"`
}

// readResult is the response to opRead.
type readResult struct {
	Report  Report   `json:"report"`
	Failure *Failure `json:"failure,omitempty"`
}

// piece is the body of opRows. A copier passes the reader's message on to the writers as it is.
type piece struct {
	Range int64 `json:"range"`
	Read  int64 `json:"read"` // how many rows of the range were read before this piece
}

// Output collects the rows of a range into messages.
type Output struct {
	// Rows has the present message. A reader appends each encoded or native row to it, and then calls Add.
	Rows []byte

	// Hashes has the entries of a polled table that are not sent yet.
	Hashes Hashes

	op      op // of the messages with rows
	send    func([]byte) error
	session *ReaderSession
	slot    uint32 // of the ring, in which the present message has begun; 0: none
	room    int    // the capacity of that slot
	header  int    // the length of the message without rows
	number  int64
	rows    int64
	earlier int64 // the rows before the present message
	bytes   int64
	waited  time.Duration

	unsent  [][]byte // references to pieces in the ring
	isPaced bool     // the read has a rate limit, so its pieces are far apart
}

// Waited returns how long Add has waited for the copier. That time does not count toward [Report.Seconds].
func (o *Output) Waited() time.Duration { return o.waited }

// Start tells the copier that the read has begun.
func (o *Output) Start(s Start) error { return o.send(encode(nil, opStart, s)) }

func (o *Output) beginPiece() {
	began := time.Now()
	if o.slot, o.Rows = o.session.ring.awaitSlot(); o.slot == 0 {
		o.Rows = o.session.buffer[:0]
	}
	o.waited += time.Since(began)

	o.room = cap(o.Rows)
	o.Rows = encode(o.Rows, o.op, piece{Range: o.number, Read: o.rows})
	o.header, o.earlier = len(o.Rows), o.rows
}

// HasOriginals reports whether each row has to be followed by its originals.
func (o *Output) HasOriginals() bool { return o.op == opRowsWithOriginals }

// BeginOriginals is called before the first row that has originals. The pieces so far keep the form of ordinary rows.
func (o *Output) BeginOriginals() error { return o.switchTo(opRowsWithOriginals) }

// BeginNative is called before the first row if all are in the native format of the request's offer.
func (o *Output) BeginNative() error { return o.switchTo(opNative) }

// AddColumns sends so many rows as column vectors, whose message it gets from appendMessage. It waits while the copier has no room.
func (o *Output) AddColumns(rows int, appendMessage func(dst []byte) []byte) error {
	ofRows := o.op
	if err := o.switchTo(opColumns); err != nil {
		return err
	}

	o.Rows, o.rows = appendMessage(o.Rows), o.rows+int64(rows)
	return o.switchTo(ofRows)
}

// switchTo sends the present message, and begins one with an operation.
func (o *Output) switchTo(next op) error {
	err := o.flush()
	if o.op = next; err == nil {
		o.beginPiece()
	}
	return err
}

// Add is called for each row that was read, also if a filter has left it out. It waits while the copier has no room.
func (o *Output) Add() error {
	if o.rows++; len(o.Rows) < PieceBytes {
		return nil
	}
	return o.switchTo(o.op)
}

func (o *Output) flush() error {
	if len(o.Rows) <= o.header {
		return nil
	}
	if err := o.sendHashes(); err != nil {
		return err
	}

	o.bytes += int64(len(o.Rows) - o.header)
	if o.op == opNative {
		o.Rows = binary.LittleEndian.AppendUint32(o.Rows, uint32(o.rows-o.earlier))
	}

	message, ring := o.Rows, &o.session.ring
	isInSlot := o.slot != 0 && cap(o.Rows) == o.room // append moves a message that outgrows its slot
	if isInSlot {
		ring.fill(o.slot)
		message = encode(nil, opShared, sharedPiece{Ring: ring.address, Slot: o.slot, Bytes: len(o.Rows)})
	} else if cap(o.Rows) <= 4*PieceBytes {
		o.session.buffer = o.Rows
	}
	o.Rows, o.slot, o.unsent = nil, 0, append(o.unsent, message)

	if isInSlot && !o.isPaced && len(o.unsent) < piecesAtOnce {
		return nil
	}
	return o.sendPieces()
}

// sendPieces sends the messages that flush has held back.
func (o *Output) sendPieces() error {
	began := time.Now()
	defer func() { o.waited, o.unsent = o.waited+time.Since(began), nil }()

	for _, message := range o.unsent {
		if err := o.send(message); err != nil {
			return err
		}
	}
	return nil
}

// ReaderSession serves the messages for a reader.
type ReaderSession struct {
	Reader Reader
	ring   ring
	buffer []byte // for the messages that are not in the ring
}

// Close releases the shared memory. No call of Scan may be running.
func (s *ReaderSession) Close() { s.ring.close() }

// Scan does the work of [connectapi.Scanner.Scan] for a message of this package.
func (s *ReaderSession) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	m, err := decode(request)
	if err != nil {
		return nil, err
	}
	if m.op == opReadAhead {
		return handle(m, func(requests []ReadRequest) ([]bool, error) { return readAhead(ctx, s.Reader, requests) })
	}
	if m.op != opRead {
		return nil, fmt.Errorf("a reader has no operation %.40q", m.op)
	}

	return handle(m, func(r ReadRequest) (readResult, error) {
		s.ring.open(r.Ring)
		out := &Output{op: opRows, send: send, session: s, number: r.Range.Number, isPaced: r.RowsPerSecond > 0}
		out.beginPiece() // before the reader takes a lock, or begins to measure its time
		out.waited = 0

		report, err := s.Reader.Read(ctx, &r, out)
		if err == nil {
			err = out.flush()
		}
		err = cmp.Or(err, out.sendPieces()) // also after a failure, since only the copier frees their slots

		report.Rows, report.Bytes = out.rows, out.bytes
		return readResult{Report: report, Failure: failureOf(err, SourceFailed)}, nil
	})
}
