package source

import (
	"cmp"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// EventWriter sends each row of a table stream once more, in a format for other consumers than sinks.
type EventWriter interface {
	// RouteOf returns the route for the events of a replicated table.
	RouteOf(table tablestream.Name) *connectapi.Route
	Add(route *connectapi.Route, d *tablestream.Definition, e Event) error
}

// Event is a change after the rules. The values that it lacks are zero.
type Event struct {
	Operation          sourcedb.Operation
	Key, Before, After connectapi.Value
	Origin             connectapi.Value // the source block of the event; the engine only passes it on
	Unavailable        []int            // indexes of the definition's columns
}

// mirrorChange adds the events for what addRowChange has sent.
func (w *ChangeWriter) mirrorChange(t *sourceTable, c *sourcedb.Change, removes, adds bool) error {
	d := t.stream.definition

	var before connectapi.Value
	if old := c.Before; old != nil && !c.IsBeforePartial && len(old.Unavailable) == 0 {
		matches, _ := t.projection.Matches(old) // an old row on which a rule fails was never sent
		if row, err := t.projection.AppendRow(nil, old); err == nil && matches {
			before = connectapi.NewValue(d.RowSchema(), row)
		}
	}

	isKeylessUpdate := removes && adds && len(d.Key) == 0
	if removes && !isKeylessUpdate {
		if err := checkKeyOfEvent(t, cmp.Or(c.Before, c.After)); err != nil {
			return err
		}

		deleted := Event{Operation: sourcedb.Delete, Before: before, Origin: originOf(c)}
		if len(d.Key) > 0 {
			deleted.Key = connectapi.NewValue(d.KeySchema(), w.removed.Row)
		}
		if before.IsNull() {
			deleted.Before = deleted.Key
		}
		if err := w.mirror(t.stream, deleted); err != nil {
			return err
		}
	}
	if !adds {
		return nil
	}

	added := Event{Operation: sourcedb.Create, Origin: originOf(c), Unavailable: w.added.Unavailable}
	if w.added.Op == streamformat.Update || isKeylessUpdate {
		added.Operation, added.Before = sourcedb.Update, before
	}
	return w.mirrorRow(t, added, c.After, w.added.Row)
}

// mirrorRow sets the key and the new row of an event, and sends it. row is the source's row, and projected is that row
// after the rules.
func (w *ChangeWriter) mirrorRow(t *sourceTable, e Event, row *sourcedb.Row, projected []byte) error {
	if err := checkKeyOfEvent(t, row); err != nil {
		return err
	}

	d := t.stream.definition
	e.After = connectapi.NewValue(d.RowSchema(), projected)
	if len(d.Key) > 0 {
		key, err := t.projection.AppendKey(nil, row)
		if err != nil {
			return err
		}
		e.Key = connectapi.NewValue(d.KeySchema(), key)
	}
	return w.mirror(t.stream, e)
}

// checkKeyOfEvent returns an error if a row's key needs an original to be unique. Events carry no originals, so
// consumers would confuse the row with another.
func checkKeyOfEvent(t *sourceTable, row *sourcedb.Row) error {
	if len(row.Originals) == 0 {
		return nil
	}
	if column := t.projection.StandInOfKey(row); column != "" {
		return fmt.Errorf("a row has a value in the column %s of its key that a Debezium event can't hold. Change that value, "+
			"or leave its row out with where in the table's rule", column)
	}
	return nil
}

// mirror passes an event to the EventWriter.
func (w *ChangeWriter) mirror(s *tableStream, e Event) error {
	if s.events == nil {
		s.events = w.events.RouteOf(s.name)
	}
	return w.events.Add(s.events, s.definition, e)
}

// originOf returns the source block of a change.
func originOf(c *sourcedb.Change) connectapi.Value {
	return connectapi.NewValue(c.Table.SourceSchema, c.Source)
}
