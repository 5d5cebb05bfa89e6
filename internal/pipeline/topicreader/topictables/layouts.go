package topictables

import (
	"errors"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
)

// layout maps the fields of one struct schema to the columns of a table.
type layout struct {
	schema    *connectapi.Schema
	cells     []cell // for the columns from Table.firstField on
	isLearned bool   // the table has a column for each field that has a type

	// roundsIntegers is true for each field of integers that has only a column of doubles. It ends with the last of them.
	roundsIntegers []bool
}

// cell is where a column gets its value.
type cell struct {
	field     int              // -1: the column is null
	convert   table.AppendFunc // nil: the value is copied
	hasLength bool

	leavesOut func(connectapi.Value) bool // reports whether a value belongs into another column; may be nil
	check     valueCheck                  // may be nil
}

func (t *Table) forgetLayouts() { t.layouts, t.lastLayout = map[*connectapi.Schema]*layout{}, nil }

func (t *Table) knownLayout(schema *connectapi.Schema) *layout {
	if t.lastLayout == nil || t.lastLayout.schema != schema {
		t.lastLayout = t.layouts[schema]
	}
	return t.lastLayout
}

// hasLearned reports whether the table has columns for all values of a row.
func (t *Table) hasLearned(row connectapi.Value) bool {
	l := t.knownLayout(row.Schema())
	if l == nil || !l.isLearned {
		return false
	}

	in := row.Reader()
	for i, isRounded := range l.roundsIntegers {
		if v := in.Value(l.schema.Fields()[i].Schema); isRounded && isLongInteger(v) {
			return false
		}
	}
	return true
}

// layoutFor returns the layout of a row or of a key. It leaves out the fields for which the table has no column.
func (t *Table) layoutFor(schema *connectapi.Schema) (*layout, error) {
	if l := t.knownLayout(schema); l != nil {
		return l, nil
	}

	l := &layout{schema: schema, cells: slices.Repeat([]cell{{field: -1}}, len(t.Columns)-t.firstField())}
	for i, f := range schema.Fields() {
		from, own := table.TypeOf(f.Schema), t.columnsOf(t.Columns, f.Name)
		if len(own) == 0 {
			continue
		}

		at := slices.IndexFunc(own, func(column int) bool {
			has := t.Columns[column].Schema.Schema
			return from.Kind == table.Untyped || join(has, columnSchemaOf(from)).Equal(has)
		})
		if at < 0 {
			return nil, fmt.Errorf("its field %s has the type %s, which does not fit its column", f.Name, from)
		}

		c := t.setCell(l, i, own[at])
		if from.Kind != table.Int64 || t.Columns[own[at]].Schema.Type() != connectapi.TypeFloat64 {
			continue
		}
		if exact := exactColumn(t.Columns, own, columnSchemaOf(from)); exact >= 0 {
			c.leavesOut = isLongInteger
			t.setCell(l, i, exact).leavesOut = func(v connectapi.Value) bool { return !isLongInteger(v) }
		} else {
			l.roundsIntegers = append(l.roundsIntegers, make([]bool, i+1-len(l.roundsIntegers))...)
			l.roundsIntegers[i] = true
		}
	}

	if len(t.layouts) >= maxLayouts {
		t.forgetLayouts()
	}
	t.layouts[schema] = l
	return l, nil
}

// setCell has a column take the values of a field.
func (t *Table) setCell(l *layout, field, column int) *cell {
	from, to := table.TypeOf(l.schema.Fields()[field].Schema), table.TypeOf(t.Columns[column].Schema.Schema)
	c := &l.cells[column-t.firstField()]
	*c = cell{field: field, hasLength: from.IsText() || from.Schema.Type() == connectapi.TypeBytes}
	if from.Kind != table.Untyped {
		c.convert = conversionOf(from, to)
	}
	if t.HasEvents && t.isSent(column) {
		c.check = checkFor(from, to)
	}
	return c
}

// isSent reports whether the targets get the values of a column, their hashes, or fields within them.
func (t *Table) isSent(column int) bool {
	mask := t.settings.rules.MaskOf(&t.Table, column)
	return mask == "" || mask == "hash" || t.settings.rules.ExtractsFrom(&t.Table, column)
}

var noFields = connectapi.NewValue(connectapi.NewStruct("").MustBuild(), []byte{})

// encode makes a row of the table from a struct of an event.
func (t *Table) encode(row *sourcedb.Row, e *Event, v connectapi.Value) error {
	l, err := t.layoutFor(v.Schema())
	if err != nil {
		return err
	}

	in, fields := v.Reader(), v.Schema().Fields()
	values := t.values[:0]
	for i := range fields {
		values = append(values, in.Value(fields[i].Schema))
	}
	if t.values = values; in.Err() != nil {
		return in.Err()
	}

	if row.Data, row.Ends, row.Unavailable = row.Data[:0], row.Ends[:0], row.Unavailable[:0]; !t.HasEvents {
		if err := t.encodePlace(row, e); err != nil {
			return err
		}
	}

	data, ends, mayLackValues := row.Data, row.Ends, t.IsOrdered() && e.op != table.Read
	for _, c := range l.cells {
		if c.check != nil {
			if err := c.check(t, e, fields[c.field].Name, values[c.field]); err != nil {
				return err
			}
		}

		switch {
		case c.field < 0:
			data = connectapi.AppendNull(data)
		case mayLackValues && (t.settings.reader.IsPlaceholder(values[c.field]) ||
			slices.Contains(e.Unavailable, fields[c.field].Name)):
			data, row.Unavailable = connectapi.AppendNull(data), append(row.Unavailable, len(ends))
		case values[c.field].IsNull(), c.leavesOut != nil && c.leavesOut(values[c.field]):
			data = connectapi.AppendNull(data)
		case c.convert != nil:
			data, err = c.convert(connectapi.AppendNotNull(data), values[c.field])
			if errors.Is(err, errRounded) {
				if err := t.checkRounded(len(ends)); err != nil {
					return err
				}
			} else if err != nil { // it may quote the value
				return fmt.Errorf("the value of its field %s does not fit its column", fields[c.field].Name)
			}
		case c.hasLength:
			data = connectapi.AppendBytes(connectapi.AppendNotNull(data), values[c.field].Encoded())
		default:
			data = append(connectapi.AppendNotNull(data), values[c.field].Encoded()...)
		}
		ends = append(ends, len(data))
	}
	row.Data, row.Ends = data, ends
	return nil
}

// encodePlace begins a row with the columns in placeNames.
func (t *Table) encodePlace(row *sourcedb.Row, e *Event) (err error) {
	data := connectapi.AppendString(connectapi.AppendNotNull(row.Data), t.ShownTopic)
	row.Ends = append(row.Ends, len(data))
	for _, n := range [...]int64{int64(e.Partition), e.Offset, e.Stamp.Sent} {
		data = connectapi.AppendInt(connectapi.AppendNotNull(data), n)
		row.Ends = append(row.Ends, len(data))
	}

	switch schema := e.Key.Schema(); {
	case e.Key.IsNull() || !t.keepsKey:
		data = connectapi.AppendNull(data)
	case schema == nil || schema.Type() == connectapi.TypeString:
		data = connectapi.AppendBytes(connectapi.AppendNotNull(data), e.Key.Encoded())
	default:
		if schema != t.keySchema {
			t.keySchema, t.appendKey = schema, conversionOf(table.TypeOf(schema), table.TypeOf(textSchema))
		}
		data, err = t.appendKey(connectapi.AppendNotNull(data), e.Key)
	}
	row.Data, row.Ends = data, append(row.Ends, len(data))
	return err
}
