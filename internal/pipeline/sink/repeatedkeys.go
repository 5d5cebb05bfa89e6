package sink

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// The source does not enforce a key that only a rule names. An insert with the key of another row would replace that row in the
// target, and its delete would then remove both. So before the inserts of such a table are written, their keys are looked up. If
// one is taken, the table asks for a load. That load pauses the table while the source has both rows, and otherwise restores
// the right one.
//
// The changes of a load or a comparison are not checked, since the table may already have their rows.

var errRepeatedKey = fmt.Errorf("%w: the source has inserted a row with the key of another, and only a rule names that key",
	replica.ErrNeedsLoad)

// maxNotedKeys bounds the memory for a transaction of the target. The inserts after so many keys are not checked.
const maxNotedKeys = 1 << 20

// keyCheck has the keys of the changes that the target has not committed.
type keyCheck struct {
	definition *tablestream.Definition
	encoder    *tablescan.Encoder

	hasRow     map[tablescan.Tuple]bool // after those changes
	inserted   map[tablescan.Tuple]bool // the keys that the target must not have, and that were not looked up yet
	isRepeated bool
}

// noteKeys notes the keys of a record's changes, before those are buffered.
func (w *tableWriter) noteKeys(r *streamformat.Record) (err error) {
	s, c := &w.table.state, &w.keys
	isSettled := s.IsCurrent() && !s.HasLoad() && !s.IsComparing
	if !r.MayRepeatKeys || !isSettled || s.Mode == replica.History || w.target.Scanner == nil {
		return nil
	}

	if c.hasRow == nil || w.buffer == nil && !w.transactions.hasWritten(w.table) {
		c.hasRow, c.inserted = map[tablescan.Tuple]bool{}, map[tablescan.Tuple]bool{}
	}
	if c.definition != r.Definition {
		if c.encoder, err = tablescan.NewEncoder(r.Definition, nil); err != nil {
			return err
		}
		c.definition = r.Definition
	}

	for change, err := range r.All() {
		if err != nil {
			break // the builder reports it
		}
		if change.Position.Compare(s.Position) > 0 && len(c.hasRow) < maxNotedKeys {
			c.note(change, change.Position.Compare(s.CheckedKeys) <= 0)
		}
	}
	return nil
}

func (c *keyCheck) note(change *streamformat.Change, wasChecked bool) {
	read := c.encoder.Row
	if change.Op == streamformat.Delete {
		read = c.encoder.Key
	}
	row, err := read(change.Row)
	if err != nil {
		return // the builder reports it
	}

	key := tablescan.Tuple(row.AppendKey(nil, c.definition.Key))
	if hasRow, isKnown := c.hasRow[key]; change.Op == streamformat.Insert && !wasChecked {
		c.isRepeated = c.isRepeated || hasRow
		if !isKnown {
			c.inserted[key] = true
		}
	}
	c.hasRow[key] = change.Op != streamformat.Delete
}

// forgetInserts is called when the inserts so far need no check any more.
func (c *keyCheck) forgetInserts() {
	clear(c.inserted)
	c.isRepeated = false
}

// checkKeys returns errRepeatedKey if an insert in the buffer has the key of another row.
func (w *tableWriter) checkKeys(ctx context.Context) error {
	c := &w.keys
	if len(c.inserted) == 0 && !c.isRepeated {
		return nil
	}

	for keys := range slices.Chunk(slices.Collect(maps.Keys(c.inserted)), reads.MaxValues) {
		isTaken, err := w.hasRowWith(ctx, keys)
		if err != nil {
			return fmt.Errorf("looking up the keys of new rows: %w", err)
		}
		c.isRepeated = c.isRepeated || isTaken
	}

	isRepeated := c.isRepeated
	c.forgetInserts()
	if isRepeated {
		return errRepeatedKey
	}
	if w.traits.HasAtomicWrites {
		return nil
	}

	// If the write is interrupted, its inserts come again and meet their own rows. So the state first says that they are checked.
	checked := w.table.stored
	checked.CheckedKeys, w.table.state.CheckedKeys = w.table.state.Position, w.table.state.Position
	return w.table.write(ctx, checked, nil)
}

// hasRowWith reports whether the table has a row that is not deleted for one of some keys. It reads only the columns for that.
func (w *tableWriter) hasRowWith(ctx context.Context, keys []tablescan.Tuple) (isFound bool, _ error) {
	enc, d := w.table.encoder, w.keys.definition
	scanned, columns := &tablestream.Definition{Name: d.Name}, []replica.Column(nil)
	for i, column := range d.Key {
		scanned.Columns, scanned.Key = append(scanned.Columns, d.Columns[column]), append(scanned.Key, i)
		columns = append(columns, enc.Columns[enc.Shape.SourceKey[i]])
	}
	if deleted := enc.ColumnWith(replica.RoleDeleted); deleted != nil {
		columns = append(columns, *deleted)
	}

	filter, err := tablescan.NewFilter(scanned, &tablescan.Match{Values: keys})
	if err != nil {
		return false, err
	}
	lookup := filter
	if !enc.HasSourceKey() { // the target has converted keys
		lookup = nil
	}

	var key tablescan.Row
	err = w.target.Scanner.Scan(ctx, enc.Table, columns, lookup, func(stored *tablescan.Row) error {
		isDeleted := len(columns) > len(d.Key) && string(stored.Text(len(d.Key))) == "true"
		restoreKey(&key, enc, stored)
		isFound = isFound || !isDeleted && filter.Accepts(&key)
		return nil
	})
	return isFound, err
}

// restoreKey sets a row to the source's texts for the key at the start of a stored row.
func restoreKey(key *tablescan.Row, enc *rowbuffer.Encoder, stored *tablescan.Row) {
	key.Reset()
	for i, column := range enc.Shape.SourceKey {
		if cast := enc.Casts[column]; cast != nil {
			key.Add(cast.Restore(key.Buffer(), stored.Text(i)))
		} else {
			key.Add(append(key.Buffer(), stored.Text(i)...))
		}
	}
}
