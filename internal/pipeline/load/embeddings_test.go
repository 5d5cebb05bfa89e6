package load

import (
	"bytes"
	"context"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// fillRange passes some pieces through a copier, and returns the report of their range. fill gets the rows of each call of [Fill].
func fillRange(t *testing.T, pieces [][]byte, fill func(rows []byte)) Report {
	t.Helper()
	worker := &Worker{}
	worker.Fill = func(_ context.Context, _ *tablestream.Definition, rows Rows, _ func([]byte) error) ([]connectapi.Condition, error) {
		fill(rows.Data)
		return nil, nil
	}
	l, j := newCopier(worker, 0), &job{ctx: t.Context(), pieces: make(chan heldPiece, len(pieces))}
	j.WithVectors = &tablestream.Definition{
		Name:    tablestream.Name{Table: "products"},
		Columns: []tablestream.Column{{ID: "1", Name: "title", Schema: tablestream.Schema{Schema: connectapi.StringSchema}}},
	}

	go func() {
		defer close(j.pieces)
		for _, rows := range pieces {
			data := append(encode(nil, opRows, piece{}), rows...)
			if l.room.Acquire(j.ctx, weightOf(data)) == nil {
				j.pieces <- heldPiece{data: data}
			}
		}
	}()
	if failure := newCopierWriter(l).writeWithVectors(j); failure != nil {
		t.Fatal(failure)
	}
	return j.report
}

func TestAModelGetsTheRowsOfManyPiecesAtOnce(t *testing.T) {
	var pieces, calls [][]byte
	for i := range 30 { // more than a copier holds
		pieces = append(pieces, bytes.Repeat([]byte{byte(i)}, PieceBytes))
	}

	fillRange(t, pieces, func(rows []byte) { calls = append(calls, bytes.Clone(rows)) })

	if !bytes.Equal(bytes.Join(calls, nil), bytes.Join(pieces, nil)) {
		t.Error("the calls have other rows than the pieces")
	}
	if len(calls) != 4 || len(calls[0]) != fillBytes {
		t.Errorf("there were %d calls, and the first one had %d bytes", len(calls), len(calls[0]))
	}
}

func TestRangesGrowAlthoughEachRequestToAModelTakesLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		report := fillRange(t, [][]byte{[]byte("rows")}, func([]byte) { time.Sleep(2 * time.Second) })

		var l load
		l.adapt(Start{Rows: firstVectorRows}, report)

		if l.rangeRows <= firstVectorRows {
			t.Errorf("the next range has %d rows", l.rangeRows)
		}
	})
}

//tier:race Its goroutines share state.
