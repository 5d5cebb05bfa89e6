package writers

import (
	"context"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
)

// A key may have fields that its row lacks, such as the one by which ByLogicalTableRouter tells shards apart. A table can
// only find rows by its columns, so such fields are added to the row. They come first, since a column that the source
// adds at the end would otherwise seem to have moved past them.

type keyAndRow struct{ key, row *connectapi.Schema }

// addedFields says which fields of a key are added to a row.
type addedFields struct {
	indexes []int              // in the key; empty if the row has them all
	schema  *connectapi.Schema // of the row with them
}

// writeWithKey is like write, for an event whose row may lack fields of its key.
func (w *Writer) writeWithKey(ctx context.Context, e *rowops.Event) error {
	e, err := w.withKeyFields(e)
	if err != nil {
		return toolkit.Reject(err)
	}
	return w.write(ctx, e)
}

// withKeyFields returns an event whose row has all fields of the key that identifies it. It is valid until the next call.
func (w *Writer) withKeyFields(e *rowops.Event) (*rowops.Event, error) {
	usesRecordKey := len(w.IDColumns) == 0 && (e.Operation == rowops.UpsertRow || e.Operation == rowops.DeleteRow)
	if !usesRecordKey || !rowops.IsPresentStruct(e.Key) || !rowops.IsPresentStruct(e.Row) {
		return e, nil
	}
	added, err := w.addedFieldsOf(keyAndRow{e.Key.Schema(), e.Row.Schema()})
	if err != nil || len(added.indexes) == 0 {
		return e, err
	}

	row := w.set.rowWithKey[:0]
	for _, i := range added.indexes {
		field, err := e.Key.FieldAt(i)
		if err == nil {
			row, err = connectapi.AppendNested(row, field)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the key: %w", err)
		}
	}
	w.set.rowWithKey = append(row, e.Row.Encoded()...)

	extended := *e
	extended.Row = connectapi.NewValue(added.schema, w.set.rowWithKey)
	return &extended, nil
}

func (w *Writer) addedFieldsOf(schemas keyAndRow) (added addedFields, err error) {
	if known, ok := w.addedFields[schemas]; ok {
		return known, nil
	}

	builder := connectapi.NewStruct(schemas.row.Name())
	for i, f := range schemas.key.Fields() {
		isSame := func(other connectapi.Field) bool { return w.IsSameName(f.Name, other.Name) }
		if !rowops.IsUntyped(f) && !slices.ContainsFunc(schemas.row.Fields(), isSame) {
			added.indexes = append(added.indexes, i)
			builder.Field(f.Name, f.Schema)
		}
	}
	if len(added.indexes) > 0 {
		for _, f := range schemas.row.Fields() {
			builder.Field(f.Name, f.Schema)
		}
		if added.schema, err = builder.Build(); err != nil {
			return added, fmt.Errorf("adding the fields of the key to the row: %w", err)
		}
	}

	if w.addedFields == nil || len(w.addedFields) >= maxShapes {
		w.addedFields = map[keyAndRow]addedFields{}
	}
	w.addedFields[schemas] = added
	return added, nil
}
