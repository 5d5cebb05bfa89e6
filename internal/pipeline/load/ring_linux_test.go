package load

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// fixedReader sends rows of given sizes, each filled with its number.
type fixedReader []int

func (r fixedReader) Read(_ context.Context, _ *ReadRequest, out *Output) (Report, error) {
	for i, size := range r {
		out.Rows = append(out.Rows, bytes.Repeat([]byte{byte(i)}, size)...)
		if err := out.Add(); err != nil {
			return Report{}, err
		}
	}
	return Report{}, nil
}

func (r fixedReader) allRows() (rows []byte) {
	for i, size := range r {
		rows = append(rows, bytes.Repeat([]byte{byte(i)}, size)...)
	}
	return rows
}

type collectingWriter struct {
	Writer
	rows []byte
}

func (w *collectingWriter) Add(_ context.Context, _ int64, rows Rows) error {
	w.rows = append(w.rows, rows.Data...)
	return nil
}

// readThrough returns the messages of a read with a ring, of which nobody frees a slot.
func readThrough(t *testing.T, r *ring, rows Reader) (messages [][]byte, ops []op) {
	t.Helper()
	session := ReaderSession{Reader: rows}
	defer session.Close()

	_, err := session.Scan(t.Context(), encode(nil, opRead, ReadRequest{Ring: r.address}), func(data []byte) error {
		m, err := decode(data)
		messages, ops = append(messages, bytes.Clone(data)), append(ops, m.op)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return messages, ops
}

func TestRowsThatFindNoSlotPassThroughTheSocket(t *testing.T) {
	r := newRing()
	defer r.retire()
	rows := fixedReader{2 * slotBytes}
	for range ringSlots {
		rows = append(rows, PieceBytes)
	}
	rows = append(rows, 10)

	messages, ops := readThrough(t, r, rows)
	w := &collectingWriter{}
	session := WriterSession{Writer: w}
	defer session.Close()
	for _, message := range messages {
		if _, err := session.Scan(t.Context(), message); err != nil {
			t.Fatal(err)
		}
	}

	if last := len(ops) - 1; last != ringSlots+1 || ops[0] != opRows || ops[1] != opShared || ops[last] != opRows {
		t.Errorf("the messages are %v", ops)
	}
	if !bytes.Equal(w.rows, rows.allRows()) {
		t.Errorf("the writer has got other rows, with %d bytes", len(w.rows))
	}
}

// writerScanner is the session with a writer in this process.
type writerScanner struct {
	connectapi.Scanner
	session  WriterSession
	requests int
}

func (s *writerScanner) Scan(ctx context.Context, request []byte, _ func([]byte) error) ([]byte, error) {
	s.requests++
	return s.session.Scan(ctx, request)
}

func TestAWriterGetsSeveralPiecesInARequest(t *testing.T) {
	c := &copier{ring: newRing()}
	defer c.ring.retire()
	rows := fixedReader{PieceBytes, PieceBytes, PieceBytes, 2 * slotBytes, PieceBytes, 10}
	messages, _ := readThrough(t, c.ring, rows)
	var pieces []heldPiece
	for _, message := range messages {
		p := heldPiece{data: message}
		if m, _ := decode(message); m.op == opShared {
			p, _, _ = c.resolve(m)
		}
		pieces = append(pieces, p)
	}
	w := &collectingWriter{}
	writer := &writerScanner{session: WriterSession{Writer: w}}
	defer writer.session.Close()

	result, err := (&session{scanner: writer}).sendPieces(t.Context(), pieces)

	if err != nil || result.Failure != nil || !bytes.Equal(w.rows, rows.allRows()) {
		t.Errorf("the writer has got %d bytes: %v, %v", len(w.rows), result.Failure, err)
	}
	if writer.requests != 3 { // the piece that fits into no slot divides the others
		t.Errorf("it took %d requests, want 3", writer.requests)
	}
}

// failingReader fails after its rows.
type failingReader struct{ fixedReader }

func (r failingReader) Read(ctx context.Context, request *ReadRequest, out *Output) (Report, error) {
	report, err := r.fixedReader.Read(ctx, request, out)
	return report, cmp.Or(err, errors.New("the table is gone"))
}

func TestAReadThatFailsHandsOverEachSlotThatItHasFilled(t *testing.T) {
	r := newRing()
	defer r.retire()

	_, ops := readThrough(t, r, failingReader{fixedReader{PieceBytes, PieceBytes}})

	if !slices.Equal(ops, []op{opShared, opShared}) {
		t.Errorf("the messages are %v", ops)
	}
}

func TestAWriterDoesNotTakeALaterRingForTheOneThatWasMeant(t *testing.T) {
	r, later := newRing(), newRing()
	defer later.retire()
	readThrough(t, later, fixedReader{10})
	r.retire()
	reference := sharedPiece{Ring: RingAddress{Path: later.address.Path, ID: r.address.ID}, Slot: 1, Bytes: 10}
	w := &collectingWriter{}
	session := WriterSession{Writer: w}

	response, err := session.Scan(t.Context(), encode(nil, opShared, reference))

	var result writeResult
	if err != nil || json.Unmarshal(response, &result) != nil || !result.LacksRing || w.rows != nil {
		t.Errorf("the response is %s, %v, and the writer has got %v", response, err, w.rows)
	}
}
