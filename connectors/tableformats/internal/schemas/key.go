package schemas

import (
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
)

// keyNames returns the names of the fields that identify a record's row, or nil if neither it nor the configuration says.
func (p *Planner) keyNames(e *rowops.Event) []string {
	key := e.Key.Schema()
	if len(p.IDColumns) > 0 || e.Operation == rowops.AppendRow || key == nil || key.Type() != connectapi.TypeStruct {
		return p.IDColumns
	}
	return rowops.NamesOf(key.Fields())
}

// KeyIDs returns the sorted ids of the columns that identify a record's row. fields are those of the row with the names of
// their columns, or nil if these are the same.
func (p *Planner) KeyIDs(schema *iceberg.Schema, e *rowops.Event, fields []connectapi.Field) (ids []int, err error) {
	names := p.keyNames(e)
	if len(names) == 0 {
		return slices.Sorted(slices.Values(schema.IdentifierFieldIDs)), nil
	}

	columns := schema.Fields()
	for _, name := range names {
		if i := slices.IndexFunc(fields, func(f connectapi.Field) bool { return f.Index == e.Row.Schema().FieldIndex(name) }); i >= 0 {
			name = fields[i].Name
		}

		i := slices.IndexFunc(columns, func(c iceberg.NestedField) bool { return p.IsSameName(c.Name, name) })
		if i < 0 && slices.Contains(rowops.NullsOf(e.Key.Schema()), name) {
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

// CheckHasNoFloats returns an error if a column of the key has floating-point numbers.
func CheckHasNoFloats(schema *iceberg.Schema, key []int) error {
	for _, id := range key {
		if column, _ := schema.FindFieldByID(id); isFloat(column.Type) {
			return fmt.Errorf("the key's column %s has the type %s, by which Iceberg allows no equality deletes. "+
				"Use iceberg.tables.delete-mode=position", column.Name, column.Type)
		}
	}
	return nil
}

// CheckEqualityDeletes returns an error unless the columns of a key tell its partition.
func CheckEqualityDeletes(spec iceberg.PartitionSpec, key []int) error {
	for _, field := range spec.Fields() {
		if !slices.Contains(key, field.FirstSourceID()) {
			return fmt.Errorf("the partition field %s is not computed from the key, so an equality delete would miss "+
				"a row that moves. Use iceberg.tables.delete-mode=position", field.Name)
		}
	}
	return nil
}
