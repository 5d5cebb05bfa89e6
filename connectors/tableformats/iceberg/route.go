package iceberg

import (
	"context"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
)

// writeByField writes an event into the tables that iceberg.tables.route-field names.
func (t *task) writeByField(ctx context.Context, e *rowops.Event, value connectapi.Value) error {
	if value.IsNull() {
		t.noteTombstone(e)
		return nil
	}

	r, field := t.Settings.Router, t.Settings.Router.Field
	isInRow := !e.Envelope.IsNull() && field[0] == "after"
	if isInRow && e.Operation == rowops.TruncateTable && !r.IsDynamic { // its rows may be in any of the tables
		return t.WriteTo(ctx, r.Tables, e)
	}
	if isInRow && e.Operation == rowops.DeleteRow {
		value, field = e.Row, field[1:]
	}
	names, err := r.TablesByField(value, field)
	if err != nil {
		return table.Reject(err)
	}

	isUpsert := e.Operation == rowops.UpsertRow || e.KeyedOperation == rowops.UpsertRow && t.Settings.HasIDColumns
	if isInRow && rowops.IsPresentStruct(e.Before) {
		names = slices.Clone(names)
		if err := t.deleteMovedRow(ctx, e, names); err != nil {
			return err
		}
	} else if e.Envelope.IsNull() && isUpsert {
		t.noteBlindUpsert(e, field)
	} else if isInRow && e.LacksBefore() {
		t.noteBlindUpsert(e, field[1:])
	} else if isInRow && e.IsRead && !t.hasSeenRoutedSnapshot {
		t.noteRoutedSnapshot(e, field[1:])
	}
	return t.WriteTo(ctx, names, e)
}

// deleteMovedRow deletes the row of an update from the tables that it was in before, and does not stay in.
func (t *task) deleteMovedRow(ctx context.Context, e *rowops.Event, staysIn []string) error {
	r := t.Settings.Router
	wasIn, err := r.TablesByField(e.Before, r.Field[1:])
	if err != nil {
		return nil //nolint:nilerr // the old row was refused for the same reason, so it is in no table
	}

	deletion := *e
	deletion.Operation, deletion.Row, deletion.Before = rowops.DeleteRow, e.Before, connectapi.Value{}
	left := slices.DeleteFunc(wasIn, func(name string) bool { return slices.Contains(staysIn, name) })
	return t.WriteTo(ctx, left, &deletion)
}

const routeByEnvelope = "Route change events with an envelope that has the field before " +
	"(iceberg.tables.route-field=after.FIELD), or by their topic"

// noteTombstone warns if a tombstone, which has no field to be routed by, is all that tells of a delete.
func (t *task) noteTombstone(e *rowops.Event) {
	if followsDelete := t.events.HasDeleteRecords || t.Settings.CDCField != ""; !followsDelete {
		t.Conditions.WarnOnce("", table.CodeDeletesLost,
			"the tables keep rows that topic %s has deleted, because a tombstone has no field %s that names its table. "+
				"If that is intended, set iceberg.tables.write-mode=append. Otherwise: %s. Then: %s",
			e.Origin.Topic, t.Settings.RouteField, routeByEnvelope, settings.StartAgain)
	}
}

// noteBlindUpsert is called for a change that does not say what its row was before. It warns that a row can move to another
// table unseen, unless the field of the row that names its table is part of its key.
func (t *task) noteBlindUpsert(e *rowops.Event, field []string) {
	if t.hasSeenBlindUpsert {
		return
	}
	t.hasSeenBlindUpsert = true

	if _, err := e.Key.Field(field...); err != nil || e.Key.IsNull() {
		t.Conditions.ShowOnce("", status.CodeRowsMove,
			"a row whose field %s changes will also stay in its old table, because the records do not "+
				"say what the field was before. If it can change: %s", t.Settings.RouteField, routeByEnvelope)
	}
}

// noteRoutedSnapshot warns if a table is loaded again, unless the field that names a row's table is part of its key.
func (t *task) noteRoutedSnapshot(e *rowops.Event, field []string) {
	if e.SnapshotMark() != "incremental" {
		return
	}
	t.hasSeenRoutedSnapshot = true

	if _, err := e.Key.Field(field...); err != nil || e.Key.IsNull() {
		t.Conditions.ShowOnce("", table.CodeOlderRows,
			"the source loads topic %s again. A row whose field %s has changed without an event also stays "+
				"in its old table. If changes were skipped: %s", e.Origin.Topic, t.Settings.RouteField, settings.StartAgain)
	}
}
