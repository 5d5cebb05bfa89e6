package verify

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
)

// scanOptions say how a table is read.
type scanOptions struct {
	done           tablestream.Values // the keys that may be left out
	isOnlyForSmall bool               // the scan fails for a table with more than MaxSmallRows

	// onRows reports the progress of a table that is read as one range, and may be nil. It is called from time to time with the
	// number of rows that were read in the source. It must not use the table's sessions.
	onRows func(rows int64) error
}

// scannedRange has the digests of both sides in a range.
type scannedRange struct {
	keys           tablescan.Range
	source, target *digests
	exceptions     []tablescan.Exception

	suspects       []suspect // sorted by key; see suspects.go
	hasAllSuspects bool
}

func newScannedRange(keys tablescan.Range) *scannedRange {
	r := &scannedRange{keys: keys}
	r.source, r.target = newDigests()
	return r
}

func (r *scannedRange) close() {
	r.source.close()
	r.target.close()
}

// rows returns the number of rows of the side that has more.
func (r *scannedRange) rows() int64 { return max(r.source.rows, r.target.rows) }

// rangeScan reads the digests of a table. It takes the first of three ways that the table and both plugins allow:
//
//  1. Each reader scans both sides of one range after the other.
//  2. The table is one range. All readers scan pieces of the source, while one scans the whole target.
//  3. The table is one range, and has one reader.
type rangeScan struct {
	scanOptions
	table *Table

	readers     []*Table     // they have sessions of their own; without any, the table reads
	readerCount atomic.Int32 // of those that read now
	cutter      *cutter      // nil in the third way

	piecesPerRange int64 // 0 unless it takes the first way
}

// planScan decides how a table is read. The caller closes the scan.
func (t *Table) planScan(ctx context.Context, o scanOptions) (*rangeScan, error) {
	s := &rangeScan{scanOptions: o, table: t}
	if o.isOnlyForSmall || !tablescan.CanHaveRanges(t.Definition) {
		return s, nil
	}

	pieceRows := reads.ChunkRows(t.limiter.rowsPerSecond / t.limiter.readers)
	c, lowest, err := newCutter(ctx, t, pieceRows)
	if c == nil {
		return s, err
	}
	s.cutter = c

	rows, err := t.Target.RangeRows(ctx)
	if err != nil {
		return nil, inTarget(err)
	}
	if rows > 0 {
		s.piecesPerRange = (rows-1)/int64(pieceRows) + 1
	}

	switch {
	case s.piecesPerRange == 0:
		c.divide(lowest, 1)
	case o.done.IsEmpty():
		c.divide(lowest, c.expectedRows/s.rangeRows())
	default:
		c.resume(o.done)
	}
	return s, nil
}

// rangeRows returns how many rows a range has at most, unless many rows have the same first key column. It returns 0 if the table
// is one range.
func (s *rangeScan) rangeRows() int64 {
	if s.piecesPerRange == 0 {
		return 0
	}
	return s.piecesPerRange * int64(s.cutter.pieceRows)
}

// run calls each for one range at a time, whose digests are valid during the call. each may use the table's sessions.
func (s *rangeScan) run(ctx context.Context, each func(*scannedRange) error) error {
	return s.runWhile(ctx, func() bool { return true }, each)
}

// hasRangesLeft reports whether runWhile has stopped before the end of the table.
func (s *rangeScan) hasRangesLeft() bool { return s.piecesPerRange > 0 && !s.cutter.hasEnded() }

// runWhile is like run, but each reader stops after a range unless goesOn reports true.
func (s *rangeScan) runWhile(ctx context.Context, goesOn func() bool, each func(*scannedRange) error) error {
	s.openReaders(ctx)
	if s.piecesPerRange == 0 {
		return s.scanWhole(ctx, each)
	}

	var turn sync.Mutex
	var failure error // of each, after which the table's sessions may be unusable
	inTurn := func(r *scannedRange) error {
		turn.Lock()
		defer turn.Unlock()
		if failure == nil {
			failure = each(r)
		}
		return failure
	}

	return s.withReaders(ctx, func(ctx context.Context, reader *Table) error {
		for {
			if hasRead, err := s.scanNextRange(ctx, reader, inTurn); !hasRead || err != nil || !goesOn() {
				return err
			}
		}
	})
}

// scanNextRange reads both sides of a range, and passes their digests on. It reports false if no range is left.
func (s *rangeScan) scanNextRange(ctx context.Context, reader *Table, each func(*scannedRange) error) (hasRead bool, _ error) {
	pieces, err := s.cutter.next(ctx, reader.Source, s.piecesPerRange)
	if len(pieces) == 0 {
		return false, s.giveBackIfRefused(err)
	}

	r := newScannedRange(tablescan.Range{pieces[0][0], pieces[len(pieces)-1][1]})
	defer r.close()
	err = s.scanSides(ctx, r, reader, func(ctx context.Context) error {
		for _, piece := range pieces {
			exceptions, err := s.scanPiece(ctx, reader, piece, r.source.add)
			if err != nil {
				return err
			}
			r.exceptions = addExceptions(r.exceptions, exceptions)
		}
		return nil
	})
	if err != nil {
		return false, s.giveBackIfRefused(err, r.keys)
	}
	return true, each(r)
}

// scanWhole reads a table that is one range, and passes its digests on.
func (s *rangeScan) scanWhole(ctx context.Context, each func(*scannedRange) error) error {
	r := newScannedRange(tablescan.AllRows())
	defer r.close()

	add := r.source.add
	if s.isOnlyForSmall {
		add = failIfLarge(add)
	} else if s.onRows != nil {
		add = s.countingRows(r.source)
	}

	err := s.scanSides(ctx, r, s.table, func(ctx context.Context) (err error) {
		if s.cutter == nil {
			r.exceptions, err = s.scanPiece(ctx, s.table, r.keys, add)
		} else {
			r.exceptions, err = s.scanAllPieces(ctx, add)
		}
		return err
	})
	if err != nil {
		return err
	}
	return each(r)
}

// scanAllPieces reads the source with all readers. It calls add for one row at a time.
func (s *rangeScan) scanAllPieces(ctx context.Context, add func([]byte, uint64) error) (all []tablescan.Exception, _ error) {
	var mu sync.Mutex // for add and all
	err := s.withReaders(ctx, func(ctx context.Context, reader *Table) error {
		for {
			pieces, err := s.cutter.next(ctx, reader.Source, 1)
			if len(pieces) == 0 {
				return s.giveBackIfRefused(err)
			}

			hasAdded := false
			exceptions, err := s.scanPiece(ctx, reader, pieces[0], func(key []byte, hash uint64) error {
				mu.Lock()
				defer mu.Unlock()
				hasAdded = true
				return add(key, hash)
			})
			if err != nil && hasAdded { // another reader would add those rows again
				return err
			} else if err != nil {
				return s.giveBackIfRefused(err, pieces[0])
			}

			mu.Lock()
			all = addExceptions(all, exceptions)
			mu.Unlock()
		}
	})
	return all, err
}

// giveBackIfRefused returns a refusedError if a reader has had no connection, and then leaves its keys to the other readers.
func (s *rangeScan) giveBackIfRefused(err error, keys ...tablescan.Range) error {
	if err == nil || connectapi.KindOf(err) != connectapi.NotConnected {
		return err
	}
	s.cutter.giveBack(keys...)
	return refusedError{err}
}

// scanSides calls scanSource, and meanwhile adds the digests of a reader's target to a range.
func (s *rangeScan) scanSides(ctx context.Context, r *scannedRange, reader *Table, scanSource func(context.Context) error) error {
	addToTarget := r.target.add
	scans, ctx := errgroup.WithContext(ctx)
	if s.isOnlyForSmall {
		addToTarget = failIfLarge(addToTarget)
		scans.SetLimit(1) // a lake may need much memory before the first row of a large table
	}

	scans.Go(func() error { return scanSource(ctx) })
	scans.Go(func() error {
		if err := ctx.Err(); err != nil {
			return err
		}
		_, err := reader.Target.DigestsIn(ctx, r.keys, 0, addToTarget)
		return inTarget(err)
	})
	return scans.Wait()
}

// scanPiece reads some keys in a reader's source.
func (s *rangeScan) scanPiece(
	ctx context.Context, reader *Table, piece tablescan.Range, add func([]byte, uint64) error,
) (exceptions []tablescan.Exception, _ error) {
	err := s.limited(ctx, func(rowsPerSecond int) (err error) {
		exceptions, err = reader.Source.DigestsIn(ctx, piece, rowsPerSecond, add)
		return err
	})
	return exceptions, inSource(err)
}

// countingRows returns a function that adds digests, and calls onRows when that is due.
func (s *rangeScan) countingRows(d *digests) func([]byte, uint64) error {
	step := int64(reads.ChunkRows(s.table.limiter.rowsPerSecond))
	due := step
	return func(key []byte, hash uint64) error {
		if err := d.add(key, hash); err != nil || d.rows < due {
			return err
		}
		due += step
		return s.onRows(d.rows)
	}
}

// addExceptions returns the exceptions of some rows together with those of further rows.
func addExceptions(all, more []tablescan.Exception) []tablescan.Exception {
	earlier := len(all)
	for _, e := range more {
		isSame := func(other tablescan.Exception) bool { return other.Kind == e.Kind && other.Column == e.Column }
		if i := slices.IndexFunc(all[:earlier], isSame); i >= 0 {
			all[i].Count += e.Count
		} else {
			all = append(all, e)
		}
	}
	return all
}
