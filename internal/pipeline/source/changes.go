package source

import (
	"cmp"
	"fmt"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/requests/cutovers"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// ChangeWriter applies the rules to the changes of the log, and adds them to their streams.
type ChangeWriter struct {
	events   EventWriter // may be nil
	settings *tableread.Settings

	tables    *Catalog
	streams   *Streams
	out       *streamWriter
	loads     *Loads
	cascades  *Cascades
	documents *joined.Set

	activity       cutovers.Writes
	removed, added streamformat.Change // keep their memory from one change to the next
	detail         streamformat.Detail
}

// At sets the position of the following changes and versions: the place of their transaction in the log, and an index that
// grows within the transaction. Both must be the same whenever the log is read. Each change needs its own index, below 2^60.
func (w *ChangeWriter) At(place sourcedb.Place, index uint64, committed time.Time) {
	out := w.out
	out.isInTransaction, out.millis = true, committed.UnixMilli()
	out.outbox.CommittedAt = committed
	isOtherLog := out.enterLog(place)
	out.at = streamformat.Position{out.fileOf(place), 2*place.Offset + 1, slotCount * index}
	if isOtherLog {
		w.streams.invalidateKeyless()
	}
}

// EndTransaction is called when the source has returned from a transaction.
func (w *ChangeWriter) EndTransaction() {
	w.out.isInTransaction = false
	w.out.commits.endTransaction()
}

// Add adds a change of the log to the stream of its table.
func (w *ChangeWriter) Add(c *sourcedb.Change) {
	t := w.tables.find(c.Table.ID.TableName(), c.TableNumber)
	w.noteActivity(t)
	if c.Operation == sourcedb.Truncate {
		w.cascades.NoteReplaced(c.Table.ID)
	} else {
		w.cascades.noteChange(t, c)
	}

	switch {
	case c.IsRepeated || t == nil || t.stream == nil || !t.stream.isFlowing():
	case c.Operation == sourcedb.Truncate && t.stream.isMerged:
		w.streams.rewrite(t, fmt.Sprintf("the shard %s was truncated", t.Name))
	case c.Operation == sourcedb.Truncate:
		w.out.send(t.stream, streamformat.Header{Kind: streamformat.Truncate, Position: w.out.position(deleteSlot)}, nil)
		w.loads.restart(t.stream)
		w.documents.ReloadThoseOf(t.Name, fmt.Sprintf("table %s was truncated", t.Name))
		if w.events != nil && !t.stream.isSilent {
			_ = w.mirror(t.stream, Event{Operation: sourcedb.Truncate, Origin: originOf(c)}) // it has no row
		}
	case !t.fits(c.Table):
		w.tables.MarkUnknown(t.Name, t.Number)
	case t.stream.isSilent:
		w.documents.Note(forDocuments(c, t.Name, w.out.millis))
	default:
		w.documents.Note(forDocuments(c, t.Name, w.out.millis))
		if err := w.addRowChange(t, c); err != nil {
			w.streams.fail(t.stream, err, "")
		}
	}
}

func (w *ChangeWriter) addRowChange(t *sourceTable, c *sourcedb.Change) error {
	p, before, after := t.projection, c.Before, c.After
	isBeforeWhole := before != nil && !c.IsBeforePartial && len(before.Unavailable) == 0
	hasNewKey := c.Operation == sourcedb.Update && (!p.HasKey() || before != nil && !p.HaveEqualKeys(before, after))
	if lacksValues(p, c, hasNewKey) {
		w.streams.invalidate(t, "the binlog or WAL lacks values of a changed row")
		return nil
	}

	var err error
	wasThere, isThere := c.Operation != sourcedb.Create, c.Operation != sourcedb.Delete
	if wasThere && isBeforeWhole {
		wasThere, err = p.MayHaveMatched(before)
	}
	if isThere && err == nil {
		isThere, err = p.Matches(after)
	}
	if err != nil {
		return err
	}

	removes := wasThere && (!isThere || hasNewKey)
	if removes {
		encode, originalsOf := p.AppendRow, w.settings.OriginalsOf
		if p.HasKey() {
			encode, originalsOf = p.AppendKey, w.settings.KeyOriginalsOf
		}
		w.removed.Op = streamformat.Delete
		w.removed.Row, err = encode(w.removed.Row[:0], cmp.Or(before, after))
		w.removed.Originals = originalsOf(w.removed.Originals, p, cmp.Or(before, after))
	}
	if isThere && err == nil {
		w.added.Op, w.added.Unavailable = streamformat.Update, p.AppendUnavailable(w.added.Unavailable[:0], after)
		if c.Operation == sourcedb.Create || hasNewKey {
			w.added.Op = streamformat.Insert
		}
		w.added.Row, err = p.AppendRow(w.added.Row[:0], after)
		w.added.Originals = w.settings.OriginalsOf(w.added.Originals, p, after)

		w.added.Unchanged = w.added.Unchanged[:0]
		if staysInPlace := wasThere && !hasNewKey; staysInPlace && isBeforeWhole && len(after.Unavailable) == 0 {
			w.added.Unchanged = p.AppendUnchanged(w.added.Unchanged, before, after)
		}
	}
	if err = cmp.Or(err, w.checkSize(&w.removed, p, cmp.Or(before, after)), w.checkSize(&w.added, p, after)); err != nil {
		return err
	}

	t.stream.mayRepeatKeys = p.MayRepeatKeys()
	if w.settings.Details != "" {
		w.addWithDetails(t, c, rowEffect{removes: removes, adds: isThere, wasThere: wasThere, isBeforeWhole: isBeforeWhole})
	} else {
		if removes {
			w.out.appendChange(t.stream, &w.removed, deleteSlot)
		}
		if isThere {
			w.out.appendChange(t.stream, &w.added, insertSlot)
		}
	}

	if w.events != nil {
		return w.mirrorChange(t, c, removes, isThere)
	}
	return nil
}

// lacksValues reports whether the log has left out values without which a replica can't follow a change.
func lacksValues(p *rules.Projection, c *sourcedb.Change, hasNewKey bool) bool {
	before, after := c.Before, c.After
	if after != nil && len(after.Unavailable) > 0 {
		isNewRow := c.Operation == sourcedb.Create || hasNewKey
		if p.NeedsWholeRows() || p.LacksKey(after) || isNewRow && len(p.AppendUnavailable(nil, after)) > 0 {
			return true
		}
	}

	switch {
	case c.Operation == sourcedb.Create:
		return false
	case before == nil:
		return !p.HasKey() || c.Operation == sourcedb.Delete
	case !p.HasKey():
		return c.IsBeforePartial || len(before.Unavailable) > 0
	}
	return p.LacksKey(before)
}

// checkSize returns an error if the change for a row is too large for a record, and releases its buffers in that case.
func (w *ChangeWriter) checkSize(c *streamformat.Change, p *rules.Projection, row *sourcedb.Row) error {
	size := len(c.Row) + len(c.Originals)
	if size <= w.settings.MaxRowBytes {
		return nil
	}

	c.Row, c.Originals = nil, nil
	return w.settings.RowTooLarge(p.NameRow(row), size)
}

// noteActivity counts a change of a table, which may be nil.
func (w *ChangeWriter) noteActivity(t *sourceTable) {
	if t != nil && t.stream != nil {
		w.activity.Changes++
		w.activity.LastTable = t.Name
	}
}
