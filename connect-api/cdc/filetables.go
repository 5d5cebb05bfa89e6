package cdc

import (
	"context"
	"time"
)

// This file has what a source needs that defines and checks its tables by reading them, as that of files does.

// KeyFunc appends the key that a row has in its replicated table. isSent is false if the rule's filter leaves the row out.
type KeyFunc func(dst []byte, row *Row) (key []byte, isSent bool, err error)

// KeyOf returns the columns of a table's key after the rules, and a function that encodes it. Both are nil if the table has no
// key, or is not replicated.
func (r *Replicator) KeyOf(id TableID) (columns []string, encode KeyFunc) {
	r.settle()
	t := r.find(id, 0)
	if t == nil || t.stream == nil || t.projection == nil {
		return nil, nil
	}

	plan := r.rules.PlanAlone(&t.Table) // its projection counts failures apart from that of the stream
	if plan.Definition == nil || len(plan.Definition.Key) == 0 {
		return nil, nil
	}
	for _, i := range plan.Definition.Key {
		columns = append(columns, plan.Definition.Columns[i].Name)
	}

	p := plan.Projections[0]
	return columns, func(dst []byte, row *Row) ([]byte, bool, error) {
		if !p.Matches(row.forRules()) {
			return dst, false, nil
		}
		key, err := p.AppendKey(dst, row.forRules())
		return key, true, err
	}
}

// Resync is like [Replicator.Doubt] for a table that is defined, but the status shows the given reason.
func (r *Replicator) Resync(id TableID, reason string) {
	r.Doubt(id, 0)
	r.settle()

	if t := r.find(id, 0); t != nil && t.stream != nil && t.stream.load.isQueued {
		r.cancelLoad(t.stream)
		r.queueLoad(t.stream, Load{Reason: reason}, NewTableSignal)
	}
}

// AddRows sends rows as the inserts of one transaction at the task's place, and counts them. The task must move to a later place
// afterwards, also after an error.
func (r *Replicator) AddRows(ctx context.Context, read ReadFunc) (rows uint64, err error) {
	defer r.endTransaction()
	place, now, out := r.driver.db.(Placer).Place(), time.Now(), r.driver.out

	err = read(ctx, func(t *Table, row *Row) error {
		r.At(place, rows, now)
		out.AddChange(&Change{Table: t, Operation: Create, After: row})
		rows++
		return out.FlushIfFull(ctx)
	})
	return rows, err
}
