package logsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/iceberg/internal/logtables"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
)

// topics is the table.Target for topics that are no table streams.
type topics struct {
	warehouse *logtables.Warehouse
	options   Options
	types     map[string]iceberg.Type // by the native names that were given out
	pending   map[string]*pending     // by table
}

// pending is what was applied to a table since its last commit.
type pending struct {
	logtables.Changes
	contents logtables.Contents // whose columns the rows have
}

func newTopics(w *logtables.Warehouse, o Options) *topics {
	return &topics{warehouse: w, options: o, types: map[string]iceberg.Type{}, pending: map[string]*pending{}}
}

func (t *topics) table(name string) *logtables.Table {
	if t.options.IsOneTable {
		name = ""
	}
	return t.warehouse.Table(name)
}

func (t *topics) nameOf(columnType iceberg.Type) string {
	name := logtables.TypeName(columnType)
	t.types[name] = columnType
	return name
}

func (t *topics) Close(context.Context) error { return t.warehouse.Close() }

// Describe shows no key if that is in the values, since the toolkit then takes the rows for appended ones.
func (t *topics) Describe(ctx context.Context, name string) (*table.Definition, error) {
	v, err := t.table(name).Load(ctx)
	switch {
	case err != nil, !v.Exists():
		return nil, err
	case v.Replica != nil:
		return nil, errors.New("it is a replica of a pipeline. Write into another folder")
	}

	d := &table.Definition{Name: name, Key: v.Key}
	if fields := t.options.KeyFields; len(fields) > 0 {
		if d.Key = nil; !slices.Equal(fields, v.Key) {
			return nil, fmt.Errorf("its key is (%s), but the connector's is (%s). Correct that, or write into another folder",
				strings.Join(v.Key, ", "), strings.Join(fields, ", "))
		}
	}
	for _, c := range v.Columns {
		d.Columns = append(d.Columns, table.Column{Name: c.Name, Native: t.nameOf(c.Type)})
	}
	return d, nil
}

func (t *topics) NativeType(of *table.Type, existing string) (string, error) {
	wanted := logtables.TypeOf(of)
	if existing == "" || rows.CanWiden(t.types[existing], wanted) {
		return t.nameOf(wanted), nil
	}
	from, wasDecimal := t.types[existing].(iceberg.DecimalType)
	_, err := converterFor(iceberg.NestedField{Name: "value", Type: t.types[existing]}, of)
	if err != nil || wasDecimal && of.HasScale && of.Scale > from.Scale() {
		return "", errors.New("no type holds both. Convert the field with the transform Cast, or remove the table's folder and resync")
	}
	return existing, nil
}

// converterFor returns what converts some values for a column, whose type may be another than the usual one.
func converterFor(column iceberg.NestedField, of *table.Type) (rows.AppendFunc, error) {
	if usual := logtables.TypeOf(of); of.Kind == table.Untyped || rows.HasSameForm(usual, column.Type) || rows.CanWiden(usual, column.Type) {
		return rows.ExactConverter(column.Name, of), nil
	}

	converter, err := rows.NewValueConverter(logtables.Columns{column}.Layout(), of.Schema)
	return func(dst []byte, v connectapi.Value) ([]byte, error) { return converter.Convert(dst, v) }, err
}

func (t *topics) Create(ctx context.Context, d *table.Definition) error {
	key := slices.Concat(d.Key, t.options.KeyFields)
	var columns logtables.Columns
	for _, c := range d.Columns {
		columns = append(columns, iceberg.NestedField{Name: c.Name, Type: t.types[c.Native], Required: slices.Contains(key, c.Name)})
	}
	for _, name := range key {
		if columns.Index(name) < 0 {
			return table.Reject(fmt.Errorf("the record has no key field %q. Check the connector's value.converter", name))
		}
	}

	return t.table(d.Name).Change(ctx, func(e *logtables.Edit) error {
		if e.Exists() {
			return logtables.ErrUnchanged
		}
		e.Contents = logtables.NewContents(columns, key)
		return e.CheckNames(columns)
	})
}

var errChanged = errors.New("somebody has dropped or altered it. Its records will be written again")

func (t *topics) Alter(ctx context.Context, name string, a table.Alteration) error {
	return t.table(name).Change(ctx, func(e *logtables.Edit) error {
		var former []string
		for _, c := range e.Columns {
			former = append(former, c.Name)
		}

		columns, wanted := slices.Clone(e.Columns), t.types[a.Native]
		switch i := columns.Index(a.Name); {
		case e.Exists() && i < 0:
			columns, former = append(columns, iceberg.NestedField{Name: a.Name, Type: wanted}), append(former, "")
		case e.Exists() && rows.CanWiden(columns[i].Type, wanted):
			columns[i].Type = wanted
		default:
			return errChanged
		}
		return e.Alter(ctx, &e.Contents, columns, former)
	})
}

func (t *topics) Truncate(ctx context.Context, name string) error {
	return t.table(name).Change(ctx, func(e *logtables.Edit) error {
		if len(e.Files) == 0 {
			return logtables.ErrUnchanged
		}
		e.Op = logtables.Overwrite
		clear(e.Files)
		return nil
	})
}

// Apply converts a batch, and keeps it for the commit.
func (t *topics) Apply(ctx context.Context, b *table.Batch) error {
	p := t.pending[b.Table]
	if p == nil {
		v, err := t.table(b.Table).Load(ctx)
		if err != nil {
			return err
		}
		p = &pending{contents: v.Contents}
		t.pending[b.Table] = p
	}

	err := p.add(b)
	if err != nil && !table.IsRejection(err) {
		delete(t.pending, b.Table)
	}
	return err
}

// source is where a column gets its values from.
type source struct {
	index   int             // in the rows of a batch
	convert rows.AppendFunc // nil: the batch lacks the column
}

func (p *pending) add(b *table.Batch) (err error) {
	columns := p.contents.Columns
	sources, isGiven := make([]source, len(columns)), make([]bool, len(columns))
	for index, c := range b.Columns {
		i := columns.Index(c.Name)
		if i < 0 {
			return errChanged
		}
		if sources[i].convert, err = converterFor(columns[i], c.Type); err != nil {
			return table.Reject(err)
		}
		sources[i].index, isGiven[i] = index, true
	}
	if b.Op != table.Upsert || len(b.Columns) == len(columns) {
		isGiven = nil
	}

	// A rejected batch must leave nothing, so all rows are converted before the first is added.
	const usualGrowth, maxPresizedBytes = 8, 32 << 20 // a field grows as when a varint becomes 8 bytes
	size := len(b.Rows) * len(columns) * usualGrowth
	for _, values := range b.Rows {
		for _, v := range values {
			size += len(v.Encoded())
		}
	}
	all, ends := make(rows.Row, 0, min(size, maxPresizedBytes)), make([]int, len(b.Rows))
	for n, values := range b.Rows {
		if all, err = appendRow(all, columns, sources, values, b.Op); err != nil {
			return table.Reject(err)
		}
		ends[n] = len(all)
	}

	var key rows.Row
	p.Grow(len(ends))
	start, keyIndexes := 0, p.contents.KeyIndexes()
	for _, end := range ends {
		row := all[start:end]
		switch key, start = logtables.AppendKey(key[:0], row, keyIndexes), end; {
		case keyIndexes == nil:
			p.Append(row)
		case b.Op == table.Delete:
			p.Delete(key)
		default:
			p.Upsert(key, row, isGiven)
		}
	}
	return nil
}

func appendRow(dst rows.Row, columns logtables.Columns, sources []source, values []connectapi.Value, op table.Op) (_ rows.Row, err error) {
	for i, s := range sources {
		switch {
		case s.convert != nil && !values[s.index].IsNull():
			if dst, err = s.convert(dst, values[s.index]); err != nil {
				return nil, err
			}
		case columns[i].Required && op != table.Delete:
			return nil, fmt.Errorf("column %s is required, but the record has no value for it", columns[i].Name)
		default:
			dst = dst.Append(nil)
		}
	}
	return dst, nil
}

// Commit implements table.Committer.
func (t *topics) Commit(ctx context.Context, name string) error {
	p := t.pending[name]
	if delete(t.pending, name); p == nil {
		return nil
	}

	return t.table(name).Change(ctx, func(e *logtables.Edit) error {
		if !e.Exists() || !e.Columns.Equal(p.contents.Columns) || !slices.Equal(e.Key, p.contents.Key) {
			return errChanged
		}
		return e.Apply(ctx, &e.Contents, &p.Changes)
	})
}
