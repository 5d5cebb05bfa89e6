package replicas

import (
	"bytes"
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/iceberg/internal/replicarows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// scan calls visit for each row of a branch that is not deleted.
func (t *Target) scan(
	ctx context.Context, of *tables.Table, layout *rows.Layout, visit func(file *tables.File, position uint32, row rows.Row) error,
) error {
	contents, err := t.contentsOf(ctx, of)
	if err != nil {
		return err
	}

	for _, file := range contents.Data {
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

// adder plans to add rows, in files that take a bounded memory.
type adder struct {
	*commit
	layout *rows.Layout
	rows   []rows.Row
	bytes  int
}

func (a *adder) add(row rows.Row) error {
	const maxBytes = 64 << 20
	a.rows, a.bytes = append(a.rows, row), a.bytes+len(row)
	if a.bytes < maxBytes {
		return nil
	}
	return a.flush()
}

func (a *adder) flush() error {
	all := a.rows
	a.rows, a.bytes = nil, 0
	return a.addRows(a.layout, all)
}

// copyTable plans to add the rows of the table that a step renames.
func (c *commit) copyTable(ctx context.Context, from *tables.Table, s *replica.Step) error {
	fromLayout, err := layoutOf(from, s.From)
	if err != nil {
		return err
	}
	a := &adder{commit: c}
	if a.layout, err = layoutOf(c.table, s.Table); err != nil {
		return err
	}

	err = c.scan(ctx, from, fromLayout, func(_ *tables.File, _ uint32, row rows.Row) error { return a.add(bytes.Clone(row)) })
	if err != nil {
		return err
	}
	return a.flush()
}

// Sweep replaces the rows that it marks.
func (t *Target) Sweep(ctx context.Context, s *replica.Step, generation int64) error {
	sweep := replicarows.Sweeper(s.Table, generation)
	return t.run(ctx, s.Table, s, func(c *commit) (err error) {
		a, replaced := &adder{commit: c}, map[*tables.File][]uint32{}
		if a.layout, err = layoutOf(c.table, s.Table); err != nil {
			return err
		}

		err = c.scan(ctx, c.table, a.layout, func(file *tables.File, position uint32, row rows.Row) error {
			marked := sweep(row)
			if marked == nil {
				return nil
			}
			replaced[file] = append(replaced[file], position)
			return a.add(marked)
		})
		if err == nil {
			err = a.flush()
		}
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
	finder := replicarows.NewFinder(of, wanted)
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
