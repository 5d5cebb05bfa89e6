package verify

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"runtime"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// maxReaders bounds the memory of the ranges that are compared at once.
const maxReaders = 32

// scanOptions say how a table is read.
type scanOptions struct {
	readers        int                // 0: as many as a load has on one worker
	rowsPerSecond  int                // of all readers of the source together; 0: there is no limit
	done           tablestream.Values // the keys that may be left out
	isOnlyForSmall bool               // the scan fails for a table with more than maxSmallRows

	// onRows may be nil. While a table is read as one range, it gets the number of the source's rows so far after each piece's
	// worth of them. It must not use the table's sessions.
	onRows func(rows int64) error
}

// readerCount returns a number that leaves each reader at least one row a second.
func (o scanOptions) readerCount() int {
	usual := min(max(runtime.NumCPU(), 2), 4)
	return min(cmp.Or(o.readers, usual), cmp.Or(o.rowsPerSecond, maxReaders), maxReaders)
}

// scannedRange has the digests of both sides in a range.
type scannedRange struct {
	keys           tablescan.Range
	source, target *digests
	exceptions     []tablescan.Exception
}

// rows returns those of the side that has more.
func (r *scannedRange) rows() int64 { return max(r.source.rows, r.target.rows) }

// rangeScan reads the digests of a table. It takes the first of three ways that the table and both plugins allow:
//
//  1. Each reader scans both sides of one range after the other.
//  2. The table is one range. All readers scan pieces of the source, while one scans the whole target.
//  3. The table is one range, and has one reader.
type rangeScan struct {
	scanOptions
	table *Table

	readers []*Table // with sessions of their own, unless there is only the table itself
	cutter  *cutter  // nil in the third way

	piecesPerRange int64 // 0 unless it takes the first way
}

// planScan decides how a table is read, and opens the sessions for that. The caller closes the scan.
func (t *Table) planScan(ctx context.Context, o scanOptions) (*rangeScan, error) {
	s := &rangeScan{scanOptions: o, table: t, readers: []*Table{t}}
	if o.isOnlyForSmall || !t.sourceKnowsRanges || !tablescan.CanHaveRanges(t.Definition) {
		return s, nil
	}

	readers := o.readerCount()
	pieceRows := tablescan.ChunkRows(o.rowsPerSecond / readers)
	c, lowest, err := newCutter(ctx, t, pieceRows)
	if c == nil {
		return s, err
	}
	s.cutter = c

	if t.targetKnowsRanges {
		rows, err := t.Target.RangeRows(ctx)
		if err != nil {
			return nil, inTarget(err)
		}
		if rows > 0 {
			s.piecesPerRange = (rows-1)/int64(pieceRows) + 1
		}
	}

	switch {
	case s.piecesPerRange == 0:
		c.divide(lowest, 1)
	case o.done.IsEmpty():
		c.divide(lowest, c.expectedRows/s.rangeRows())
	default:
		c.resume(o.done)
	}
	s.openReaders(ctx, readers)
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

// openReaders leaves the table's own sessions free for the ranges that are done. If a server limits its connections, the scan goes
// on with those that it has got. Any other error shows when they are used.
func (s *rangeScan) openReaders(ctx context.Context, count int) {
	var opened []*Table
	if s.piecesPerRange == 0 { // nothing is done before all is read
		opened = s.readers
	}

	for count > 1 && len(opened) < count {
		reader, err := s.table.openSibling(ctx)
		if err != nil {
			break
		}
		if s.piecesPerRange > 0 && reader.addTarget(ctx) != nil {
			reader.Close()
			break
		}
		opened = append(opened, reader)
	}
	if len(opened) > 0 {
		s.readers = opened
	}
}

// openSibling returns another session with the source, which makes the same texts. The caller closes it.
func (t *Table) openSibling(ctx context.Context) (*Table, error) {
	other := &Table{pipeline: t.pipeline, key: t.key}
	err := other.openSource(ctx)
	if err == nil && !isSameDefinition(t.Definition, other.Definition) {
		err = tablescan.ErrChanged
	}
	if err == nil {
		err = inSource(other.Source.Limit(ctx, t.limits))
	}
	if err != nil {
		other.Close()
		return nil, err
	}
	return other, nil
}

func isSameDefinition(a, b *tablestream.Definition) bool {
	first, firstErr := json.Marshal(a)
	second, secondErr := json.Marshal(b)
	return firstErr == nil && secondErr == nil && bytes.Equal(first, second)
}

// addTarget adds a session with the target to a sibling.
func (t *Table) addTarget(ctx context.Context) (err error) {
	if t.Target.Scanner, err = t.pipeline.OpenTarget(ctx, t.key.Target); err == nil {
		_, err = t.Target.OpenTarget(ctx, t.key.Topic, t.Definition)
	}
	return err
}

func (s *rangeScan) close() {
	for _, reader := range s.readers {
		if reader != s.table {
			reader.Close()
		}
	}
}

// run calls each for one range at a time, whose digests are valid during the call. each may use the table's sessions.
func (s *rangeScan) run(ctx context.Context, each func(*scannedRange) error) error {
	return s.runWhile(ctx, func() bool { return true }, each)
}

// hasRangesLeft reports whether runWhile has stopped before the end of the table.
func (s *rangeScan) hasRangesLeft() bool { return s.piecesPerRange > 0 && !s.cutter.hasEnded() }

// runWhile is like run, but each reader stops after a range unless goesOn reports true.
func (s *rangeScan) runWhile(ctx context.Context, goesOn func() bool, each func(*scannedRange) error) error {
	if s.piecesPerRange == 0 {
		pieces := once([]tablescan.Range{tablescan.AllRows()})
		if s.cutter != nil {
			pieces = func(ctx context.Context, source tablescan.Client) ([]tablescan.Range, error) {
				return s.cutter.next(ctx, source, 1)
			}
		}
		return s.scanRange(ctx, rangeWork{tablescan.AllRows(), pieces, s.readers}, each)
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

	reading, ctx := errgroup.WithContext(ctx)
	for _, reader := range s.readers {
		reading.Go(func() error {
			for {
				pieces, err := s.cutter.next(ctx, reader.Source, s.piecesPerRange)
				if len(pieces) == 0 {
					return err
				}

				keys := tablescan.Range{pieces[0][0], pieces[len(pieces)-1][1]}
				if err := s.scanRange(ctx, rangeWork{keys, once(pieces), []*Table{reader}}, inTurn); err != nil || !goesOn() {
					return err
				}
			}
		})
	}
	return reading.Wait()
}

// rangeWork is a range with its readers. All of them read the source, and the first also reads the target.
type rangeWork struct {
	keys    tablescan.Range
	pieces  piecesFunc
	readers []*Table
}

// piecesFunc returns the pieces that a reader scans next, or none at the end of its range.
type piecesFunc func(context.Context, tablescan.Client) ([]tablescan.Range, error)

// once returns the function that gives some pieces to a single reader.
func once(pieces []tablescan.Range) piecesFunc {
	return func(context.Context, tablescan.Client) (next []tablescan.Range, _ error) {
		next, pieces = pieces, nil
		return next, nil
	}
}

// scanRange reads both sides of a range at the same time, and passes their digests on.
func (s *rangeScan) scanRange(ctx context.Context, w rangeWork, each func(*scannedRange) error) error {
	r := &scannedRange{keys: w.keys}
	r.source, r.target = newDigests()
	defer r.source.close()
	defer r.target.close()

	var mu sync.Mutex // for the source's digests and exceptions
	addToSource, addToTarget := r.source.add, r.target.add
	scans, ctx := errgroup.WithContext(ctx)
	if s.isOnlyForSmall {
		addToSource, addToTarget = failIfLarge(r.source.add), failIfLarge(r.target.add)
		scans.SetLimit(1) // a lake may need much memory before the first row of a large table
	} else if s.onRows != nil && s.piecesPerRange == 0 {
		addToSource = s.countingRows(r.source)
	}

	for _, reader := range w.readers {
		scans.Go(func() error {
			exceptions, err := s.scanSource(ctx, reader.Source, w.pieces, func(key []byte, hash uint64) error {
				mu.Lock()
				defer mu.Unlock()
				return addToSource(key, hash)
			})

			mu.Lock()
			defer mu.Unlock()
			r.exceptions = addExceptions(r.exceptions, exceptions)
			return err
		})
	}
	scans.Go(func() error {
		if err := ctx.Err(); err != nil {
			return err
		}
		_, err := w.readers[0].Target.DigestsIn(ctx, w.keys, 0, addToTarget)
		return inTarget(err)
	})

	if err := scans.Wait(); err != nil {
		return err
	}
	return each(r)
}

// countingRows returns a function that adds digests, and calls onRows when that is due.
func (s *rangeScan) countingRows(d *digests) func([]byte, uint64) error {
	step := int64(tablescan.ChunkRows(s.rowsPerSecond))
	due := step
	return func(key []byte, hash uint64) error {
		if err := d.add(key, hash); err != nil || d.rows < due {
			return err
		}
		due += step
		return s.onRows(d.rows)
	}
}

// scanSource reads pieces until there are none left, at one reader's share of the rate.
func (s *rangeScan) scanSource(
	ctx context.Context, source tablescan.Client, next piecesFunc, add func([]byte, uint64) error,
) (all []tablescan.Exception, _ error) {
	for {
		pieces, err := next(ctx, source)
		if len(pieces) == 0 {
			return all, err
		}

		for _, piece := range pieces {
			exceptions, err := source.DigestsIn(ctx, piece, s.rowsPerSecond/len(s.readers), add)
			if err != nil {
				return nil, inSource(err)
			}
			all = addExceptions(all, exceptions)
		}
	}
}

// addExceptions adds those of further rows.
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
