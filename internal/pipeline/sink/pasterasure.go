package sink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/erasure"
	"github.com/penstockio/penstock/internal/pipeline/sink/errclass"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A column's clear values are erased by dropping it, which a lake follows by rewriting its files. A column that is set to null
// comes back with the next definition. A hashed one is first copied into a column with its hashes, which takes its place
// (shapes/hidden.go). No step changes a value in place, so each can be repeated without hashing a hash.
//
// The earlier versions of a lake's table still have the values then, as they have after the resync of a mirror. They are purged
// last.

// patchBytes is the size of one write of patches.
const patchBytes = 8 << 20

// whyNotErased returns why the clear values of a column can't be erased, or "" if they can.
func (p pastTable) whyNotErased(h tablestream.HiddenColumn, column int) string {
	live := p.state.Live
	switch {
	case p.catalog.shared != nil:
		return "the table has the rows of several servers"
	case p.target.Scanner == nil || !p.traits.ErasesColumns:
		return "this kind of target can't rewrite its rows"
	case p.state.IsPrepared:
		return "the table is a prepared one"
	case len(h.Fields) > 0:
		return "they are fields within joined documents"
	case h.Shards != "":
		return "only some of its merged tables hide the column"
	case slices.Contains(live.Key(), column), h.How != tablestream.Hashed && slices.Contains(live.SourceKey, column):
		return "the column is in the key of its rows"
	}
	return ""
}

// erase removes the clear values of a column. The table's buffer must be empty.
func (p pastTable) erase(ctx context.Context, h tablestream.HiddenColumn, c erasure.ClearColumn) error {
	if err := p.useShape(); err != nil {
		return err
	}

	// These come first, since dropping the column makes a lake rewrite the files that still have the former rows.
	if err := p.blankRowHashes(ctx, c); err != nil {
		return err
	}
	if err := p.maskOriginals(ctx, h, c); err != nil {
		return err
	}

	if h.How != tablestream.Hashed {
		p.noteClearVersions(true)
		return p.reshape(ctx, p.state, p.state.Live.Without(c.Index))
	}

	if p.state.Live.ReplacementOf(c.Index) < 0 {
		if err := p.reshape(ctx, p.state, p.designer.WithReplacementOf(p.state.Live, c.Index)); err != nil {
			return err
		}
	}
	if err := p.writeHashes(ctx, c); err != nil {
		return err
	}

	p.noteClearVersions(true)
	next := p.state
	next.Past = next.Past.WithHashesIn(h)
	next.Originals.PassOn(next.Live.Columns[c.Index].ID, next.Live.Columns[next.Live.ReplacementOf(c.Index)].ID)
	return p.reshape(ctx, next, p.state.Live.WithReplaced(c.Index, p.definition.SecretID))
}

func (p pastTable) writeHashes(ctx context.Context, c erasure.ClearColumn) error {
	return p.patch(ctx, func(ctx context.Context, table *erasure.Table) (*erasure.Patches, error) {
		return table.ReadHashes(ctx, c, table.Shape.ReplacementOf(c.Index), []byte(p.cfg.Secret))
	})
}

func (p pastTable) blankRowHashes(ctx context.Context, c erasure.ClearColumn) error {
	if p.encoder.Table.ColumnWith(replica.RoleHash) == nil {
		return nil
	}
	return p.patch(ctx, func(ctx context.Context, table *erasure.Table) (*erasure.Patches, error) {
		return table.ReadRowHashes(ctx, c)
	})
}

// maskOriginals hashes or removes the values that a column has in _originals.
func (p pastTable) maskOriginals(ctx context.Context, h tablestream.HiddenColumn, c erasure.ClearColumn) error {
	if c.Originals == nil {
		return nil
	}

	var secret []byte
	if h.How == tablestream.Hashed {
		secret = []byte(p.cfg.Secret)
	}
	return p.patch(ctx, func(ctx context.Context, table *erasure.Table) (*erasure.Patches, error) {
		return table.ReadMaskedOriginals(ctx, c, secret)
	})
}

// patch writes the patches that a scan of the table returns.
func (p pastTable) patch(ctx context.Context, read func(context.Context, *erasure.Table) (*erasure.Patches, error)) error {
	var patches *erasure.Patches
	err := p.scanForErasure(ctx, func(ctx context.Context, table *erasure.Table) (err error) {
		patches, err = read(ctx, table)
		return err
	})
	if patches != nil {
		defer patches.Close()
	}

	for err == nil {
		var batch *replica.Batch
		if batch, err = patches.Next(patchBytes); batch == nil {
			break
		}
		write := func(ctx context.Context, s *replica.Step) error {
			return p.target.Write(ctx, s, []*replica.Batch{batch})
		}
		err = p.store(ctx, p.state, replica.Step{Table: p.encoder.Table}, p.asLongStep(write))
	}
	return err
}

// finishErasure renames each column with hashes to the name of the clear column that it has replaced. It also purges the earlier
// versions of an archive, since no later record would do that.
func (p pastTable) finishErasure(ctx context.Context) error {
	if named := p.state.Live.WithFinalNames(); named != nil {
		if err := p.useShape(); err != nil {
			return err
		}
		if err := p.reshape(ctx, p.state, named); err != nil {
			return err
		}
	}

	if p.state.Topic != "" || !p.state.Past.HasClearVersions {
		return nil
	}
	if err := errors.Join(p.useShape(), p.purgeVersions(ctx)); err != nil {
		return err
	}
	return p.store(ctx, p.state, replica.Step{Table: p.encoder.Table}, func(ctx context.Context, s *replica.Step) error {
		return p.target.Write(ctx, s, nil)
	})
}

// reshape alters the table in place. The target leaves no value of a dropped column behind.
func (t *storedTable) reshape(ctx context.Context, next tablestate.State, shape *shapes.Shape) error {
	old := t.state.Live
	if err := t.guard(ctx); err != nil {
		return err
	}

	next.Live = shape
	return t.define(ctx, next, old, t.asLongStep(func(ctx context.Context, s *replica.Step) error {
		s.Erases = len(shape.Columns) < len(old.Columns)
		return t.target.Alter(ctx, s)
	}))
}

// inBackground runs a call of the target that stores no state, and may take long. The other tables go on meanwhile.
func (t *storedTable) inBackground(ctx context.Context, call func(context.Context) error) error {
	return t.asLongStep(func(ctx context.Context, _ *replica.Step) error { return call(ctx) })(ctx, nil)
}

func (t *storedTable) scanForErasure(ctx context.Context, scan func(context.Context, *erasure.Table) error) error {
	table, err := t.forErasure(ctx, t.state.Topic == "")
	if err != nil {
		return err
	}
	return t.inBackground(ctx, func(ctx context.Context) error { return scan(ctx, table) })
}

// noteClearVersions is called with whether the table is about to lose clear values, which a lake keeps in its earlier versions.
func (t *storedTable) noteClearVersions(losesValues bool) {
	if losesValues && t.target.Rewriter != nil {
		t.state.Past = t.state.Past.WithClearVersions(true)
	}
}

// purgeClearVersions is called when a table has followed a record. Once the table itself has no clear values, it purges the
// versions that have some. The table counts as resyncing until then, so no command reports success before.
func (t *tableReplica) purgeClearVersions(ctx context.Context, r *streamformat.Record) error {
	s := &t.table.state
	if !s.HasClearVersions() {
		return nil
	}

	isResynced := s.IsCurrent() && !s.IsComparing && s.Live != nil && s.Live.Epoch == r.Definition.Epoch
	isGone := s.IsDropped && s.MovedTo == "" // a renamed table is resynced under its new name
	if s.Live == nil || s.HasLoad() || !isResynced && !isGone {
		return nil
	}

	// The target purges nothing until it has stored that the load has ended.
	if err := t.writer.flushRows(ctx); err != nil {
		return err
	}
	if err := t.table.write(ctx, *s, nil); err != nil {
		return err
	}
	return t.table.purgeVersions(ctx)
}

func (t *storedTable) purgeVersions(ctx context.Context) error {
	err := t.scanForErasure(ctx, func(ctx context.Context, table *erasure.Table) error { return table.PurgeVersions(ctx) })
	switch {
	case err == nil:
		t.state.Past = t.state.Past.WithClearVersions(false)
	case ctx.Err() == nil && !errclass.Is(err, errclass.Away):
		return &replica.BlockedError{Err: fmt.Errorf("the earlier versions of table %s have clear values that a rule now hides, "+
			"and can't be removed: %w. To keep those versions, set targets.%s.past_values to keep in the pipeline file",
			t.name, err, t.cfg.TargetName)}
	}
	return err
}
