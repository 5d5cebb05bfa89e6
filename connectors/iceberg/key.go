package iceberg

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table/infer"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// keyNames returns the names of the fields that identify a record's row, or nil if neither it nor the configuration says.
func (w *writer) keyNames(e *event) []string {
	key := e.key.Schema()
	if len(w.idColumns) > 0 || e.operation == appendRow || key == nil || key.Type() != connectapi.TypeStruct {
		return w.idColumns
	}
	return namesOf(key.Fields())
}

// isUntyped reports whether a field of a key without a schema is null. The row then lacks that field.
func isUntyped(f connectapi.Field) bool { return infer.IsUntyped(f.Schema) }

// nullsOf returns the names of the fields of a key for which isUntyped is true.
func nullsOf(key *connectapi.Schema) (names []string) {
	if key == nil {
		return nil
	}

	for _, f := range key.Fields() {
		if isUntyped(f) {
			names = append(names, f.Name)
		}
	}
	return names
}

// notePartialKey warns if the id columns are only a part of a record's key. Other columns may be another unique key.
func (w *writer) notePartialKey(e *event) {
	key := e.key.Schema()
	if len(w.idColumns) == 0 || key == nil || key.Type() != connectapi.TypeStruct {
		return
	}

	names := namesOf(key.Fields())
	leftOut := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return slices.ContainsFunc(w.idColumns, func(column string) bool { return w.isSameName(column, name) })
	})
	if len(leftOut) > 0 && len(names)-len(leftOut) == len(w.idColumns) {
		w.task.status.warnOnce(w.name, codePartialKey, "the id columns of table %s leave %.200s out of the key of topic %s, so rows that "+
			"differ only in that replace and delete each other. That is harmless if the rest is unique. Otherwise set "+
			"iceberg.table.%[1]s.id-columns=%.200[4]s, and rebuild the table (penstock lake drop --help)",
			w.name, strings.Join(leftOut, ", "), e.origin.Topic, strings.Join(names, ","))
	}
}

// keyIDs returns the sorted ids of the columns that identify a record's row. fields are those of the row with the names of
// their columns, or nil if these are the same.
func (w *writer) keyIDs(schema *iceberg.Schema, e *event, fields []connectapi.Field) (ids []int, err error) {
	names := w.keyNames(e)
	if len(names) == 0 {
		return slices.Sorted(slices.Values(schema.IdentifierFieldIDs)), nil
	}

	columns := schema.Fields()
	for _, name := range names {
		if i := slices.IndexFunc(fields, func(f connectapi.Field) bool { return f.Index == e.row.Schema().FieldIndex(name) }); i >= 0 {
			name = fields[i].Name
		}

		i := slices.IndexFunc(columns, func(c iceberg.NestedField) bool { return w.isSameName(c.Name, name) })
		if i < 0 && slices.Contains(nullsOf(e.key.Schema()), name) {
			return nil, fmt.Errorf("the key's field %s is null, and the table has no such column yet. "+
				"A null does not tell its type: add the column, or give the records a schema", name)
		}
		if i < 0 {
			return nil, fmt.Errorf("the key has the field %s, but rows have no such column. Add it to the value with a transform, "+
				"or name columns that exist in iceberg.tables.default-id-columns", name)
		}
		ids = append(ids, columns[i].ID)
	}
	slices.Sort(ids)
	return ids, nil
}

// identifiersOf returns a key if Iceberg allows it as the identifier fields of a table, and otherwise nil.
func identifiersOf(columns []iceberg.NestedField, key []int) []int {
	for _, column := range columns {
		_, isPrimitive := column.Type.(iceberg.PrimitiveType)
		if slices.Contains(key, column.ID) && (!column.Required || !isPrimitive || isFloat(column.Type)) {
			return nil
		}
	}
	return key
}

func isFloat(t iceberg.Type) bool {
	return t == iceberg.PrimitiveTypes.Float32 || t == iceberg.PrimitiveTypes.Float64
}

// keyOf returns the key of a record's row, or nil if it has none.
func (w *writer) keyOf(t *tables.Table, e *event, fields []connectapi.Field) (*rows.Projection, error) {
	ids, err := w.keyIDs(t.Schema(), e, fields)
	if err != nil || len(ids) == 0 || e.operation == appendRow {
		return nil, err
	}

	if w.task.settings.DeleteMode == "equality" {
		if err := cmp.Or(checkHasNoFloats(t.Schema(), ids), checkEqualityDeletes(t.Spec(), ids)); err != nil {
			return nil, err
		}
	}

	name := fmt.Sprint(ids)
	if w.keys[name] == nil {
		if w.keys[name], err = w.layout.Project(ids); err != nil {
			return nil, fmt.Errorf("finding the columns of the key: %w", err)
		}
	}
	return w.keys[name], nil
}

func checkHasNoFloats(schema *iceberg.Schema, key []int) error {
	for _, id := range key {
		if column, _ := schema.FindFieldByID(id); isFloat(column.Type) {
			return fmt.Errorf("the key's column %s has the type %s, by which Iceberg allows no equality deletes. "+
				"Use iceberg.tables.delete-mode=position", column.Name, column.Type)
		}
	}
	return nil
}

// checkEqualityDeletes returns an error unless the columns of a key tell its partition.
func checkEqualityDeletes(spec iceberg.PartitionSpec, key []int) error {
	for _, field := range spec.Fields() {
		if !slices.Contains(key, field.SourceID()) {
			return fmt.Errorf("the partition field %s is not computed from the key, so an equality delete would miss "+
				"a row that moves. Use iceberg.tables.delete-mode=position", field.Name)
		}
	}
	return nil
}

// keyConverter returns a converter from values of a schema to a key.
func (w *writer) keyConverter(key *rows.Projection, schema *connectapi.Schema) (*rows.Converter, error) {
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
func (w *writer) structKeyConverter(
	key *rows.Projection, schema *connectapi.Schema, fields []connectapi.Field, nulls []string,
) (*rows.Converter, error) {
	var chosen []connectapi.Field
	for _, name := range key.Names() {
		i := slices.IndexFunc(fields, func(f connectapi.Field) bool { return w.isSameName(f.Name, name) })
		if i >= 0 {
			chosen = append(chosen, fields[i])
		} else if !slices.ContainsFunc(nulls, func(null string) bool { return w.isSameName(null, name) }) {
			return nil, fmt.Errorf("the record has no field %s, which is a column of the key", name)
		}
	}
	return rows.NewConverter(key.Layout, schema, chosen, w.task.settings.IgnoreCase)
}

func (w *writer) isSameName(a, b string) bool {
	return a == b || w.task.settings.IgnoreCase && strings.EqualFold(a, b)
}

// checkKey returns an error if the key of a row, which add has converted, is not the key of its record. That happens if a column
// of the key is masked, truncated or cast in the value alone. Rows could then replace each other, and no delete would find them.
//
// Id columns need not be the record's key. If they are not, it only notes that tombstones must not be applied.
func (w *writer) checkKey(s *shape, e *event) error {
	if s.ownKey == nil || e.key.IsNull() {
		return nil
	}

	t := w.task
	key, err := s.ownKey.Convert(t.ownKey[:0], e.key)
	if err != nil {
		return nil //nolint:nilerr // a delete with this key fails with that error
	}
	if t.ownKey = key; bytes.Equal(key, t.key) || t.placeholders.in(t.key) != nil {
		return nil
	}
	if len(w.idColumns) > 0 {
		w.strayKeys[e.origin.Topic] = true
		return nil
	}

	return fmt.Errorf("the row has other values in %s than the record's key, as after a mask or a cast, so rows could replace each "+
		"other and deletes would miss them. Change the key in the same way, or choose another key with message.key.columns in the "+
		"source. If the row's values still identify it, name these columns in iceberg.tables.default-id-columns",
		strings.Join(s.key.Names(), ", "))
}

// hasStrayKeys reports whether the keys of a topic's records are known to differ from the id columns of their rows.
func (w *writer) hasStrayKeys(topic string) bool {
	return w.strayKeys[topic] || w.progress.StrayKeys[topic]
}

var errStrayKey = errors.New("the record deletes the row with its key, but the keys of this topic are not the values of the id " +
	"columns. Make them so, or have deletes come with their row, as with delete.tombstone.handling.mode=rewrite")

// noteChangingIDColumns is called for a change event that does not say what its row was before. It warns if that is applied by
// columns which the source lets change without a delete.
func (w *writer) noteChangingIDColumns(e *event) {
	key := e.key.Schema()
	if key == nil || key.Type() != connectapi.TypeStruct || w.task.status.hasWarned(w.name, codeChangingID) {
		return
	}

	for _, column := range w.idColumns {
		if !slices.ContainsFunc(key.Fields(), func(f connectapi.Field) bool { return w.isSameName(f.Name, column) }) {
			w.task.status.showOnce(w.name, codeChangingID, "table %s has a row twice if its id column %s changes, because that is "+
				"not in the key of topic %s, and the records do not say what it was before. If it can change, name it in "+
				"message.key.columns of the source, or send whole events with their field before", w.name, column, e.origin.Topic)
			return
		}
	}
}

// changedKey returns the key that a row had before an update, or nil if that is the same or not known. A source sends a
// delete for a change of the record's key, but knows nothing of other id columns.
func (w *writer) changedKey(s *shape, e *event) rows.Row {
	if e.lacksBefore() && len(w.idColumns) > 0 {
		w.noteChangingIDColumns(e)
	}

	isOwnKey := len(w.idColumns) > 0 || e.key.IsNull()
	if !isOwnKey || !isPresentStruct(e.before) {
		return nil
	}

	// Without a schema, before and after may have different fields.
	converter, err := w.keyConverter(s.key, e.before.Schema())
	if err != nil {
		return nil
	}
	old, err := converter.Convert(nil, e.before)
	if err != nil || bytes.Equal(old, w.task.key) {
		return nil
	}
	return old
}
