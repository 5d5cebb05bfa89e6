package icebergtarget

import (
	"context"
	"maps"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// visitor gets a row with its place.
type visitor = func(file *tables.File, position uint32, row rows.Row) error

// scan calls visit for each row of a branch that is not deleted.
func (t *Target) scan(ctx context.Context, of *tables.Table, layout *rows.Layout, visit visitor) error {
	return t.scanFiles(ctx, of, layout, func(*tables.File) bool { return true }, visit)
}

// scanFiles is like scan for some data files.
func (t *Target) scanFiles(
	ctx context.Context, of *tables.Table, layout *rows.Layout, isWanted func(*tables.File) bool, visit visitor,
) error {
	contents, err := of.Contents(ctx)
	if err != nil {
		return err
	}
	files := slices.DeleteFunc(slices.Collect(maps.Values(contents.Data)), func(f *tables.File) bool { return !isWanted(f) })
	for file := range of.ReadAhead(files) {
		deleted := contents.Deleted(file)
		err := of.Read(ctx, file, layout, func(position uint32, row rows.Row) error {
			if deleted.Contains(position) {
				return nil
			}
			return visit(file, position, row)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addAll plans to add any number of rows, which produce passes to a function that does not keep them.
func (c *commit) addAll(ctx context.Context, layout *rows.Layout, produce func(add func(rows.Row) error) error) error {
	into, err := c.tableForRows()
	if err != nil {
		return err
	}
	a, err := into.NewArranger(*c.Spec, layout)
	if err != nil {
		return err
	}
	defer a.Close()

	if err := produce(func(row rows.Row) error { return a.Add(ctx, row) }); err != nil {
		return err
	}
	files, err := c.tx.Finish(ctx, a)
	c.Added = append(c.Added, files...)
	return err
}

// copyTable plans to add the rows of a branch that has the columns of s.From.
func (c *commit) copyTable(ctx context.Context, from *tables.Table, s *replica.Step) error {
	fromLayout, err := layoutOf(from, s.From)
	if err != nil {
		return err
	}
	layout, err := layoutOf(c.table, s.Table)
	if err != nil {
		return err
	}

	return c.addAll(ctx, layout, func(add func(rows.Row) error) error {
		return c.scan(ctx, from, fromLayout, func(_ *tables.File, _ uint32, row rows.Row) error { return add(row) })
	})
}

// Sweep replaces the rows that it marks.
func (t *Target) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	sweep, err := targetrows.Sweeper(s, generation)
	if err != nil {
		return err
	}

	return t.commitStep(ctx, s.Table, s, func(c *commit) error {
		layout, err := layoutOf(c.table, s.Table)
		if err != nil {
			return err
		}

		replaced, isWanted := map[*tables.File][]uint32{}, mayBeInScope(c.table, s.Table, s.Scope)
		err = c.addAll(ctx, layout, func(add func(rows.Row) error) error {
			return c.scanFiles(ctx, c.table, layout, isWanted, func(file *tables.File, position uint32, row rows.Row) error {
				marked := sweep(row)
				if marked == nil {
					return nil
				}
				replaced[file] = append(replaced[file], position)
				return add(marked)
			})
		})
		if err != nil {
			return err
		}
		return c.deletePositions(ctx, replaced)
	})
}

// Find reads the columns of the roles in all files.
func (t *Target) Find(ctx context.Context, of *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	loaded, err := t.load(ctx, of)
	if err != nil {
		return nil, err
	}
	finder := targetrows.NewFinder(of, wanted)
	layout, err := layoutOf(loaded, &replica.Table{Columns: finder.Columns})
	if err != nil {
		return nil, err
	}

	err = t.scan(ctx, loaded, layout, func(_ *tables.File, _ uint32, row rows.Row) error {
		finder.Visit(row)
		return nil
	})
	return finder.Found, explain(err)
}
