package icebergtarget

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"
	icebergtable "github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// A layout only sets the default partition spec and sort order. New files get those at once, and table maintenance rewrites the
// older files. Rows are deleted by position, so it does not matter in which partition the old version of a row is.

// The parts of tables.LayoutProperty.
const (
	decidesPartitions = "partitions"
	decidesOrder      = "order"
)

// layoutProperty returns the value of tables.LayoutProperty for a layout.
func layoutProperty(l replica.Layout) string {
	var parts []string
	if len(l.PartitionBy) > 0 {
		parts = append(parts, decidesPartitions)
	}
	if len(l.SortBy) > 0 {
		parts = append(parts, decidesOrder)
	}
	return strings.Join(parts, ",")
}

// partitionFields returns those of a table's layout, or else those of the connector's settings.
func (t *Target) partitionFields(of *replica.Table) (fields []rows.PartitionField, _ error) {
	for _, f := range of.Arrangement.PartitionBy {
		fields = append(fields, rows.PartitionFieldOf(f))
	}
	if fields != nil {
		return fields, nil
	}

	fields, err := rows.ParsePartitionFields(t.options.PartitionBy(of.Name.String()))

	// The settings name the source's columns. In Amazon S3 Tables, the table's columns have those names in another case.
	for i, f := range fields {
		if name := t.ColumnName(f.Column); slices.ContainsFunc(of.Columns, func(c replica.Column) bool { return c.Name == name }) {
			fields[i].Column, fields[i].Name = name, t.ColumnName(f.Name)
		}
	}
	return fields, err
}

// firstLayout returns the partition spec and the sort order of a new table. A table that is renamed brings its partition fields,
// which the settings for the new name replace only if they fit its columns.
func (t *Target) firstLayout(
	of *replica.Table, schema *iceberg.Schema, renamed *tables.Table,
) (spec iceberg.PartitionSpec, order icebergtable.SortOrder, _ error) {
	sortFields, _ := targetrows.SortFields(of.Arrangement.SortBy, schema.Fields())
	order, orderErr := tables.NewSortOrder(icebergtable.InitialSortOrderID, sortFields)
	fields, err := t.partitionFields(of)
	if err := errors.Join(err, orderErr); err != nil {
		return spec, order, err
	}
	if len(of.Arrangement.PartitionBy) > 0 {
		spec, _ = tables.NewSpec(schema, fields, nil, 0)
		return spec, order, nil
	}

	spec, err = rows.NewPartitionSpec(schema, fields)
	if renamed != nil && (err != nil || len(fields) == 0) {
		spec, err = rows.NewPartitionSpec(schema, partitionFieldsOf(renamed, schema))
	}
	if err != nil {
		err = fmt.Errorf("%w. Correct iceberg.table.%s.partition-by or iceberg.tables.default-partition-by", err, of.Name)
	}
	return spec, order, err
}

// arrange gives a table the layout of a step, and returns its new version. It leaves alone what the pipeline has never decided,
// and waits with a part whose columns only the staging branch has.
func (t *Target) arrange(ctx context.Context, loaded *tables.Table, s *replica.Step) (*tables.Table, error) {
	before, after := loaded.Properties()[tables.LayoutProperty], layoutProperty(s.Table.Arrangement)
	if before+after == "" || !tables.HasSources(loaded.Spec(), loaded.Table.Schema()) {
		return loaded, nil
	}

	// During a resync the main branch decides, since the two may have other columns. A table that is adopted has no such steps.
	if s.Table.IsStaged && (before != "" || loaded.Head() != nil) {
		return loaded, nil
	}

	spec, order := loaded.Spec(), loaded.SortFields()
	if strings.Contains(before+after, decidesPartitions) {
		fields, err := t.partitionFields(s.Table)
		if err != nil {
			return nil, err
		}
		if wanted, hasColumns := loaded.SpecFor(fields); hasColumns {
			spec = wanted
		}
	}
	if wanted, hasAll := targetrows.SortFields(s.Table.Arrangement.SortBy, loaded.Table.Schema().Fields()); hasAll &&
		strings.Contains(before+after, decidesOrder) {
		order = wanted
	}

	if isChanged, err := loaded.SetLayout(ctx, spec, order, after); err != nil || !isChanged {
		return loaded, err
	}
	return loaded.Reload(ctx)
}
