package polling

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

// DescribePolling implements [source.HashKeeper].
func (t *task) DescribePolling() tableread.Polling {
	return tableread.Polling{BlocksWriters: t.spec.RowsPerSecond > 0 && blockingOf(t.ctx, t.session) != ""}
}

// markBeforeLoad notes how far the cursor of a table has got. If that fails, the first round after the load compares
// all rows, and the readers report what is wrong with the table.
func (t *task) markBeforeLoad(p *polledTable) error {
	cursor := t.cursorOf(p.ID)
	if t.store == nil || cursor.Column == "" {
		return nil
	}

	opened, err := t.open(p)
	if err == nil {
		p.loadMark, err = newReader(t.session, opened, 0).mark(t.ctx, opened.cursorColumn(cursor))
	}
	if err != nil {
		p.loadMark = cursorMark{}
		return t.reconnect()
	}
	return nil
}

// BeginLoad implements [source.HashKeeper]. The mark is sent at a new position, by which the store can tell after a
// crash whether the offset has it (I3).
func (t *task) BeginLoad(l source.PolledLoad) error {
	return cmp.Or(t.beginLoad(l, t.store.Position().Sequence+1), t.advance())
}

// EndLoad implements [source.HashKeeper].
func (t *task) EndLoad(l source.PolledLoad) error {
	return cmp.Or(t.endLoad(l, t.store.Position().Sequence+1), t.advance())
}

// advance makes all writes to the store durable, and moves the task to a new position.
func (t *task) advance() error {
	if err := t.store.Advance(); err != nil {
		return ofStore(err)
	}
	t.position = t.store.Position()
	return nil
}

func storedLoad(l source.PolledLoad) keyhash.Load {
	return keyhash.Load{Generation: l.Generation, Receivers: l.Targets}
}

// beginLoad prepares the store for the hashes of a load. Those for all targets replace the earlier ones.
func (t *task) beginLoad(l source.PolledLoad, sequence int64) error {
	id := idOf(l.Table)
	next := t.progressOf(id)
	if l.IsForAll || next.Version != l.Version {
		// Without a note, the next round resyncs the other targets too.
		if err := t.store.Drop(storeName(id)); err != nil || !l.IsForAll {
			return ofStore(err)
		}
	}

	pass := t.store.Begin(storeName(id))
	defer pass.Close()
	if l.IsForAll {
		next = progress{Version: l.Version, ComparedAt: time.Now(), Mark: t.tables[id].loadMark}
		pass.BeginFirstLoad(storedLoad(l), sequence)
	} else {
		pass.BeginLoad(storedLoad(l), sequence)
	}
	return next.saveIn(pass)
}

// StoreHashes implements [source.HashKeeper].
func (t *task) StoreHashes(ctx context.Context, h load.Hashes) error {
	const usualEntryBytes = 20
	b := keyhash.Batch{
		Load:    keyhash.Load{Generation: h.Generation, Receivers: h.Targets},
		Range:   h.Range,
		Read:    h.Lease,
		Rows:    make([]keyhash.Row, 0, len(h.Entries)/usualEntryBytes),
		IsLast:  h.IsLast,
		Summary: h.Summary,
	}
	add := func(key []byte, hash uint64) { b.Rows = append(b.Rows, keyhash.Row{Key: key, Hash: hash}) }
	if err := tableread.EachEntry(h.Entries, add); err != nil {
		return err
	}

	err := t.store.Add(ctx, storeName(idOf(h.Table)), b)
	if err == nil || errors.Is(err, ctx.Err()) {
		return err
	}
	t.storeFailure.Store(&storeError{err})
	return ofStore(err)
}

// endLoad notes that some targets have all rows. The next poll finds out in which rows they may differ from the store.
func (t *task) endLoad(l source.PolledLoad, sequence int64) error {
	id := idOf(l.Table)
	next, isFirst := t.progressOf(id), t.store.IsFilling(storeName(id))
	pass := t.store.Begin(storeName(id))
	defer pass.Close()

	if !pass.EndLoad(storedLoad(l), sequence) {
		return progress{}.saveIn(pass) // the next round resyncs the table
	}
	if l.HasKey {
		return next.saveIn(pass)
	}

	summaries, err := pass.Summaries(storedLoad(l))
	if err != nil {
		return ofStore(err)
	}
	for i, summary := range summaries {
		var loaded content
		if err := json.Unmarshal(summary, &loaded); err != nil {
			return ofStore(err)
		}
		if isFirst && i == 0 {
			next.Content = loaded
		}
		next.Content.IsInDoubt = next.Content != loaded
	}
	return next.saveIn(pass)
}

// settleLoads takes the loads into account that have ended since a table's last poll.
func (t *task) settleLoads(id cdc.TableID, pass *keyhash.Pass) error {
	if err := pass.Index(t.ctx); err != nil {
		return cmp.Or(t.ctx.Err(), ofStore(err))
	}
	if err := pass.SettleLoads(); err != nil || t.replicator.IsLoading(id) {
		return ofStore(err)
	}
	return ofStore(pass.ForgetLoads())
}

// PollSoon implements [source.HashKeeper].
func (t *task) PollSoon(table tablestream.Name) {
	if r, id := &t.rounds, idOf(table); !slices.Contains(r.unread, id) && !slices.Contains(r.postponed, id) {
		r.unread = append(r.unread, id)
	}
}
