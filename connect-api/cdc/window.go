package cdc

import (
	"context"
	"errors"
	"slices"

	"github.com/penstockio/penstock/connect-api/sourcedb"
)

// maxWindowBytes limits the chunk of an incremental snapshot. A larger one is read again with fewer rows.
const maxWindowBytes = 32 << 20

// Window holds a chunk of an incremental snapshot from the time it is read until the log has reached that time. The
// changes in between are applied to it. So its rows are never older than the events that were sent before them.
type Window struct {
	// Job is the job in the state. It is valid during ReadChunk, which should call its UseOrder.
	Job *sourcedb.Job

	// IsFirst says that the job has begun or may have changed. What the source has prepared for earlier chunks is void.
	IsFirst bool

	driver *Driver
	fence  Fence
	table  sourcedb.TableID
	last   sourcedb.Bound // nil in the last chunk

	rows  []heldRow
	index map[string]int // into rows, by identity
	size  int            // about how many bytes the rows take
}

type heldRow struct {
	table *sourcedb.Table
	row   *sourcedb.Row // nil if it is gone
}

// Fill reads the next chunk of the job. highest is the table's highest key when the job began, so that it ends although
// rows are added. It may be nil.
func (w *Window) Fill(ctx context.Context, scan sourcedb.Scan, highest sourcedb.Bound) (err error) {
	d, n := w.driver, &w.driver.incremental
	if n.progress.started.IsZero() {
		if n.progress, err = d.estimateProgress(d.state.IncrementalJobs); err != nil {
			return err
		}
	}

	w.table = w.Job.Table
	for ; ; n.chunkRows /= 2 {
		chunk := sourcedb.Chunk{After: w.Job.After, Last: highest}
		if w.last, err = scan.NextBound(chunk, n.chunkRows); err != nil {
			return err
		}
		if w.last != nil {
			chunk.Last = w.last
		}

		if fits, err := w.read(ctx, scan, chunk); fits || err != nil {
			return err
		}
		if n.chunkRows == 1 {
			return errors.New("too many rows have the same surrogate-key")
		}
	}
}

// read replaces the rows by those of a chunk, and reports whether there was room for all.
func (w *Window) read(ctx context.Context, scan sourcedb.Scan, chunk sourcedb.Chunk) (fits bool, err error) {
	const rowOverhead, columnOverhead = 128, 8
	w.rows, w.index, w.size, fits = nil, map[string]int{}, 0, true

	err = scan.Read(ctx, chunk, func(t *sourcedb.Table, row *sourcedb.Row) error {
		if fits = w.size <= maxWindowBytes; fits { // an error might cost the source its connection
			w.index[eventsOf(t).identity(row)] = len(w.rows)
			w.rows = append(w.rows, heldRow{t, row.Clone()})
			w.size += len(row.Data) + columnOverhead*len(row.Ends) + rowOverhead
		}
		return nil
	})
	return fits, err
}

// identity returns what tells a row from all others: its primary key, or else all its values.
func (t *eventTable) identity(row *sourcedb.Row) string {
	if len(t.primaryKey) == 0 {
		return string(row.Data)
	}
	return string(appendColumns(nil, row, t.primaryKey))
}

// apply applies a change from the log. Changes of other tables and rows are ignored.
func (w *Window) apply(c *sourcedb.Change) {
	if c.Table.ID != w.table || !w.fence.MayLack() {
		return
	}
	if c.Operation == sourcedb.Truncate {
		clear(w.rows)
	}

	from, to := w.find(c.Table, c.Before), w.find(c.Table, c.After)
	if to >= 0 {
		w.rows[to] = heldRow{c.Table, w.rows[to].complete(c.Table, c.After)}
	}
	if from >= 0 && from != to {
		w.rows[from] = heldRow{}
	}
}

// find returns the index of the row with the same identity, or -1. The row may be nil.
func (w *Window) find(t *sourcedb.Table, row *sourcedb.Row) int {
	if row != nil {
		if i, ok := w.index[eventsOf(t).identity(row)]; ok {
			return i
		}
	}
	return -1
}

// complete returns a copy of a newer row that has the held values in place of its placeholders. The snapshot may be the
// only source of those.
func (h heldRow) complete(t *sourcedb.Table, newer *sourcedb.Row) *sourcedb.Row {
	if h.row == nil || len(newer.Unavailable) == 0 {
		return newer.Clone()
	}

	complete := &sourcedb.Row{}
	for column := range newer.Ends {
		value := newer.Value(column)
		if slices.Contains(newer.Unavailable, column) {
			isSame := func(held sourcedb.Column) bool { return areEncodedAlike(t.Described[column], held) }
			if own := slices.IndexFunc(h.table.Described, isSame); own >= 0 {
				value = h.row.Value(own)
			} else {
				complete.Unavailable = append(complete.Unavailable, column)
			}
		}
		complete.Data = append(complete.Data, value...)
		complete.Ends = append(complete.Ends, len(complete.Data))
	}
	return complete
}

// areEncodedAlike reports whether two definitions of a table have a column with the same name and encoding.
func areEncodedAlike(c, other sourcedb.Column) bool {
	a, b := c.Schema, other.Schema
	isSameType := c.TypeName == other.TypeName && a.Type() == b.Type() && a.Name() == b.Name()
	return c.Name == other.Name && isSameType && a.Optional() == b.Optional()
}
