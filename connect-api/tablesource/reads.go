package tablesource

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// rangeRows is the most rows that a range is meant to have.
const rangeRows = 50_000

// scan is the [sourcedb.Scan] of a table. It has two different sessions if its methods run at the same time.
type scan struct {
	definition       *definition
	splitter, reader *session
}

func (s scan) NextBound(within sourcedb.Chunk, rows int) (sourcedb.Bound, error) {
	splitter, canSplit := s.splitter.source.(Splitter)
	if !canSplit || s.splitter.isFrozenInLog || len(s.definition.Key) == 0 {
		return nil, nil
	}

	key, err := splitter.NextKey(s.splitter.ctx, s.definition.Table, Key(within.After), rows)
	if err != nil || len(key) == 0 {
		return nil, err
	}
	if slices.Equal(key, Key(within.After)) || !utf8.ValidString(strings.Join(key, ",")) {
		return nil, errors.New("the source's next key is the same as the last one, or is not UTF-8")
	}
	return sourcedb.Bound(key), nil
}

func (s scan) Read(ctx context.Context, c sourcedb.Chunk, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
	return s.encodeAll(ctx, emit, func(each func(Row) error) error {
		return s.reader.source.Read(ctx, s.definition.Table, Range{After: Key(c.After), Last: Key(c.Last)}, each)
	})
}

// encodeAll calls emit with the rows of a read.
func (s scan) encodeAll(ctx context.Context, emit func(*sourcedb.Table, *sourcedb.Row) error, read func(each func(Row) error) error) error {
	var encoded sourcedb.Row
	var rowErr error
	d := s.definition
	err := read(func(row Row) error {
		if rowErr = cmp.Or(rowErr, ctx.Err(), d.encode(&encoded, row, nil)); rowErr == nil {
			rowErr = emit(d.encoding, &encoded)
		}
		return rowErr
	})
	return cmp.Or(rowErr, err, ctx.Err()) // a range that lacks rows must fail, whatever the source returns
}

// beginAfter begins a snapshot that has all transactions up to a place.
func (s *session) beginAfter(streamed sourcedb.Place) (sourcedb.Place, error) {
	at, err := s.log.BeginSnapshot(s.ctx)
	switch {
	case err != nil:
	case at.Log != streamed.Log:
		err = sourcedb.ErrOtherLog
	case !at.place().Covers(streamed):
		err = &sourcedb.WaitError{Reason: "a snapshot of the source lacks changes that its log already has", Pause: time.Second}
	}
	return at.place(), err
}

// rangeSession is the [sourcedb.RangeSession].
type rangeSession struct {
	*session
	streamed sourcedb.Place // where the task was when it described the tables that are open
}

func (s *system) openRanges(ctx context.Context, _ *cdc.Status) (sourcedb.RangeSession, error) {
	session, err := s.connect(ctx)
	return &rangeSession{session: session}, err
}

func (s *rangeSession) Open(_ context.Context, t sourcedb.RangeTable) (sourcedb.RangeScan, error) {
	d, err := s.describeAs(t.ID, t.Note)
	if err != nil {
		return sourcedb.RangeScan{}, err
	}
	s.streamed = t.Place
	return sourcedb.RangeScan{Scan: scan{d, s.session, s.session}, Order: d.shape, Rows: rangeRows}, nil
}

func (s *rangeSession) Begin(ctx context.Context, one sourcedb.RangeScan) (sourcedb.Place, error) {
	return s.BeginExact(ctx, []sourcedb.RangeScan{one})
}

func (s *rangeSession) BeginExact(_ context.Context, scans []sourcedb.RangeScan) (sourcedb.Place, error) {
	place, err := s.beginAfter(s.streamed)
	for i := 0; i < len(scans) && err == nil; i++ {
		d := scans[i].Scan.(scan).definition
		_, err = s.describeAs(idOf(d.Name), d.note)
	}
	return place, err
}

func (s *rangeSession) End() error                          { return s.log.EndSnapshot(s.ctx) }
func (s *rangeSession) Classify(err error) sourcedb.Failure { return classify(err) }
func (s *rangeSession) Close()                              { s.close() }

// PrepareRead implements [sourcedb.TableReader]. The function reads the whole table, and the engine picks the rows that it needs.
func (t *task) PrepareRead(r sourcedb.TableRead) (sourcedb.ReadFunc, error) {
	known, _ := t.replicator.Known(r.Table, 0)
	streamed := t.Place()

	return func(ctx context.Context, emit func(*sourcedb.Table, *sourcedb.Row) error) error {
		session, err := t.system.connect(ctx)
		if err != nil {
			return err
		}
		defer session.close()

		if _, err := session.beginAfter(streamed); err != nil {
			return err
		}
		d, err := session.describeAs(r.Table, known.Note)
		if err != nil {
			return err
		}
		return scan{definition: d, reader: session}.Read(ctx, sourcedb.Chunk{}, emit)
	}, nil
}
