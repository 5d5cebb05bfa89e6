package polling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/keyhash"
	"github.com/penstockio/penstock/internal/pipeline/source"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const (
	// maxWaitingBytes limits the changes that wait for a commit of the store.
	maxWaitingBytes = 2 << 20

	// maxUnaskedDeletes is how many rows a comparison may delete even if they are most of their table.
	maxUnaskedDeletes = 1000

	// maxQuietDistrust is how long a table without changes is compared in each round after its cursor has missed rows.
	maxQuietDistrust = 24 * time.Hour
)

var errRepeatedKey = errors.New("two of its rows have the same key")

// comparison sends the differences between some or all rows of a table and the store.
type comparison struct {
	*hasher
	task *task
	id   sourcedb.TableID
	pass *keyhash.Pass

	deferred     spool // the rows that follow the deletes, see similarkeys.go
	waiting      []streamformat.Change
	waitingBytes int
	rows         int
	changedRows  int
	audit        cursorAudit
	reportedAt   time.Time
}

// poll reads a table by its cursor, or all of it if that is due.
func (t *task) poll(ctx context.Context, p *polledTable, feed *source.Feed) error {
	last := t.hashes.progressOf(p.ID)
	isFilling := t.hashes.store.IsFilling(storeName(p.ID))
	if isFilling && t.replicator.IsLoading(p.ID) { // no target has rows to compare with
		return nil
	}
	if isFilling || last.Version != feed.Version() {
		if !feed.HasNoTarget() {
			t.replicator.Resync(p.ID, "its rules have changed, or the stored hashes of its rows are lost")
		}
		return nil
	}
	opened, err := t.conn.open(p)
	if err != nil {
		return err
	}

	c := &comparison{hasher: newHasher(feed), task: t, id: p.ID, pass: t.hashes.store.Begin(storeName(p.ID))}
	defer c.pass.Close()
	defer c.deferred.close()
	c.reportedAt = time.Now()
	if err := t.settleLoads(p.ID, c.pass); err != nil {
		return err
	}

	var cursor *cursorColumn
	if c.HasKey() {
		cursor = opened.cursorColumn(t.cursorOf(p.ID))
	}
	r, next := newReader(t.conn.session, opened, t.spec.RowsPerSecond), last
	if next.Mark, err = r.mark(ctx, cursor); err != nil {
		return err
	}

	isDue := p.needsComparison || t.hashes.store.HasDoubts(storeName(p.ID)) || time.Since(last.ComparedAt).Abs() >= t.spec.CompareEvery
	usesCursor := !isDue && next.Mark.continues(last.Mark) && last.MissedAt.IsZero() && cursor.isSortable(last.Mark)
	if usesCursor {
		if usesCursor, err = r.checkProbes(ctx, cursor, last.Mark); err != nil {
			return err
		}
	}
	if p.deletesAsOf = (time.Time{}); usesCursor {
		p.deletesAsOf = last.ComparedAt
		err = c.readByCursor(ctx, r, cursor, last, &next)
	} else {
		err = c.readAll(ctx, r, cursor, last, &next)
	}
	if err != nil {
		return err
	}
	showCursorProblem(t.driver.Status(), p.ID, cursor, next)

	// A crash may lose the pause. The comparison then has to be due again.
	if p.needsComparison = false; !t.replicator.Wants(p.ID, 0) {
		return nil
	}
	if t.hashes.store.HasDoubts(storeName(p.ID)) { // see similarkeys.go
		t.rounds.postponed = append(t.rounds.postponed, p.ID)
	}
	return next.saveIn(c.pass)
}

// readByCursor sends the changed rows that the cursor finds. A round that somebody waits for always looks back.
func (c *comparison) readByCursor(ctx context.Context, r *reader, cursor *cursorColumn, last progress, next *progress) error {
	rounds, lowest := &c.task.rounds, stepBack(last.Mark.Value, cursor.overlap)
	isLookBackDue := rounds.wanted > rounds.complete || rounds.begun%roundsPerLookBack == 1
	if isLookBackDue || !cursor.keepsPace(last.Mark, next.Mark, rounds.beganAt.Sub(rounds.currentAsOf)) {
		lowest, next.LookedBackAt = cursor.lookBack(last.Mark, last.completeAsOf()), rounds.beganAt
	}

	if err := r.readFrom(ctx, cursor, lowest, func(_ *sourcedb.Table, row *sourcedb.Row) error { return c.add(ctx, row) }); err != nil {
		return err
	}
	return c.send(ctx)
}

// readAll compares all rows, and notes whether the cursor would have found the changed ones. The cursor may be nil.
func (c *comparison) readAll(ctx context.Context, r *reader, cursor *cursorColumn, last progress, next *progress) error {
	t, hasCursor := c.task, next.Mark.continues(last.Mark)
	if hasCursor && !t.hashes.store.HasDoubts(storeName(c.id)) { // a row in doubt seems changed
		c.audit = cursorAudit{cursor: cursor, lowest: cursor.lookBack(last.Mark, last.completeAsOf())}
	}

	c.pass.Defers = c.hasTextInKey()
	if err := r.readAll(ctx, func(_ *sourcedb.Table, row *sourcedb.Row) error { return c.add(ctx, row) }); err != nil {
		return err
	}
	if err := c.finish(ctx, last); err != nil {
		return err
	}

	next.ComparedAt, next.Sequence = t.rounds.beganAt, t.hashes.store.Position().Sequence
	switch {
	case c.audit.missed > 0:
		next.MissedAt = next.ComparedAt
	case c.audit.found > 0, !hasCursor, time.Since(last.MissedAt) >= maxQuietDistrust:
		next.MissedAt = time.Time{}
	}
	return nil
}

func (c *comparison) add(ctx context.Context, row *sourcedb.Row) error {
	if err := c.keepAlive(ctx); err != nil {
		return err
	}
	if hasEntry, err := c.take(row); !hasEntry {
		return err
	}

	changedBefore := c.changedRows
	err := c.compare(ctx)
	if c.changedRows > changedBefore && c.audit.cursor != nil {
		c.audit.add(row)
	}
	return err
}

// compare queues or defers the hasher's row if it differs from the store.
func (c *comparison) compare(ctx context.Context) error {
	outcome, err := c.pass.Compare(c.storedKey, c.hash)
	if outcome != keyhash.Unchanged {
		c.changedRows++
	}

	switch outcome {
	case keyhash.Unchanged:
		return ofStore(err)
	case keyhash.Repeated:
		return errRepeatedKey
	case keyhash.Deferred:
		return ofStore(c.deferred.add(c.hashedRow))
	case keyhash.New:
		c.row.Op = streamformat.Insert
	case keyhash.Changed:
		c.row.Op = streamformat.Update
	}
	return c.queue(ctx, c.row)
}

// keepAlive sends the changes so far, and reports the lag, each second of a long read.
func (c *comparison) keepAlive(ctx context.Context) error {
	const rowsPerLook = 64
	if c.rows++; c.rows%rowsPerLook != 0 || time.Since(c.reportedAt) < time.Second {
		return nil
	}
	c.reportedAt = time.Now()
	return cmp.Or(c.send(ctx), c.task.driver.Report(c.task))
}

func (c *comparison) queue(ctx context.Context, change streamformat.Change) error {
	change.Row, change.Originals = slices.Clone(change.Row), slices.Clone(change.Originals)
	c.waiting, c.waitingBytes = append(c.waiting, change), c.waitingBytes+len(change.Row)+len(change.Originals)
	if c.waitingBytes < maxWaitingBytes && !c.pass.IsFull() {
		return nil
	}
	return c.send(ctx)
}

// send commits the waiting changes in the store, and then sends them as one transaction (I1). It only fails if the task ends.
func (c *comparison) send(ctx context.Context) error {
	if len(c.waiting) == 0 {
		return nil
	}

	// After a stop between the commit and the flush, the rows would be in doubt, and a history would show inserts as updates.
	t, out := c.task, c.task.driver.Writer()
	if err := t.engine.HoldWorker(ctx); err != nil {
		return err
	}
	if err := c.pass.Commit(); err != nil {
		return ofStore(err)
	}

	place, now := t.Place(), time.Now()
	for i := range c.waiting {
		t.replicator.At(place, uint64(i), now)
		c.feed.Send(&c.waiting[i])
		if err := out.FlushIfFull(ctx); err != nil {
			return err
		}
	}
	t.engine.EndTransaction()

	clear(c.waiting)
	t.hashes.noteSent()
	c.waiting, c.waitingBytes = c.waiting[:0], 0
	return out.Flush(ctx)
}

// finish deals with the rows that are gone, after all others were read. It then sends the deferred rows.
func (c *comparison) finish(ctx context.Context, last progress) error {
	if !c.HasKey() {
		sent, found := last.Content, content{Content: c.Content}
		if found != sent && c.mayDelete(sent.Rows-found.Rows, sent.Rows) {
			c.task.replicator.Resync(c.id, "it has no key, and its rows have changed")
		}
		return nil
	}

	if err := c.send(ctx); err != nil {
		return err
	}
	vanished, before, err := c.pass.CountVanished()
	if err != nil || !c.mayDelete(vanished, before) {
		return ofStore(err)
	}
	if vanished > 0 {
		if err := c.deleteVanished(ctx, last); err != nil {
			return ofStore(err)
		}
	}
	if err := c.sendDeferred(ctx); err != nil {
		return err
	}
	return ofStore(c.pass.Complete())
}

func (c *comparison) deleteVanished(ctx context.Context, last progress) error {
	if err := c.doubtEarlierRows(last); err != nil {
		return err
	}
	return c.pass.RemoveVanished(func(key []byte) error { return c.queue(ctx, tableread.DeleteOf(key)) })
}

func (c *comparison) sendDeferred(ctx context.Context) error {
	c.pass.Defers = false
	for row, err := range c.deferred.all {
		if err != nil {
			return ofStore(err)
		}
		if err := c.keepAlive(ctx); err != nil {
			return err
		}

		c.hashedRow = row
		if err := c.compare(ctx); err != nil {
			return err
		}
	}
	return c.send(ctx)
}

// mayDelete pauses the table if so many of its rows are gone that the targets may have the last good copy.
func (c *comparison) mayDelete(vanished, before int64) bool {
	if vanished <= maxUnaskedDeletes || 2*vanished <= before {
		return true
	}
	c.task.engine.Tables.Suspend(nameOf(c.id), fmt.Sprintf("%d of the %d rows of table %s are gone, so the source may have been "+
		"restored or replaced. The targets still have them. If the source is right, resume the table", vanished, before, c.id))
	return false
}
