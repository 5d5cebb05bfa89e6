package eventwriter

import (
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const hiddenCause = "its rules now hide a column that its waiting changes have"

// revealedIn returns the columns that the rules hide now, but that a record with the given hiding id still reveals. h may be nil.
func revealedIn(h *streamspec.Hiding, d *tablestream.Definition, hidingID string) []int {
	if h == nil || h.ID == hidingID {
		return nil
	}

	// In a merged table, RevealedIn takes each hash for a clear text. In the key, that would cost the table its events.
	return slices.DeleteFunc(h.RevealedIn(d), func(i int) bool {
		return slices.Contains(d.Key, i) && slices.ContainsFunc(d.Hidden, func(c tablestream.HiddenColumn) bool {
			return c.How == tablestream.Hashed && !c.IsPartial() && c.HasName(d.Columns[i].Name)
		})
	})
}

func hasKeyAmong(d *tablestream.Definition, columns []int) bool {
	return slices.ContainsFunc(d.Key, func(i int) bool { return slices.Contains(columns, i) })
}

// hidesKey reports whether the rules now hide a column of the key that a record with the given hiding id reveals.
func (k *Task) hidesKey(d *tablestream.Definition, hidingID string) bool {
	return hasKeyAmong(d, revealedIn(k.Hiding, d, hidingID))
}

func (t *table) envelopeOf(d *tablestream.Definition, fields fieldNames, hidingID string) (*envelope, error) {
	if t.envelope == nil || t.envelope.definition != d || t.envelope.hidingID != hidingID {
		e, err := newEnvelope(&t.task.Spec, d, fields)
		if err != nil {
			return nil, err
		}
		e.hidingID, t.envelope = hidingID, e
	}
	return t.envelope, nil
}

// addRecord adds the events for the changes of a record, or for the rows of a block.
func (t *table) addRecord(r *streamformat.Record) error {
	s, hidden := &t.state, revealedIn(t.task.Hiding, r.Definition, r.HidingID)
	switch {
	case len(hidden) == 0:
	case r.Kind == streamformat.Block:
		s.abandonLoad()
		return nil
	case hasKeyAmong(r.Definition, hidden):
		t.noteGap("its rules now hide the key of its waiting changes")
		return nil
	default:
		t.wantLoad(hiddenCause)
	}

	for c, err := range r.All() {
		if err != nil {
			return err
		}
		if r.Kind == streamformat.Changes && !t.advanceTo(c.Position) {
			continue
		}

		ev, err := t.eventOf(r, c)
		if err != nil {
			return err
		}
		if isHalfOfUpdate := c.Op == streamformat.Delete && ev.op == streamformat.Update; !isHalfOfUpdate {
			ev.hidden, ev.sequence, ev.isOfStream = hidden, s.nextSequence(ev.millis), true
			t.pending = append(t.pending, ev)
		}
	}
	s.Rows += int64(r.Rows)
	return nil
}

// advanceTo moves the table's position forward to a change, and reports whether consumers need that change.
func (t *table) advanceTo(at streamformat.Position) bool {
	s := &t.state
	if at.Compare(s.Position) <= 0 {
		return false
	}
	s.Position = at

	isInLoadedRows := at.Compare(s.Load.Snapshot) <= 0
	if isInLoadedRows && s.HasLoaded {
		t.warn("changes-folded", "", "has no key, so the changes at the start of its resync are only part of the loaded rows")
	}
	return !isInLoadedRows
}

// eventOf returns an event without its sequence.
func (t *table) eventOf(r *streamformat.Record, c *streamformat.Change) (ev event, err error) {
	if ev.envelope, err = t.envelopeOf(r.Definition, t.state.Fields, r.HidingID); err != nil {
		return ev, err
	}

	ev.op, ev.millis = c.Op, r.Millis
	if c.Op != streamformat.Read {
		ev.position = c.Position
	}

	hasKey := len(r.Definition.Key) > 0
	if d, isFound := r.Details.Take(c.Position); isFound {
		ev.op, ev.millis, ev.transaction = d.Op, d.Millis, d.Transaction
		if t.task.Spec.HasOldValues || !hasKey {
			ev.before = d.Before
		}
	}

	switch {
	case c.Op != streamformat.Delete:
		ev.key, ev.after, ev.unavailable = ev.envelope.keyOf(c.Row), c.Row, slices.Clone(c.Unavailable)
	case hasKey:
		ev.key = c.Row
	default:
		ev.before = c.Row
	}
	ev.originals, err = lostOriginals(r.Definition, c.Originals)
	return ev, err
}

// lostOriginals returns a copy of the originals whose values an event's fields can't represent. Such a value in the key is an
// error, since two rows could then have the same key.
func lostOriginals(d *tablestream.Definition, sent tablestream.Originals) (lost tablestream.Originals, _ error) {
	if len(sent) == 0 {
		return nil, nil
	}

	for o := range sent.All() {
		switch {
		case o.Loss == "":
		case slices.Contains(d.Key, o.Column):
			return nil, fmt.Errorf("a row has a value in the column %s of its key that an event can't hold. Change that value, "+
				"or leave its row out with where in the table's rule", d.Columns[o.Column].Name)
		default:
			lost = lost.Append(o)
		}
	}
	return lost, nil
}

func (t *table) warn(code, column, clause string) {
	name := t.state.Definition.Name.String()
	subject := connectapi.Subject{Topic: t.stream, Table: name, Column: column}
	if !t.task.status.Has(code, subject) {
		t.task.status.Set(connectapi.Condition{
			Code:     code,
			Subject:  subject,
			Severity: connectapi.SeverityWarning,
			Message:  "table " + name + " " + clause,
		})
	}
}
