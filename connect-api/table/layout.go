package table

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// The names of the columns for a key and a value that have no fields.
const (
	keyColumn   = "key"
	valueColumn = "value"
)

// layoutKey has everything that a layout depends on.
type layoutKey struct {
	key, row *connectapi.Schema // nil: the change has none
}

// layout says which values of a change go into which columns.
type layout struct {
	layoutKey
	op         Op
	columns    []layoutColumn
	keyColumns int

	partial     map[string]*layout // see without
	unavailable []string           // the columns that a partial layout lacks
}

type layoutColumn struct {
	Column
	field     string
	index     int  // among the values of the key and the row
	isLimited bool // its values can be beyond the target's limits
}

// layoutOf makes the layout of a change, and first creates or alters the table if that is necessary. It returns nil for a
// delete in a table that does not exist.
func (w *targetWriter) layoutOf(ctx context.Context, table *targetTable, c *Change) (*layout, error) {
	key := keyOfLayout(c)
	l, err := newLayout(key, w.options.Limits)
	if err != nil {
		return nil, Reject(err)
	}
	existing, err := w.target.Describe(ctx, table.name)
	if err != nil {
		return nil, err
	}
	if existing == nil && table.hasExisted {
		w.task.Status.Set(lostTable(table.name, c.Record.Original.Topic))
	}
	if existing == nil && l.op == Delete {
		return nil, nil
	}
	if existing == nil {
		if existing, err = w.create(ctx, table.name, l); err != nil {
			return nil, err
		}
	}
	table.hasExisted = true
	if err := w.evolve(ctx, existing, l, c); err != nil {
		return nil, err
	}

	if len(table.layouts) >= maxCachedSchemas {
		clear(table.layouts)
	}
	table.layouts[key] = l
	return l, nil
}

func keyOfLayout(c *Change) (key layoutKey) {
	if !c.Key.IsNull() {
		key.key = c.Key.Schema()
	}
	if c.Op != Delete && !c.Row.IsNull() {
		key.row = c.Row.Schema()
	}
	return key
}

// newLayout returns a layout whose columns are named like their fields, and have no native types yet.
func newLayout(key layoutKey, limits Limits) (*layout, error) {
	l := &layout{layoutKey: key, op: Upsert}
	ofKey := fieldsOf(key.key, keyColumn)
	switch {
	case key.row == nil:
		l.op = Delete
	case key.key == nil:
		l.op = Append
	}

	for i, f := range slices.Concat(ofKey, fieldsOf(key.row, valueColumn)) {
		if !slices.ContainsFunc(ofKey, func(k Field) bool { return k.Name == f.Name }) || i < len(ofKey) {
			column := Column{Name: f.Name, Type: f.Type}
			l.columns = append(l.columns, layoutColumn{column, f.Name, i, f.Type.Contains(limits.concerns)})
		}
	}

	l.keyColumns = len(ofKey)
	if len(l.columns) == 0 || key.key != nil && l.keyColumns == 0 {
		return nil, errors.New("the record's key or value has no fields, so it has no columns")
	}
	return l, nil
}

// fieldsOf returns the fields of a key or a row, or one with the given name if it has none. The schema may be nil.
func fieldsOf(s *connectapi.Schema, name string) []Field {
	if s == nil {
		return nil
	}

	t := TypeOf(s)
	if HasColumns(s) {
		return t.Fields
	}
	return []Field{{name, t}}
}

// appendValues appends the values of the fields of a change's key and row.
func (l *layout) appendValues(dst []connectapi.Value, c *Change) ([]connectapi.Value, error) {
	dst, keyErr := appendFields(dst, l.key, c.Key.Encoded())
	dst, rowErr := appendFields(dst, l.row, c.Row.Encoded())
	return dst, cmp.Or(keyErr, rowErr)
}

// appendFields appends the values that go with the result of fieldsOf.
func appendFields(dst []connectapi.Value, s *connectapi.Schema, encoded []byte) ([]connectapi.Value, error) {
	if s == nil {
		return dst, nil
	}
	if !HasColumns(s) {
		return append(dst, connectapi.NewValue(s, encoded)), nil
	}

	in := connectapi.NewReader(encoded)
	for _, f := range s.Fields() {
		dst = append(dst, in.Value(f.Schema))
	}
	return dst, in.Err()
}

// without returns the layout without the columns that have these indexes. It is the same for the same indexes.
func (l *layout) without(indexes []int) *layout {
	id := fmt.Sprint(indexes)
	if partial := l.partial[id]; partial != nil {
		return partial
	}

	partial := &layout{layoutKey: l.layoutKey, op: l.op, keyColumns: l.keyColumns}
	for i, column := range l.columns {
		if slices.Contains(indexes, i) {
			partial.unavailable = append(partial.unavailable, column.Name)
		} else {
			partial.columns = append(partial.columns, column)
		}
	}

	if l.partial == nil || len(l.partial) >= maxCachedSchemas {
		l.partial = map[string]*layout{}
	}
	l.partial[id] = partial
	return partial
}

// create creates a table for a layout, and returns what the target has then. Another task may create it at the same time.
func (w *targetWriter) create(ctx context.Context, name string, l *layout) (*Definition, error) {
	wanted := &Definition{Name: name}
	for i, column := range l.columns {
		if column.Type.Kind == Untyped && i < l.keyColumns {
			return nil, Reject(fmt.Errorf("the key field %q is null", column.field))
		}
		if column.Type.Kind == Untyped {
			continue
		}

		native, err := w.target.NativeType(column.Type, "")
		if err != nil {
			return nil, fmt.Errorf("column %s: %w", column.Name, err)
		}
		wanted.Columns = append(wanted.Columns, Column{Name: column.Name, Native: native, Type: column.Type})
		if i < l.keyColumns {
			wanted.Key = append(wanted.Key, column.Name)
		}
	}
	if len(wanted.Columns) == 0 {
		return nil, Reject(errors.New("all fields of the record are null, so no table can be created for it"))
	}

	createErr := w.target.Create(ctx, wanted)
	existing, err := w.target.Describe(ctx, name)
	if err != nil || existing == nil {
		return nil, fmt.Errorf("creating it: %w", cmp.Or(createErr, err, errors.New("the target does not show it")))
	}
	return existing, nil
}

// evolve alters a table so that it has the columns of a layout, and gives those the names and types that the target has.
func (w *targetWriter) evolve(ctx context.Context, table *Definition, l *layout, c *Change) error {
	var fields, names []string
	for _, column := range l.columns {
		fields = append(fields, column.field)
	}
	for _, column := range table.Columns {
		names = append(names, column.Name)
	}

	var columns []layoutColumn
	for i, column := range l.columns {
		var existing string
		if at := MatchColumn(column.field, fields, names); at >= 0 {
			column.Name, existing = table.Columns[at].Name, table.Columns[at].Native
		}

		switch column.Native = existing; {
		case column.Type.Kind == Untyped, l.op == Delete:
		case existing == "" && w.options.IgnoresNewFields:
			w.task.Status.Set(ignoredField(table.Name, column.field))
		default:
			if err := w.alter(ctx, table.Name, &column.Column, c); err != nil {
				return err
			}
		}
		if column.Native != "" || i < l.keyColumns { // a null needs no column
			columns = append(columns, column)
		}
	}

	if len(columns) == 0 && w.options.IgnoresNewFields {
		return Reject(errors.New("it has a column for none of the record's fields. Check the connector's value.converter"))
	}
	l.columns = columns
	return checkKey(table, l)
}

// alter adds or widens a column if that is necessary, and sets its native type. That is empty if the column does not exist yet.
func (w *targetWriter) alter(ctx context.Context, table string, column *Column, c *Change) error {
	existing := column.Native
	native, err := w.target.NativeType(column.Type, existing)
	if err != nil {
		err = fmt.Errorf("column %s has the type %q, and its field %s: %w", column.Name, existing, column.Type, err)
		return &Error{Table: table, Remedy: connectapi.Remedy{Action: connectapi.ActionRebuildFromSnapshot}, Err: err}
	}
	if column.Native = native; native == existing {
		return nil
	}

	if err := w.target.Alter(ctx, table, Alteration{Column: *column, From: existing}); err != nil {
		now, _ := w.target.Describe(ctx, table) // another task may have done the same
		isDone := func(other Column) bool { return other.Name == column.Name && other.Native == native }
		if now == nil || !slices.ContainsFunc(now.Columns, isDone) {
			return fmt.Errorf("giving column %s the type %s: %w", column.Name, native, err)
		}
	}

	if existing == "" && column.Type.Schema.HasDefault() {
		reason := "they have null in the new column " + column.Name + ", which has a default in the source"
		w.task.Status.Set(OlderRows(table, c.Record.Original.Topic, reason))
	}
	return nil
}

// checkKey returns an error unless a table and a layout have the same key.
func checkKey(table *Definition, l *layout) error {
	var key []string
	for _, column := range l.columns[:l.keyColumns] {
		key = append(key, column.Name)
	}
	if slices.Equal(slices.Sorted(slices.Values(key)), slices.Sorted(slices.Values(table.Key))) {
		return nil
	}

	return &Error{
		Table:  table.Name,
		Remedy: connectapi.Remedy{Action: connectapi.ActionRebuildFromSnapshot},
		Err: fmt.Errorf("its key is (%s), but that of the record is (%s). If the source has got another key, rebuild the table",
			strings.Join(table.Key, ", "), strings.Join(key, ", ")),
	}
}
