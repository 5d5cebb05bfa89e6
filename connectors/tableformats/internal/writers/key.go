package writers

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/schemas"
	"github.com/penstockio/penstock/connectors/tableformats/internal/status"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// notePartialKey warns if the id columns are only a part of a record's key. Other columns may be another unique key.
func (w *Writer) notePartialKey(e *rowops.Event) {
	key := e.Key.Schema()
	if len(w.IDColumns) == 0 || key == nil || key.Type() != connectapi.TypeStruct {
		return
	}

	names := rowops.NamesOf(key.Fields())
	leftOut := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(w.IDColumns, func(column string) bool { return w.IsSameName(column, name) })
	})
	if len(leftOut) > 0 && len(names)-len(leftOut) == len(w.IDColumns) {
		w.set.Conditions.WarnOnce(w.Name, status.CodePartialKey,
			"the id columns of table %s leave %.200s out of the key of topic %s, so rows that differ only in that replace "+
				"and delete each other. That is harmless if the rest is unique. Otherwise set "+
				"iceberg.table.%[1]s.id-columns=%.200[4]s, and rebuild the table (penstock lake drop --help)",
			w.Name, strings.Join(leftOut, ", "), e.Origin.Topic, strings.Join(names, ","))
	}
}

// keyOf returns the key of a record's row, or nil if it has none.
func (w *Writer) keyOf(t *tables.Table, e *rowops.Event, fields []connectapi.Field) (*rows.Projection, error) {
	ids, err := w.KeyIDs(t.Schema(), e, fields)
	if err != nil || len(ids) == 0 || e.Operation == rowops.AppendRow {
		return nil, err
	}

	if w.Settings.DeleteMode == "equality" {
		if err := cmp.Or(schemas.CheckHasNoFloats(t.Schema(), ids), schemas.CheckEqualityDeletes(t.Spec(), ids)); err != nil {
			return nil, err
		}
	}

	name := fmt.Sprint(ids)
	if w.keys[name] == nil {
		if w.keys[name], err = w.Layout.Project(ids); err != nil {
			return nil, fmt.Errorf("finding the columns of the key: %w", err)
		}
	}
	return w.keys[name], nil
}

// keyConverter returns a converter from values of a schema to a key.
func (w *Writer) keyConverter(key *rows.Projection, schema *connectapi.Schema) (*rows.Converter, error) {
	switch {
	case schema == nil:
		return nil, errors.New("the record deletes a row, but its key is null")
	case schema.Type() != connectapi.TypeStruct:
		return rows.NewValueConverter(key.Layout, schema)
	}
	return w.structKeyConverter(key, schema, schema.Fields(), nil)
}

// structKeyConverter is keyConverter for a struct whose fields have these names in the table. It may lack the fields that are
// known to be null.
func (w *Writer) structKeyConverter(
	key *rows.Projection, schema *connectapi.Schema, fields []connectapi.Field, nulls []string,
) (*rows.Converter, error) {
	var chosen []connectapi.Field
	for _, name := range key.Names() {
		i := slices.IndexFunc(fields, func(f connectapi.Field) bool { return w.IsSameName(f.Name, name) })
		if i >= 0 {
			chosen = append(chosen, fields[i])
		} else if !slices.ContainsFunc(nulls, func(null string) bool { return w.IsSameName(null, name) }) {
			return nil, fmt.Errorf("the record has no field %s, which is a column of the key", name)
		}
	}
	return rows.NewConverter(key.Layout, schema, chosen, w.Settings.IgnoreCase)
}

// checkKey returns an error if the key of a row, which add has converted, is not the key of its record. That happens if a column
// of the key is masked, truncated or cast in the value alone. Rows could then replace each other, and no delete would find them.
//
// Id columns need not be the record's key. If they are not, it only notes that tombstones must not be applied.
func (w *Writer) checkKey(s *shape, e *rowops.Event) error {
	if s.ownKey == nil || e.Key.IsNull() {
		return nil
	}

	t := w.set
	key, err := s.ownKey.Convert(t.ownKey[:0], e.Key)
	if err != nil {
		return nil //nolint:nilerr // a delete with this key fails with that error
	}
	if t.ownKey = key; bytes.Equal(key, t.key) || t.placeholders.In(t.key) != nil {
		return nil
	}
	if len(w.IDColumns) > 0 {
		w.strayKeys[e.Origin.Topic] = true
		return nil
	}

	return fmt.Errorf("the row has other values in %s than the record's key, as after a mask or a cast, so rows could "+
		"replace each other and deletes would miss them. Change the key in the same way, or choose another key with "+
		"message.key.columns in the source. If the row's values still identify it, name these columns in "+
		"iceberg.tables.default-id-columns",
		strings.Join(s.Key.Names(), ", "))
}

// hasStrayKeys reports whether the keys of a topic's records are known to differ from the id columns of their rows.
func (w *Writer) hasStrayKeys(topic string) bool {
	return w.strayKeys[topic] || w.progress.StrayKeys[topic]
}

var errStrayKey = errors.New("the record deletes the row with its key, but the keys of this topic are not the values of the id " +
	"columns. Make them so, or have deletes come with their row, as with delete.tombstone.handling.mode=rewrite")

// noteChangingIDColumns is called for a change event that does not say what its row was before. It warns if that is applied by
// columns which the source lets change without a delete.
func (w *Writer) noteChangingIDColumns(e *rowops.Event) {
	key := e.Key.Schema()
	if key == nil || key.Type() != connectapi.TypeStruct || w.set.Conditions.HasWarned(w.Name, status.CodeChangingID) {
		return
	}

	for _, column := range w.IDColumns {
		if !slices.ContainsFunc(key.Fields(), func(f connectapi.Field) bool { return w.IsSameName(f.Name, column) }) {
			w.set.Conditions.ShowOnce(w.Name, status.CodeChangingID,
				"table %s has a row twice if its id column %s changes, because that is not in the key of topic %s, and "+
					"the records do not say what it was before. If it can change, name it in message.key.columns of the "+
					"source, or send whole events with their field before", w.Name, column, e.Origin.Topic)
			return
		}
	}
}

// changedKey returns the key that a row had before an update, or nil if that is the same or not known. A source sends a
// delete for a change of the record's key, but knows nothing of other id columns.
func (w *Writer) changedKey(s *shape, e *rowops.Event) rows.Row {
	if e.LacksBefore() && len(w.IDColumns) > 0 {
		w.noteChangingIDColumns(e)
	}

	isOwnKey := len(w.IDColumns) > 0 || e.Key.IsNull()
	if !isOwnKey || !rowops.IsPresentStruct(e.Before) {
		return nil
	}

	// Without a schema, before and after may have different fields.
	converter, err := w.keyConverter(s.Key, e.Before.Schema())
	if err != nil {
		return nil
	}
	old, err := converter.Convert(nil, e.Before)
	if err != nil || bytes.Equal(old, w.set.key) {
		return nil
	}
	return old
}
