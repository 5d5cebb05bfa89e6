package load

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// Writer writes ranges into one target. It may run in any process. An error that is no [Failure] counts as TargetFailed. After any
// error, the copier calls Discard.
type Writer interface {
	// Open begins a commit, which has one range or several.
	Open(ctx context.Context, d Destination) error

	// Add writes rows of a range. All rows of one range come before those of the next. Their memory is valid
	// during the call.
	Add(ctx context.Context, number int64, rows Rows) error

	// EndRange follows the last rows of each range, also of one that has none. It reports whether the commit should wait for more
	// ranges, as it should while a file in a lake is small.
	EndRange(ctx context.Context, end RangeEnd) (wantsMore bool, err error)

	// Commit makes the ranges since Open durable.
	Commit(ctx context.Context) (streamformat.Receipt, error)

	// Discard ends a commit. It does nothing if none is open.
	Discard()
}

// Destination names the table that ranges are written to.
type Destination struct {
	Topic      string           `json:"topic"`
	Name       tablestream.Name `json:"name"`
	Generation int64            `json:"generation"`
	Round      int              `json:"round,omitempty"`
	Task       int64            `json:"task,omitempty"` // that of the load's streamformat.StepResume; 0 if it has none
}

// RangeEnd is the end of a range.
type RangeEnd struct {
	Number     int64 `json:"number"`
	IsRepeated bool  `json:"repeated,omitempty"` // the target may have had the range before, with another number of rows
}

// writeResult is a writer's response to any message.
type writeResult struct {
	WantsMore bool                 `json:"wants_more,omitempty"`
	Receipt   streamformat.Receipt `json:"receipt,omitzero"`
	Failure   *Failure             `json:"failure,omitempty"`
	Offer     Offer                `json:"offer,omitzero"` // after opOpen

	LacksRing bool `json:"lacks_ring,omitempty"` // the copier has to send the message that opShared has referred to
}

// WriterSession serves the messages for a writer.
type WriterSession struct {
	Writer Writer
	ring   ring
}

// Close releases the shared memory. No call of Scan may be running.
func (s *WriterSession) Close() { s.ring.close() }

// Scan does the work of [connectapi.Scanner.Scan] for a message of this package.
func (s *WriterSession) Scan(ctx context.Context, request []byte) ([]byte, error) {
	m, err := decode(request)
	if err != nil {
		return nil, err
	}

	if m.op != opShared {
		return serveWriter(ctx, s.Writer, m)
	}

	var p sharedPiece
	if err := json.Unmarshal(m.body, &p); err != nil || !s.ring.open(p.Ring) {
		return json.Marshal(writeResult{LacksRing: true})
	}
	failure, err := s.addShared(ctx, append([]sharedPiece{p}, p.More...))
	if err != nil {
		return nil, err
	}
	return json.Marshal(writeResult{Failure: failure})
}

// addShared writes pieces in the ring until one fails.
func (s *WriterSession) addShared(ctx context.Context, pieces []sharedPiece) (*Failure, error) {
	for _, p := range pieces {
		data, err := s.ring.message(p)
		if err != nil {
			return nil, err
		}
		m, err := decode(data)
		if err != nil {
			return nil, err
		}
		if failure, err := addRows(ctx, s.Writer, m); failure != nil || err != nil {
			return failure, err
		}
	}
	return nil, nil
}

// addRows writes a message with rows. It returns an error if the message is malformed.
func addRows(ctx context.Context, w Writer, m message) (*Failure, error) {
	var p piece
	if !m.hasRows() || json.Unmarshal(m.body, &p) != nil {
		return nil, fmt.Errorf("the message %.40q of a load has no rows", m.op)
	}
	rows, err := rowsIn(m)
	if err != nil {
		return nil, err
	}
	return failureOf(w.Add(ctx, p.Range, rows), TargetFailed), nil
}

func serveWriter(ctx context.Context, w Writer, m message) ([]byte, error) {
	result := func(wantsMore bool, err error) (writeResult, error) {
		return writeResult{WantsMore: wantsMore, Failure: failureOf(err, TargetFailed)}, nil
	}

	switch m.op {
	case opOpen:
		return handle(m, func(d Destination) (writeResult, error) {
			err := w.Open(ctx, d)
			if offerer, hasFormats := w.(Offerer); hasFormats && err == nil {
				return writeResult{Offer: offerer.Offer()}, nil
			}
			return result(false, err)
		})
	case opRows, opRowsWithOriginals, opColumns, opNative:
		failure, err := addRows(ctx, w, m)
		if err != nil {
			return nil, err
		}
		return json.Marshal(writeResult{Failure: failure})
	case opEndRange:
		return handle(m, func(end RangeEnd) (writeResult, error) { return result(w.EndRange(ctx, end)) })
	case opCommit:
		return handle(m, func(struct{}) (writeResult, error) {
			receipt, err := w.Commit(ctx)
			return writeResult{Receipt: receipt, Failure: failureOf(err, TargetFailed)}, nil
		})
	case opWriteGroup:
		return handle(m, func(ranges []WholeRange) ([]GroupResult, error) { return writeGroup(ctx, w, ranges) })
	case opDiscard:
		w.Discard()
		return []byte("{}"), nil
	}
	return nil, fmt.Errorf("a writer has no operation %.40q", m.op)
}
