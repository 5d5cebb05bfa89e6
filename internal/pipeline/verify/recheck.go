package verify

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	recheckRounds = 6
	recheckPause  = 50 * time.Millisecond // after the first round; it grows with each
)

// found is what one side has for a key.
type found struct {
	rows int64
	row  tablescan.Tuple // one of them, with long texts abbreviated
}

// difference is a key for which the sides do not have the same.
type difference struct {
	key            tablescan.Tuple
	source, target found
	isUndecided    bool // the source has changed it in each round
}

// batchSize returns how many keys are rechecked at a time, which bounds the memory of their rows.
func (t *Table) batchSize() int {
	const maxValues = 200_000
	return min(max(maxValues/len(t.Definition.Columns), 1), reads.MaxValues)
}

// recheck calls each with those of some keys that differ, or that never stop changing.
// doubt may be nil. It gets the rows of the first round, and reports whether they are to be read again.
func (t *Table) recheck(ctx context.Context, keys []tablescan.Tuple, doubt doubtFunc, each func(difference)) error {
	for round := 1; len(keys) > 0; round, doubt = round+1, nil {
		differences, err := t.compareKeys(ctx, keys, doubt)
		if err != nil {
			return err
		}

		keys = nil
		for _, d := range differences {
			if d.isUndecided && round < recheckRounds {
				keys = append(keys, d.key)
			} else {
				each(d)
			}
		}
		if len(keys) > 0 && !wait.Sleep(ctx, time.Duration(round)*recheckPause) {
			return context.Cause(ctx)
		}
	}
	return nil
}

type doubtFunc func(source, target map[tablescan.Tuple]found) (bool, error)

// recheckSuspects is like recheck, but does not believe that a row which a scan has found is gone unless the source has changed
// it. A database may compare a key in a way that misses it, and a repair would then delete a row that is right. sinceScan has
// watched since before the scans.
func (t *Table) recheckSuspects(ctx context.Context, suspects []suspect, sinceScan reads.Client, each func(difference)) error {
	return t.recheck(ctx, keysOf(suspects), func(source, target map[tablescan.Tuple]found) (bool, error) {
		var gone []tablescan.Tuple
		for _, s := range suspects {
			if s.sourceRows > 0 && source[s.key].rows == 0 || s.targetRows > 0 && target[s.key].rows == 0 {
				gone = append(gone, s.key)
			}
		}

		changed, err := sinceScan.Changed(ctx, gone)
		if err != nil || len(changed) == len(gone) || t.Source.AvoidsLookups {
			return false, inSource(err)
		}
		t.Source.AvoidsLookups, t.Target.AvoidsLookups = true, true
		return true, nil
	}, each)
}

// compareKeys does one round of a recheck.
func (t *Table) compareKeys(ctx context.Context, keys []tablescan.Tuple, doubt doubtFunc) (differences []difference, err error) {
	if err := t.Source.Watch(ctx); err != nil {
		return nil, inSource(err)
	}
	source, err := t.readSourceKeys(ctx, keys)
	if err != nil {
		return nil, inSource(err)
	}
	if err := t.AwaitBarrier(ctx); err != nil {
		return nil, err
	}
	target, err := t.readKeys(ctx, t.Target, keys, 0)
	if err != nil {
		return nil, inTarget(err)
	}
	if doubt != nil {
		if isDoubted, err := doubt(source, target); err != nil {
			return nil, err
		} else if isDoubted {
			return t.compareKeys(ctx, keys, nil)
		}
	}

	keys = slices.DeleteFunc(slices.Clone(keys), func(key tablescan.Tuple) bool { return source[key] == target[key] })
	changed, err := t.Source.Changed(ctx, keys)
	for _, key := range keys {
		differences = append(differences, difference{key, source[key], target[key], changed[key]})
	}
	return differences, inSource(err)
}

// readSourceKeys is like readKeys for the source. If that has to read all its rows, it obeys the limits of the table's scan.
func (t *Table) readSourceKeys(ctx context.Context, keys []tablescan.Tuple) (rows map[tablescan.Tuple]found, _ error) {
	if !t.Source.AvoidsLookups || t.limiter == nil {
		return t.readKeys(ctx, t.Source, keys, 0)
	}

	err := t.limiter.read(ctx, 1, func(rowsPerSecond int) (err error) {
		rows, err = t.readKeys(ctx, t.Source, keys, rowsPerSecond)
		return err
	})
	return rows, err
}

// readKeys returns what one side has for some keys.
func (t *Table) readKeys(
	ctx context.Context, side reads.Client, keys []tablescan.Tuple, rowsPerSecond int,
) (map[tablescan.Tuple]found, error) {
	query := reads.Query{Where: &tablescan.Match{Values: keys}, Abbreviates: true, RowsPerSecond: rowsPerSecond}
	for _, c := range t.Definition.Columns {
		query.Columns = append(query.Columns, c.Name)
	}

	rows := make(map[tablescan.Tuple]found, len(keys))
	for _, key := range keys {
		rows[key] = found{}
	}
	return rows, side.Rows(ctx, query, func(key, row tablescan.Tuple) error {
		if earlier, isAskedFor := rows[key]; isAskedFor {
			rows[key] = found{earlier.rows + 1, row}
		}
		return nil
	})
}
