package tables

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/format/avroname"
)

// LayoutProperty lists what a pipeline decides of a table: "partitions", "order", both or neither. Once a table has the property,
// its maintenance moves older files into the present partitions and order. In other tables those are the user's business.
const LayoutProperty = "penstock.layout"

// lastAdded stands for the id of what an earlier update of the same commit has added.
const lastAdded = -1

// NewSpec returns the partition spec for some fields, and reports whether a schema has their columns. A field keeps the id and
// the name that it has in one of the earlier specs. A new one gets an id above lastID, and a name that means nothing else.
func NewSpec(
	schema *iceberg.Schema, wanted []rows.PartitionField, earlier []iceberg.PartitionSpec, lastID int,
) (_ iceberg.PartitionSpec, hasColumns bool) {
	var known, fields []iceberg.PartitionField
	for _, spec := range earlier {
		for _, field := range spec.Fields() {
			known = append(known, field)
		}
	}

	lastID = max(lastID, iceberg.PartitionDataIDStart-1)
	for _, w := range wanted {
		column, exists := ColumnNamed(schema, w.Column)
		if !exists || !w.Transform.CanTransform(column.Type) {
			return iceberg.PartitionSpec{}, false
		}

		i := slices.IndexFunc(known, func(f iceberg.PartitionField) bool {
			return f.FirstSourceID() == column.ID && f.Transform.Equals(w.Transform) && !isNameTaken(f, schema)
		})
		if i < 0 {
			lastID++
			field := iceberg.PartitionField{SourceIDs: []int{column.ID}, FieldID: lastID, Transform: w.Transform}
			field.Name = avroname.Adjust("avro", w.Name) // manifests are Avro files
			for isNameTaken(field, schema) || slices.ContainsFunc(known, func(f iceberg.PartitionField) bool { return f.Name == field.Name }) {
				field.Name += "_"
			}
			i, known = len(known), append(known, field)
		}
		fields = append(fields, known[i])
	}
	return numbered(earlier, fields), true
}

// ColumnNamed returns the column at the top level of a schema that has a name.
func ColumnNamed(schema *iceberg.Schema, name string) (iceberg.NestedField, bool) {
	for _, column := range schema.Fields() { // FindFieldByName would take a dot for that of a path
		if column.Name == name {
			return column, true
		}
	}
	return iceberg.NestedField{}, false
}

// SpecFor is [NewSpec] for the table's current schema.
func (t *Table) SpecFor(wanted []rows.PartitionField) (_ iceberg.PartitionSpec, hasColumns bool) {
	earlier := slices.Insert(slices.Clone(t.Metadata().PartitionSpecs()), 0, t.Spec()) // the fields of the default one are preferred
	return NewSpec(t.Table.Schema(), wanted, earlier, valueOf(t.Metadata().LastPartitionSpecID()))
}

// SetLayout makes a partition spec and a sort order the defaults, and sets [LayoutProperty]. It reports whether anything differed.
func (t *Table) SetLayout(ctx context.Context, spec iceberg.PartitionSpec, order []table.SortField, property string) (bool, error) {
	updates, err := t.orderUpdates(order)
	if err != nil {
		return false, err
	}
	switch metadata := t.Metadata(); {
	case metadata.PartitionSpecByID(spec.ID()) == nil:
		updates = append(updates, table.NewAddPartitionSpecUpdate(&spec, false), table.NewSetDefaultSpecUpdate(lastAdded))
	case spec.ID() != metadata.DefaultPartitionSpec():
		updates = append(updates, table.NewSetDefaultSpecUpdate(spec.ID()))
	}
	if updates == nil && t.Properties()[LayoutProperty] == property {
		return false, nil
	}

	err = t.Update(ctx, append(updates, table.NewSetPropertiesUpdate(iceberg.Properties{LayoutProperty: property})),
		table.AssertCurrentSchemaID(t.Table.Schema().ID),
		table.AssertDefaultSpecID(t.Metadata().DefaultPartitionSpec()),
		table.AssertLastAssignedPartitionID(valueOf(t.Metadata().LastPartitionSpecID())),
		table.AssertDefaultSortOrderID(t.SortOrder().OrderID()))
	if err != nil {
		return false, fmt.Errorf("changing the partitions or the sort order of table %s: %w", t.Name, err)
	}
	return true, nil
}

// SortFields returns the fields of the table's sort order.
func (t *Table) SortFields() []table.SortField { return fieldsOf(t.SortOrder()) }

// NewSortOrder returns the sort order with some fields, which may be none.
func NewSortOrder(id int, fields []table.SortField) (table.SortOrder, error) {
	if len(fields) == 0 {
		return table.UnsortedSortOrder, nil
	}
	return table.NewSortOrder(id, fields)
}

// orderUpdates returns the updates that give the table a sort order.
func (t *Table) orderUpdates(fields []table.SortField) ([]table.Update, error) {
	isWanted := func(order table.SortOrder) bool {
		return slices.EqualFunc(fieldsOf(order), fields, table.SortField.Equals)
	}
	if isWanted(t.SortOrder()) {
		return nil, nil
	}

	id := table.InitialSortOrderID
	for _, earlier := range t.Metadata().SortOrders() {
		if isWanted(earlier) { // a catalog would not add it again
			return []table.Update{table.NewSetDefaultSortOrderUpdate(earlier.OrderID())}, nil
		}
		id = max(id, earlier.OrderID()+1)
	}
	order, err := NewSortOrder(id, fields)
	return []table.Update{table.NewAddSortOrderUpdate(&order), table.NewSetDefaultSortOrderUpdate(lastAdded)}, err
}

// Misplaced returns a function that reports whether a data file has other partitions or another order than a pipeline has since
// given the table. The order in the files of other engines does not count, or they and the sink would keep rewriting each other's
// work.
func (t *Table) Misplaced() func(iceberg.DataFile) bool {
	_, isManaged := t.Properties()[LayoutProperty]
	order, spec, prefix := t.SortOrder(), t.Metadata().DefaultPartitionSpec(), t.FilePrefix()
	return func(f iceberg.DataFile) bool {
		isOurs := strings.HasPrefix(path.Base(f.FilePath()), prefix)
		isUnsorted := isOurs && !order.IsUnsorted() && valueOf(f.SortOrderID()) != order.OrderID()
		return isManaged && (int(f.SpecID()) != spec || isUnsorted)
	}
}
