package polling

import (
	"cmp"
	"context"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// DescribePolling implements [source.HashKeeper].
func (t *task) DescribePolling() tableread.Polling {
	return tableread.Polling{BlocksWriters: t.spec.RowsPerSecond > 0 && blockingOf(t.conn.ctx, t.conn.session) != ""}
}

// markBeforeLoad notes how far the cursor of a table has got. If that fails, the first round after the load compares
// all rows, and the readers report what is wrong with the table.
func (t *task) markBeforeLoad(p *polledTable) error {
	cursor := t.cursorOf(p.ID)
	if t.hashes.store == nil || cursor.Column == "" {
		return nil
	}

	opened, err := t.conn.open(p)
	if err == nil {
		p.loadMark, err = newReader(t.conn.session, opened, 0).mark(t.conn.ctx, opened.cursorColumn(cursor))
	}
	if err != nil {
		p.loadMark = cursorMark{}
		return t.conn.reconnect()
	}
	return nil
}

// BeginLoad implements [source.HashKeeper]. The mark is sent at a new position, by which the store can tell after a
// crash whether the offset has it (I3).
func (t *task) BeginLoad(l source.PolledLoad) error {
	var mark cursorMark
	if p := t.catalog.tables[idOf(l.Table)]; p != nil {
		mark = p.loadMark
	}
	return cmp.Or(t.hashes.beginLoad(l, mark, t.hashes.store.Position().Sequence+1), t.hashes.advance())
}

// EndLoad implements [source.HashKeeper].
func (t *task) EndLoad(l source.PolledLoad) error {
	return cmp.Or(t.hashes.endLoad(l, t.hashes.store.Position().Sequence+1), t.hashes.advance())
}

func storedLoad(l source.PolledLoad) keyhash.Load {
	return keyhash.Load{Generation: l.Generation, Receivers: l.Targets}
}

// settleLoads takes the loads into account that have ended since a table's last poll.
func (t *task) settleLoads(id sourcedb.TableID, pass *keyhash.Pass) error {
	if err := pass.Index(t.conn.ctx); err != nil {
		return cmp.Or(t.conn.ctx.Err(), ofStore(err))
	}
	if err := pass.SettleLoads(); err != nil || t.replicator.IsLoading(id) {
		return ofStore(err)
	}
	return ofStore(pass.ForgetLoads())
}

// PollSoon implements [source.HashKeeper].
func (t *task) PollSoon(table tablestream.Name) { t.rounds.add(idOf(table)) }

// StoreHashes implements [source.HashKeeper].
func (t *task) StoreHashes(ctx context.Context, h load.Hashes) error { return t.hashes.add(ctx, h) }
