package verify

import (
	"context"
	"errors"
	"math"
	"math/bits"
	"sync"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
)

// The numbers between the lowest and the highest key are divided into lanes of equal width, and the lanes take turns at giving
// their next range. So the first ranges are a sample of the whole table, and those that are done form only a few spans. The source
// counts the rows of each range, so a range has a bounded size however the keys are spread.

const (
	laneBits = 4
	maxLanes = 1 << laneBits

	// shortcutsPerCount is how many pieces of a lane with dense keys are cut without counting their rows.
	shortcutsPerCount = 15
)

// cutter divides the keys of a table into pieces, which the source reads with one query each. Once it has its lanes, it is safe
// for concurrent use.
type cutter struct {
	pieceRows    int
	hasUniqueKey bool // no two rows have the same place

	highest      int64 // when the cutter was made
	expectedRows int64 // in the whole table, if all its keys are as dense as the first

	mu    sync.Mutex
	lanes []lane // in the order of their turns
}

// lane has keys that are yet to be cut.
type lane struct {
	keys      tablescan.Range
	shortcuts int // how many more pieces are not counted
}

// newCutter returns a cutter without lanes. It returns nil if the table has less than one piece, or can't be read in ranges.
func newCutter(ctx context.Context, t *Table, pieceRows int) (_ *cutter, lowest int64, _ error) {
	firstEnd, isLarge, err := t.Source.NthKey(ctx, tablescan.AllRows(), pieceRows)
	if errors.Is(err, tablescan.ErrUnsupported) {
		return nil, 0, nil
	} else if err != nil || !isLarge {
		return nil, 0, inSource(err)
	}

	lowest, hasLowest, err := t.Source.NthKey(ctx, tablescan.AllRows(), 1)
	if err != nil || !hasLowest {
		return nil, 0, inSource(err)
	}
	highest, hasHighest, err := t.Source.HighestKey(ctx)
	if err != nil || !hasHighest || highest <= lowest {
		return nil, 0, inSource(err)
	}

	const maxRows = 1 << 50
	pieces := widthOf(lowest, highest) / widthOf(lowest, max(firstEnd, lowest))
	return &cutter{
		pieceRows:    pieceRows,
		hasUniqueKey: len(t.Definition.Key) == 1,
		highest:      highest,
		expectedRows: int64(min(pieces*float64(pieceRows), maxRows)),
	}, lowest, nil
}

func widthOf(first, last int64) float64 { return float64(uint64(last-first)) + 1 }

// divide makes lanes for all keys, in a scattered order. The first and the last lane are open-ended.
func (c *cutter) divide(lowest, count int64) {
	count = min(max(count, 1), maxLanes)
	width := uint64(c.highest-lowest) / uint64(count)
	if width == 0 {
		count = 1
	}

	for turn := range uint8(maxLanes) {
		i := int64(bits.Reverse8(turn) >> (8 - laneBits))
		keys := tablescan.AllRows()
		if i > 0 {
			keys[0] = lowest + int64(uint64(i)*width)
		}
		if i < count-1 {
			keys[1] = lowest + int64(uint64(i+1)*width) - 1
		}
		if i < count {
			c.lanes = append(c.lanes, lane{keys: keys})
		}
	}
}

// resume makes lanes for the keys that are not done.
func (c *cutter) resume(done tablestream.Values) {
	for _, span := range done.Complement().Spans {
		c.lanes = append(c.lanes, lane{keys: tablescan.Range(span)})
	}
}

// giveBack lets keys be cut again that a reader could not read.
func (c *cutter) giveBack(ranges ...tablescan.Range) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, keys := range ranges {
		c.lanes = append(c.lanes, lane{keys: keys})
	}
}

func (c *cutter) hasEnded() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.lanes) == 0
}

// next returns up to so many pieces that follow each other. It returns none when all keys are cut.
func (c *cutter) next(ctx context.Context, source reads.Client, count int64) (pieces []tablescan.Range, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.lanes) == 0 {
		return nil, nil
	}

	l := c.lanes[0]
	for range count {
		end, err := c.findEnd(ctx, source, &l)
		if err != nil {
			return nil, inSource(err)
		}

		pieces = append(pieces, tablescan.Range{l.keys[0], end})
		if end == l.keys[1] {
			c.lanes = c.lanes[1:]
			return pieces, nil
		}
		l.keys[0] = end + 1
	}
	c.lanes = append(c.lanes[1:], l)
	return pieces, nil
}

// findEnd returns the last key of a lane's next piece.
func (c *cutter) findEnd(ctx context.Context, source reads.Client, l *lane) (int64, error) {
	first, last, rows := l.keys[0], l.keys[1], int64(c.pieceRows)
	if c.hasUniqueKey && l.keys.IsNarrowerThan(rows) {
		return last, nil
	}
	if l.shortcuts > 0 && first < math.MaxInt64-rows && first+rows <= c.highest {
		l.shortcuts--
		return first + rows - 1, nil
	}

	end, exists, err := source.NthKey(ctx, l.keys, c.pieceRows)
	if !exists || end < first || end > last {
		return last, err
	}
	const maxKeysPerRow = 2
	if c.hasUniqueKey && (tablescan.Range{first, end}).IsNarrowerThan(maxKeysPerRow*rows) {
		l.shortcuts = shortcutsPerCount
	}
	return end, nil
}
