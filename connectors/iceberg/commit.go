package iceberg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/iceberg/internal/journal"
	"github.com/penstockio/penstock/connectors/iceberg/internal/keyindex"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// commit commits the buffer. After an error it can be called again.
func (w *writer) commit(ctx context.Context) error {
	defer w.task.Meter.IfSlow(time.Second, func() string { return "the commit to table " + w.name })()

	// The table would leave a failed record out if it came again, so it must be in the dead letter queue first. A record
	// that ends the task is behind all that is committed here.
	if w.task.settings.skipsFailures {
		if err := w.task.Host.AwaitFailures(); err != nil {
			return err
		}
	}

	w.task.receipts.check(ctx, w.name) // before the commit hides a gap
	t, err := w.load(ctx)
	if err != nil {
		w.task.Meter.Add(w.name, errorsMetric, 1)
		return err
	}

	c := &commit{writer: w, tx: t.Begin()}
	defer c.tx.End()
	if err := c.tx.Commit(ctx, func(t *tables.Table) (*tables.Change, error) { return c.plan(ctx, t) }); err != nil {
		w.task.Meter.Add(w.name, errorsMetric, 1)
		return err
	}

	if len(w.buffer.spans) > 0 { // otherwise the table had all records, and nothing was committed
		w.progress = c.next
		w.task.receipts.save(w.name, w.uuid, w.progress)
	}
	w.task.status.committed(w, c)
	w.dropBuffer()
	w.task.housekeeper.notice(w.name, w.branch)
	w.task.Host.RequestCommit()
	return nil
}

// commit is the work on one commit, which may take several attempts.
type commit struct {
	*writer
	tx   *tables.Transaction
	next *progress // of the table after the last attempt

	compared journal.Link // the head of the journal with which an earlier attempt has compared the buffer

	// files have the rows of the buffer. They serve all attempts, unless the buffer loses entries.
	files       []iceberg.DataFile
	fileEntries int
}

// plan returns the change that applies the buffer to a version of the table.
func (c *commit) plan(ctx context.Context, t *tables.Table) (*tables.Change, error) {
	if err := c.follow(t); err != nil || len(c.buffer.spans) == 0 {
		return nil, err
	}

	next, err := c.nextProgress(t)
	if err != nil {
		return nil, err
	}

	if err := c.dropOvertaken(t, next.Journal); err != nil {
		return nil, err
	}

	// Even a change without files is committed. Its offsets keep a task that has lost the partition from adding older rows.
	change := &tables.Change{SnapshotID: tables.NewSnapshotID()}
	if err := c.planDeletes(ctx, t, change); err != nil {
		return nil, err
	}

	if c.files == nil || c.fileEntries != len(c.buffer.entries) {
		if c.files, err = c.tx.WriteRows(t, c.buffer.spec, iceberg.EntryContentData, c.buffer.layout, c.newRows()); err != nil {
			return nil, err
		}
		c.fileEntries = len(c.buffer.entries)
	}
	change.Added = append(change.Added, c.files...)

	if next.Journal, err = c.writeJournal(t, next.Journal); err != nil {
		return nil, err
	}
	next.Snapshot, next.Sequence, c.next = change.SnapshotID, t.Metadata().LastSequenceNumber()+1, next
	change.Properties = map[string]string{propertyName("offsets", c.task.settings.connector, t.Branch): next.encode()}
	return change, nil
}

// nextProgress returns the progress of the table after the commit, or an error if the buffer must not be committed.
func (c *commit) nextProgress(t *tables.Table) (*progress, error) {
	// The writer's own progress must not move before the commit is certain.
	next, err := readProgress(t, c.task.settings)
	if err != nil {
		return nil, err
	}
	if err := c.checkNameClash(next); err != nil {
		return nil, err
	}
	if err := c.noteTurningPoints(next); err != nil {
		return nil, err
	}

	for tp, span := range c.buffer.spans {
		c.checkGap(tp, next.of(tp), span)
		c.checkEmpty(t, tp)
		if c.buffer.key == nil {
			c.task.status.checkRepeated(c.name, tp, next.of(tp), span)
		} else {
			c.task.status.checkRecreated(c.name, tp, next.of(tp), span)
		}
		next.set(tp, span.position)
	}
	maps.Copy(next.StrayKeys, c.strayKeys)
	return next, nil
}

func (c *commit) newRows() []rows.Row {
	all := make([]rows.Row, 0, len(c.buffer.entries))
	for _, e := range c.buffer.entries {
		if e.row != nil {
			all = append(all, e.row)
		}
	}
	return all
}

// planDeletes adds to a change what removes the rows that the buffer replaces or deletes.
func (c *commit) planDeletes(ctx context.Context, t *tables.Table, change *tables.Change) (err error) {
	switch {
	case t.Head() == nil:
	case c.buffer.truncation != nil:
		contents, err := c.task.contentsOf(ctx, t)
		if err != nil {
			return err
		}
		change.Removed = contents.All()
	case len(c.buffer.byKey) == 0:
	case c.task.settings.DeleteMode == "equality":
		change.Added, err = c.writeEqualityDeletes(ctx, t)
	default:
		change.Added, err = c.writePositionDeletes(ctx, t)
	}
	return err
}

// writeEqualityDeletes writes the keys of the buffer once for each partition spec that has rows. A file of deletes only applies
// to its own partition.
func (c *commit) writeEqualityDeletes(ctx context.Context, t *tables.Table) (files []iceberg.DataFile, err error) {
	specs := map[int]bool{c.buffer.spec: true}
	if len(t.Metadata().PartitionSpecs()) > 1 {
		contents, err := c.task.contentsOf(ctx, t)
		if err != nil {
			return nil, err
		}
		for _, file := range contents.Data {
			specs[int(file.SpecID())] = true
		}
	}

	var keys []rows.Row
	for key := range c.buffer.byKey {
		keys = append(keys, rows.Row(key))
	}

	for id := range specs {
		if spec := t.Metadata().PartitionSpecByID(id); spec != nil {
			if err := checkEqualityDeletes(*spec, c.buffer.key.Layout.IDs()); err != nil {
				return nil, connectapi.ConfigErrorf("iceberg.tables.delete-mode", "table %s: %w", t.Name, err)
			}
		}

		written, err := c.tx.WriteRows(t, id, iceberg.EntryContentEqDeletes, c.buffer.key.Layout, keys)
		if err != nil {
			return nil, err
		}
		files = append(files, written...)
	}
	return files, nil
}

// partialRows has the entries that lack values, by where their older rows are.
type partialRows map[*tables.File]map[uint32]*entry

func (c *commit) writePositionDeletes(ctx context.Context, t *tables.Table) ([]iceberg.DataFile, error) {
	byFile, partial := map[*tables.File][]uint32{}, partialRows{}
	err := c.findRows(ctx, t, func(key string, place keyindex.Place) {
		byFile[place.File] = append(byFile[place.File], place.Position)

		if e := &c.buffer.entries[c.buffer.byKey[key]]; e.leftOut != nil && !e.followsDelete {
			if partial[place.File] == nil {
				partial[place.File] = map[uint32]*entry{}
			}
			partial[place.File][place.Position] = e
		}
	})
	if err != nil {
		return nil, err
	}
	if err := c.fillIn(ctx, t, partial); err != nil {
		return nil, err
	}
	return c.tx.WriteDeletes(t, byFile)
}

// findRows calls found for each row of the table that has a key of the buffer.
func (c *commit) findRows(ctx context.Context, t *tables.Table, found func(string, keyindex.Place)) error {
	contents, err := c.task.contentsOf(ctx, t)
	if err != nil {
		return err
	}
	store, err := c.task.openIndexes()
	if err != nil {
		return err
	}

	index, err := store.Follow(ctx, t, contents, c.buffer.key.Layout, func(left int64) { c.task.status.indexing(t.Name, left) })
	if err == nil {
		err = index.Find(slices.Collect(maps.Keys(c.buffer.byKey)), found)
	}

	if store.IsDamaged() {
		err = errors.Join(errors.New("it is damaged, and will be built again"), err, c.task.closeIndexes())
	}
	if err != nil {
		return fmt.Errorf("finding rows of table %s by the index in %s: %w", t.Name, c.task.settings.IndexFolder, err)
	}
	return nil
}

// fillIn completes the entries that lack values, from their rows in the table.
func (c *commit) fillIn(ctx context.Context, t *tables.Table, partial partialRows) error {
	for file, entries := range partial {
		err := t.Read(ctx, file, c.buffer.layout, func(position uint32, older rows.Row) error {
			if e := entries[position]; e != nil && e.leftOut != nil {
				e.fillIn(older, c.task.placeholders.in(older))
				c.files = nil
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
