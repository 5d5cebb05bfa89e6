package icebergtarget

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// mayBeInScope returns a function that reports false if the statistics of a data file show that it has neither a row of a scope,
// which may be nil, nor null in the scope's columns.
func mayBeInScope(version *tables.Table, of *replica.Table, scope *replica.Scope) func(*tables.File) bool {
	return func(f *tables.File) bool {
		return scope == nil || !slices.ContainsFunc(scope.Columns(), func(i int) bool {
			column, _ := tables.ColumnNamed(version.Schema(), of.Columns[i].Name)
			low, high := tables.BoundsOf(f, column)
			if i != scope.Column {
				shards := replica.Selection{Values: map[int][]string{i: scope.Shards}}
				return shards.IsOutside(i, low, high)
			}

			first, hasFirst := low.(int64)
			last, hasLast := high.(int64)
			unit := targetrows.UnitOf(of.Columns[i].Type)
			return hasFirst && hasLast && unit != 0 && !scope.Overlaps(tablestream.Span{first * unit, last * unit})
		})
	}
}

// replaceScope plans to delete the rows in the scope of a step, and to add those of the staging branch. It writes those again, so
// that no file belongs to both branches, and each is in the partitions of the main one.
func (c *commit) replaceScope(ctx context.Context, s *replica.Step) error {
	if c.table.SnapshotByName(tables.StagingBranch) == nil {
		return errNoStaging
	}
	if err := c.deleteScope(ctx, s); err != nil {
		return err
	}
	c.EndsStaging = true
	return c.copyTable(ctx, c.table.Staging(), s)
}

func (c *commit) deleteScope(ctx context.Context, s *replica.Step) error {
	deciding := targetrows.ScopeColumns(s.Table, s.Scope)
	layout, err := layoutOf(c.table, &replica.Table{Columns: deciding})
	if err != nil {
		return err
	}
	contents, err := c.table.Contents(ctx)
	if err != nil {
		return err
	}

	isInScope, deleted := targetrows.InScope(s, deciding), map[*tables.File][]uint32{}
	visit := func(file *tables.File, position uint32, row rows.Row) error {
		if !isInScope(row) {
			return nil
		}
		deleted[file] = append(deleted[file], position)
		if int64(len(deleted[file]))+int64(contents.Deleted(file).GetCardinality()) < file.Count() {
			return nil
		}

		delete(deleted, file)
		c.Removed = append(c.Removed, file)
		if vector := contents.VectorOf(file); vector != nil {
			c.Removed = append(c.Removed, vector)
		}
		return nil
	}
	if err := c.scanFiles(ctx, c.table, layout, mayBeInScope(c.table, s.Table, s.Scope), visit); err != nil {
		return err
	}
	return c.deletePositions(ctx, deleted)
}

// ScanScope implements [replica.ScopeScanner].
func (t *Target) ScanScope(
	ctx context.Context, of *replica.Table, columns []replica.Column, scope *replica.Scope, emit func(*tablescan.Row) error,
) error {
	loaded, err := t.load(ctx, of)
	if err != nil {
		return err
	}
	reader, err := newTextReader(loaded, columns)
	if err != nil {
		return err
	}

	visit := func(_ *tables.File, _ uint32, row rows.Row) error { return emit(reader.Of(row)) }
	return explain(alteredIfUnreadable(t.scanFiles(ctx, loaded, reader.layout, mayBeInScope(loaded, of, scope), visit)))
}
