package icebergtarget

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// A table can have columns of the user's own, which another engine has added, or which it had when it was adopted. They stay in its
// schema. The sink's files lack them, so they are null in each row that the sink writes.

// LostColumns implements [replica.OwnColumnChecker].
func (t *Target) LostColumns(ctx context.Context, s *replica.Step) ([]string, error) {
	loaded, err := t.load(ctx, s.From)
	if err != nil {
		return nil, err
	}
	return t.namesWithValues(ctx, loaded, ownColumns(loaded, s))
}

// ownColumns returns the user's columns of the main branch that stay through a step. One that the source now has too gives way.
// So does one of the replica that somebody has renamed, and all of an adopted table that is not a prepared one.
func ownColumns(t *tables.Table, s *replica.Step) (own []iceberg.NestedField) {
	if s.From == nil && !s.Table.IsPrepared {
		return nil
	}

	isTaken := func(name string, in *replica.Table) bool {
		return in != nil && slices.ContainsFunc(in.Columns, func(c replica.Column) bool { return strings.EqualFold(c.Name, name) })
	}
	for _, column := range t.Table.Schema().Fields() {
		isRenamed := slices.ContainsFunc(t.Metadata().Schemas(), func(earlier *iceberg.Schema) bool {
			name, existed := earlier.FindColumnName(column.ID)
			_, hasSuccessor := tables.ColumnNamed(t.Table.Schema(), name)
			return existed && !hasSuccessor && isTaken(name, s.From)
		})
		if !isRenamed && !isTaken(column.Name, s.From) && !isTaken(column.Name, s.Table) {
			column.Required = false
			own = append(own, column)
		}
	}
	return own
}

// namesWithValues returns the names of those columns in which a row of the main branch has a value. If a file is lost or can't be
// read, any column may have one.
func (t *Target) namesWithValues(ctx context.Context, of *tables.Table, columns []iceberg.NestedField) (names []string, _ error) {
	for _, column := range columns {
		mayHaveValues := func(f *tables.File) bool { return f.NullValueCounts()[column.ID] < f.Count() }
		layout := rows.NewLayout(iceberg.NewSchema(0, column))
		err := t.scanFiles(ctx, of.Main(), layout, mayHaveValues, func(_ *tables.File, _ uint32, row rows.Row) error {
			if row.Field(0) != nil {
				return errHasValue
			}
			return nil
		})

		if errors.Is(err, errHasValue) || isUnreadable(err) || errors.Is(err, fs.ErrNotExist) {
			names = append(names, column.Name)
		} else if err != nil {
			return nil, explain(err)
		}
	}
	return names, nil
}

var errHasValue = errors.New("a row has a value")
