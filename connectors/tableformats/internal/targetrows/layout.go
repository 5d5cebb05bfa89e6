package targetrows

import (
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// CanUse is [replica.Layouts.CanUse] for the columns of [rows.ExactType].
func CanUse(f tablestream.LayoutField, c replica.Column, isSorted bool) bool {
	typ := rows.ExactType(c.Type, func() int { return 0 })
	switch typ.(type) {
	case iceberg.NestedType:
		return false
	case iceberg.Float32Type, iceberg.Float64Type, iceberg.BinaryType:
		if f.Transform == tablestream.ByValue { // readers disagree on such partitions
			return isSorted
		}
	}
	return rows.PartitionFieldOf(f).Transform.CanTransform(typ)
}

// SortFields returns the sort fields for some columns. It reports whether they have all that the fields name.
func SortFields(fields []tablestream.LayoutField, columns []iceberg.NestedField) (sorted []table.SortField, hasAll bool) {
	for _, f := range fields {
		for _, column := range columns {
			if transform := rows.PartitionFieldOf(f).Transform; column.Name == f.Column && transform.CanTransform(column.Type) {
				sorted = append(sorted, table.SortField{
					SourceIDs: []int{column.ID},
					Transform: transform,
					Direction: table.SortASC,
					NullOrder: table.NullsFirst,
				})
			}
		}
	}
	return sorted, len(sorted) == len(fields)
}
