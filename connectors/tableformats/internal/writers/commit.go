package writers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/buffers"
	"github.com/penstockio/penstock/connectors/tableformats/internal/journal"
	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
	"github.com/penstockio/penstock/connectors/tableformats/internal/progress"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// commit commits the buffer. After an error it can be called again.
func (w *Writer) commit(ctx context.Context) error {
	defer w.set.Meter.IfSlow(time.Second, func() string { return "the commit to table " + w.Name })()

	// The table would leave a failed record out if it came again, so it must be in the dead letter queue first. A record
	// that ends the task is behind all that is committed here.
	if w.Settings.SkipsFailures {
		if err := w.set.Host.AwaitFailures(); err != nil {
			return err
		}
	}

	w.set.receipts.Check(ctx, w.Name) // before the commit hides a gap
	t, err := w.load(ctx)
	if err != nil {
		w.set.Meter.Add(w.Name, errorsMetric, 1)
		return err
	}

	c := &commit{Writer: w, tx: t.Begin()}
	defer c.tx.End()
	if err := c.tx.Commit(ctx, func(t *tables.Table) (*tables.Change, error) { return c.plan(ctx, t) }); err != nil {
		w.set.Meter.Add(w.Name, errorsMetric, 1)
		return err
	}

	if len(w.Buffer.Spans) > 0 { // otherwise the table had all records, and nothing was committed
		w.progress = c.next
		w.set.receipts.Save(w.Name, w.uuid, w.progress)
	}
	w.set.Conditions.Committed(w.Name, c.files)
	w.warnOfDoubts()
	w.dropBuffer()
	w.set.Housekeeper.NoticeCommit(t)
	w.set.Host.RequestCommit()
	return nil
}

// commit is the work on one commit, which may take several attempts.
type commit struct {
	*Writer
	tx   *tables.Transaction
	next *progress.Progress // of the table after the last attempt

	compared journal.Link // the head of the journal with which an earlier attempt has compared the buffer

	// files have the rows of the buffer. They serve all attempts, unless the buffer loses entries.
	files       []iceberg.DataFile
	fileEntries int
}

// plan returns the change that applies the buffer to a version of the table.
func (c *commit) plan(ctx context.Context, t *tables.Table) (*tables.Change, error) {
	if err := c.follow(t); err != nil || len(c.Buffer.Spans) == 0 {
		return nil, err
	}

	next, err := c.nextProgress(t)
	if err != nil {
		return nil, err
	}

	if err := c.Buffer.DropOvertaken(t, next.Journal, c.compared); err != nil {
		return nil, err
	}
	c.compared = next.Journal

	// Even a change without files is committed. Its offsets keep a task that has lost the partition from adding older rows.
	change := &tables.Change{SnapshotID: tables.NewSnapshotID()}
	if err := c.planDeletes(ctx, t, change); err != nil {
		return nil, err
	}

	if c.files == nil || c.fileEntries != len(c.Buffer.Entries) {
		if c.files, err = c.tx.WriteRows(ctx, t, c.Buffer.Spec, iceberg.EntryContentData, c.Buffer.Layout, c.Buffer.NewRows()); err != nil {
			return nil, err
		}
		c.fileEntries = len(c.Buffer.Entries)
	}
	change.Added = append(change.Added, c.files...)

	if next.Journal, err = c.Buffer.WriteJournal(t, next.Journal); err != nil {
		return nil, err
	}
	next.Snapshot, next.Sequence, c.next = change.SnapshotID, t.Metadata().LastSequenceNumber()+1, next
	change.Properties = map[string]string{progress.PropertyName("offsets", c.Settings.Connector, t.Branch): next.Encode()}
	return change, nil
}

// nextProgress returns the progress of the table after the commit, or an error if the buffer must not be committed.
func (c *commit) nextProgress(t *tables.Table) (*progress.Progress, error) {
	// The writer's own progress must not move before the commit is certain.
	next, err := progress.Read(t, c.Settings)
	if err != nil {
		return nil, err
	}
	if err := c.checkNameClash(next); err != nil {
		return nil, err
	}
	if err := c.Buffer.NoteTurningPoints(c.Name, next); err != nil {
		return nil, err
	}

	for tp, span := range c.Buffer.Spans {
		c.checkGap(tp, next.Of(tp), span)
		c.checkEmpty(t, tp)
		if c.Buffer.Key == nil {
			c.checkRepeated(tp, next.Of(tp), span)
		} else {
			c.checkRecreated(tp, next.Of(tp), span)
		}
		next.Set(tp, span.Position)
	}
	maps.Copy(next.StrayKeys, c.strayKeys)
	return next, nil
}

// planDeletes adds to a change what removes the rows that the buffer replaces or deletes.
func (c *commit) planDeletes(ctx context.Context, t *tables.Table, change *tables.Change) (err error) {
	switch {
	case t.Head() == nil:
	case c.Buffer.Truncation != nil:
		contents, err := t.Contents(ctx)
		if err != nil {
			return err
		}
		change.Removed = contents.All()
	case len(c.Buffer.ByKey) == 0:
	case c.Settings.DeleteMode == "equality":
		change.Added, err = c.writeEqualityDeletes(ctx, t)
	default:
		err = c.writePositionDeletes(ctx, t, change)
	}
	return err
}

// writeEqualityDeletes writes the keys of the buffer once for each partition spec that has rows. A file of deletes only applies
// to its own partition.
func (c *commit) writeEqualityDeletes(ctx context.Context, t *tables.Table) (files []iceberg.DataFile, err error) {
	specs := map[int]bool{c.Buffer.Spec: true}
	if len(t.Metadata().PartitionSpecs()) > 1 {
		contents, err := t.Contents(ctx)
		if err != nil {
			return nil, err
		}
		for _, file := range contents.Data {
			specs[int(file.SpecID())] = true
		}
	}

	var keys []rows.Row
	for key := range c.Buffer.ByKey {
		keys = append(keys, rows.Row(key))
	}

	for id := range specs {
		if spec := t.Metadata().PartitionSpecByID(id); spec != nil {
			if err := schemas.CheckEqualityDeletes(*spec, c.Buffer.Key.Layout.IDs()); err != nil {
				return nil, connectapi.ConfigErrorf("iceberg.tables.delete-mode", "table %s: %w", t.Name, err)
			}
		}

		written, err := c.tx.WriteRows(ctx, t, id, iceberg.EntryContentEqDeletes, c.Buffer.Key.Layout, keys)
		if err != nil {
			return nil, err
		}
		files = append(files, written...)
	}
	return files, nil
}

// partialRows has the entries that lack values, by where their older rows are.
type partialRows map[*tables.File]map[uint32]*buffers.Entry

func (c *commit) writePositionDeletes(ctx context.Context, t *tables.Table, change *tables.Change) error {
	byFile, partial := map[*tables.File][]uint32{}, partialRows{}
	err := c.findRows(ctx, t, func(key string, place keyindex.Place) {
		byFile[place.File] = append(byFile[place.File], place.Position)

		if e := &c.Buffer.Entries[c.Buffer.ByKey[key]]; e.LeftOut != nil && !e.FollowsDelete {
			if partial[place.File] == nil {
				partial[place.File] = map[uint32]*buffers.Entry{}
			}
			partial[place.File][place.Position] = e
		}
	})
	if err != nil {
		return err
	}
	if err := c.fillIn(ctx, t, partial); err != nil {
		return err
	}
	return c.tx.WriteDeletes(ctx, t, byFile, change)
}

// findRows calls found for each row of the table that has a key of the buffer.
func (c *commit) findRows(ctx context.Context, t *tables.Table, found func(string, keyindex.Place)) error {
	contents, err := t.Contents(ctx)
	if err != nil {
		return err
	}
	store, err := c.set.openIndexes()
	if err != nil {
		return err
	}

	indexed := keyindex.IcebergTable(t, contents, c.Buffer.Key.Layout)
	index, err := keyindex.Follow(ctx, store, indexed, func(left int64) { c.set.Conditions.Indexing(t.Name, left) })
	if err == nil {
		err = index.Find(slices.Collect(maps.Keys(c.Buffer.ByKey)), found)
	}

	if store.IsDamaged() {
		err = errors.Join(errors.New("it is damaged, and will be built again"), err, c.set.closeIndexes())
	}
	if err != nil {
		return fmt.Errorf("finding rows of table %s by the index in %s: %w", t.Name, c.Settings.IndexFolder, err)
	}
	return nil
}

// fillIn completes the entries that lack values, from their rows in the table.
func (c *commit) fillIn(ctx context.Context, t *tables.Table, partial partialRows) error {
	for file, entries := range partial {
		err := t.Read(ctx, file, c.Buffer.Layout, func(position uint32, older rows.Row) error {
			if e := entries[position]; e != nil && e.LeftOut != nil {
				e.FillIn(older, c.set.placeholders.In(older))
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
