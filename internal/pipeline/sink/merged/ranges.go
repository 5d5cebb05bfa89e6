package merged

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// The writers of all servers store their ranges straight into the table that is written, each server under a generation
// of its own. They know its columns from the moment at which they were opened, so a change of those ends their loads (I5).

// describeLoads tells the real target, in a step between two states, what the loads of all parts mean for the table.
func describeLoads(step *replica.Step, before, after *state) {
	hasRanges := func(s *tablestate.State) bool { return s.Load != nil }
	isIdle := func(s *tablestate.State) bool { return !s.HasLoad() || s.LoadScope() != nil }
	copying := after.copying()

	step.AwaitsRanges = len(copying) > 0
	step.EndsRanges = len(before.serversThat(hasRanges)) > 0 && len(after.serversThat(hasRanges)) == 0
	step.IsLoading = step.AwaitsRanges && (after.IsStaging() || len(after.serversThat(isIdle)) == 0)

	// A target may leave the indexes of a large load to the first server that ends. That has to wait for the open ranges of
	// the others, and a table without a key is a single range.
	for _, server := range copying {
		if own := after.Parts[server].State; len(own.Current().SourceKey) > 0 {
			step.ExpectedRows += own.ExpectedRows
		}
	}
}

// overlaps reports whether the ranges of a mirror's part may meet rows of an earlier load that have their keys.
func (p *part) overlaps() bool {
	return p.HasOlderRows && p.State.Staged != nil && len(p.State.Staged.SourceKey) > 0
}

// OpenRanges returns a writer for the load of an inspected part.
func (g *Target) OpenRanges(ctx context.Context, l *replica.Load) (replica.RangeWriter, error) {
	t, server := g.tableOf(l.Table.Name)
	whole, err := t.current()
	if err != nil {
		return nil, err
	}
	if g.cfg.HasSyncedAt {
		return nil, &replica.BlockedError{Err: errors.New("the ranges of several servers would not appear in the order of " +
			"_synced_at. Remove replica.loads from the sources")}
	}

	w := &partWriter{table: t, state: t.stored.Load(), server: server}
	p := w.state.Parts[server]
	if loaded, _ := p.State.Loaded(); w.state.Altering != nil || !holds(w.state.Current(), loaded) {
		return nil, replica.ErrPending
	}

	w.mayOverlap = l.MayOverlap || p.overlaps()
	isCurrent := func(stored replica.State) bool {
		now, err := decodeState(stored.Data)
		if err != nil || now.Altering != nil || now.Parts[server].Load != p.Load {
			return false
		}
		stored.Data, err = tablestate.Encode(now.Parts[server].State)
		return err == nil && l.IsCurrent(stored)
	}

	inTable := &replica.Load{Table: whole, Generation: p.Load, Server: server, MayOverlap: w.mayOverlap, IsCurrent: isCurrent}
	if w.RangeWriter, err = g.real.Loader.OpenRanges(ctx, inTable); err != nil {
		return nil, err
	}
	if inner, takesColumns := w.RangeWriter.(replica.ColumnWriter); takesColumns && hasSameVectors(l.Table, whole) {
		return &vectorWriter{partWriter: w, inner: inner, from: l.Table, to: whole}, nil
	}
	return w, nil
}

// CommitRanges adds the rows of a part's receipts.
func (g *Target) CommitRanges(ctx context.Context, s *replica.Step, receipts [][]byte, mayOverlap bool) error {
	return g.commitAlone(ctx, s, func(ctx context.Context, inTable *replica.Step, p part) error {
		// This commit has to look up each key, which takes long. With isDefining set, the other parts are tried again later
		// instead of waiting for the lock, which would hold up the whole task.
		if mayOverlap = mayOverlap || p.overlaps(); mayOverlap {
			t, _ := g.tableOf(s.Table.Name)
			t.isDefining.Store(true)
			defer t.isDefining.Store(false)
		}
		return g.real.RangeCommitter.CommitRanges(ctx, inTable, receipts, mayOverlap)
	})
}

// EndRanges lets the real target check the ranges of a part, and build the indexes that its changes need.
func (g *Target) EndRanges(ctx context.Context, s *replica.Step, isLast bool) error {
	return g.commitAlone(ctx, s, func(ctx context.Context, inTable *replica.Step, p part) error {
		inTable.Generation, inTable.PublishedRanges = p.Load, s.PublishedRanges
		t, server := g.tableOf(s.Table.Name)
		inTable.Server = server

		// An index of many ranges takes long. With isDefining set, the other parts are tried again later instead of waiting for
		// the lock, which would hold up the whole task.
		t.isDefining.Store(s.PublishedRanges > 1)
		defer t.isDefining.Store(false)

		err := g.real.Indexer.EndRanges(ctx, inTable, isLast)
		if errclass.Is(err, errclass.Blocked) && len(t.stored.Load().copying()) > 1 {
			return errclass.Reclassify(errclass.Waiting, fmt.Errorf("it waits for the open ranges of other servers: %w", err))
		}
		return err
	})
}

// commitAlone stores a step by another call than Write, which gets the part as it is before.
func (g *Target) commitAlone(
	ctx context.Context, s *replica.Step, run func(context.Context, *replica.Step, part) error,
) error {
	t, step, err := g.stepOf(s)
	if err != nil {
		return err
	}
	step.run = func(ctx context.Context, s *replica.Step) error {
		return run(ctx, s, t.stored.Load().Parts[step.server])
	}

	t.stepping.Lock()
	defer t.stepping.Unlock()
	return t.commitTogether(ctx, []*partStep{step})
}

// partWriter gives the rows of a part's ranges the columns of the table.
type partWriter struct {
	replica.RangeWriter
	table      *sharedTable
	state      *state
	server     string
	mayOverlap bool
}

func (w *partWriter) Add(ctx context.Context, number int64, b *replica.Batch) error {
	w.table.stepping.Lock()
	converted, err := w.table.convert(w.state, w.server, b)
	w.table.stepping.Unlock()
	if err != nil {
		return err
	}

	if converted.Op = replica.Append; w.mayOverlap {
		converted.Op = replica.Upsert
	}
	return w.RangeWriter.Add(ctx, number, converted)
}

// hasSameVectors reports whether a table takes the vectors of a part as they are.
func hasSameVectors(of, whole *replica.Table) bool {
	return !slices.ContainsFunc(whole.Columns, func(c replica.Column) bool {
		at := counterpart(of.Columns, c)
		if at < 0 {
			return false
		}
		own := of.Columns[at].Type
		return columns.FormOf(own) != columns.FormOf(c.Type) || widening(own, c.Type) != nil
	})
}

// vectorWriter is a partWriter that also takes vectors.
type vectorWriter struct {
	*partWriter
	inner    replica.ColumnWriter
	from, to *replica.Table

	own   columns.Batch // the memory of the vectors that are made here
	batch columns.Batch
}

func (w *vectorWriter) AddColumns(ctx context.Context, number int64, b *columns.Batch) error {
	for _, c := range w.to.Columns[len(w.own.Vectors):] {
		w.own.Vectors = append(w.own.Vectors, columns.NewVector(c.Type, false))
	}
	w.own.Reset()

	p := w.state.Parts[w.server]
	w.batch.Rows, w.batch.Vectors = b.Rows, w.batch.Vectors[:0]
	for i, c := range w.to.Columns {
		v := &w.own.Vectors[i]
		switch at := counterpart(w.from.Columns, c); {
		case c.Role == replica.RoleGeneration:
			for range b.Rows {
				v.AppendNumber(p.State.Generation)
			}
		case at < 0:
			for range b.Rows {
				v.AppendNull()
			}
		case c.Role == replica.RoleID:
			for _, own := range b.Vectors[at].Numbers {
				v.AppendNumber(p.numberInTable(own))
			}
		default:
			v = &b.Vectors[at]
		}
		w.batch.Vectors = append(w.batch.Vectors, *v)
	}
	return w.inner.AddColumns(ctx, number, &w.batch)
}
