package source

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// rowEffect describes what a change of the log does to the rows that pass the filter.
type rowEffect struct {
	removes, adds bool
	wasThere      bool // the old row has passed the filter, or is not known
	isBeforeWhole bool
}

// addWithDetails adds w.removed, w.added or both to a stream, depending on the effect. Each carries a [streamformat.Detail].
func (w *ChangeWriter) addWithDetails(t *sourceTable, c *sourcedb.Change, e rowEffect) {
	d := &w.detail
	if !isSameTransaction(d.Position, w.out.at) {
		d.Transaction = appendTransactionID(d.Transaction[:0], originOf(c))
	}
	d.Position, d.Millis, d.Before = w.out.at, w.out.commitMillis(), d.Before[:0]

	if !e.adds {
		w.added.Row, w.added.Originals = w.added.Row[:0], w.added.Originals[:0]
	}
	hasKey := t.projection.HasKey()
	if hasKey && e.wasThere && e.isBeforeWhole && w.settings.Details == streamspec.OldRowDetails {
		w.noteOldRow(t.projection, c.Before)
	}

	isKeylessUpdate := e.removes && e.adds && !hasKey
	if e.removes {
		d.Op = streamformat.Delete
		if isKeylessUpdate && w.fitsBesideNewRow(w.removed.Row) {
			d.Op = streamformat.Update
		}
		w.out.appendDetailed(t.stream, &w.removed, deleteSlot, d)
	}

	switch {
	case !e.adds:
		return
	case isKeylessUpdate && d.Op == streamformat.Update:
		d.Before = append(d.Before[:0], w.removed.Row...)
	case e.removes || !e.wasThere:
		d.Op, d.Before = streamformat.Insert, d.Before[:0]
	default:
		d.Op = streamformat.Update
	}
	w.out.appendDetailed(t.stream, &w.added, insertSlot, d)
}

// noteOldRow puts an old row into the detail, unless the rules fail on it or no record could hold it.
func (w *ChangeWriter) noteOldRow(p *rules.Projection, before *sourcedb.Row) {
	if row, err := p.AppendRow(w.detail.Before, before); err == nil && w.fitsBesideNewRow(row) {
		w.detail.Before = row
	}
}

func (w *ChangeWriter) fitsBesideNewRow(old []byte) bool {
	return inHeader(len(old))+len(w.added.Row)+len(w.added.Originals) <= w.settings.MaxRowBytes
}

// inHeader returns the size of details in a record's header, where JSON encodes them as base64.
func inHeader(size int) int { return size * 4 / 3 }

// appendTransactionID appends the id of a transaction, if the source block of its events has one.
func appendTransactionID(dst []byte, origin connectapi.Value) []byte {
	for _, name := range []string{"gtid", "txId"} {
		if origin.IsNull() || origin.Schema() == nil || origin.Schema().FieldIndex(name) < 0 {
			continue
		}
		if id, err := origin.Field(name); err == nil && !id.IsNull() {
			dst, _ = id.AppendText(dst) // a text or a number always has one
		}
	}
	return dst
}

// firstLoadReason returns the reason of the load of a table that no sink knows.
func firstLoadReason(settings *tableread.Settings, state *State) string {
	if settings.Details != "" && state.HasBegun {
		return "the table was added"
	}
	return streamformat.FirstLoadReason
}
