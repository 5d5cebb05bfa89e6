package logsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// topics is the table.Target and table.Encoder for topics that are no table streams.
type topics struct {
	warehouse *logtables.Warehouse
	options   Options
	types     map[string]iceberg.Type // by the native names that were given out
	pending   map[string]*pending     // what was applied to each table since its last commit

	lastCount atomic.Int64 // of the changes in a commit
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
	wanted := t.warehouse.Format.TypeOf(of, existing)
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
	usual := logtables.Format{}.TypeOf(of, logtables.TypeName(column.Type))
	if of.Kind == table.Untyped || rows.HasSameForm(usual, column.Type) || rows.CanWiden(usual, column.Type) {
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
		return e.Alter(ctx, &e.Contents, columns, former, nil)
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
