package logsink

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// Find reads the columns of the roles in all files.
func (r *Replicas) Find(ctx context.Context, t *replica.Table, wanted map[string]int) (map[string][]int64, error) {
	v, err := r.table(t.Name).Load(ctx)
	if err != nil {
		return nil, err
	}
	c, err := r.contentsOf(v, t)
	if err != nil {
		return nil, err
	}

	finder := targetrows.NewFinder(t, wanted)
	err = r.table(t.Name).Scan(ctx, c.Files, r.columnsOf(finder.Columns), func(_ *logtables.File, _ uint32, row rows.Row) error {
		finder.Visit(row)
		return nil
	})
	return finder.Found, needingLoad(err)
}

// CheckColumns implements [replica.Scanner].
func (r *Replicas) CheckColumns(ctx context.Context, t *replica.Table, columns []replica.Column) error {
	_, err := r.loadWith(ctx, t, columns)
	return err
}

// loadWith returns the newest version of a table if that has some columns.
func (r *Replicas) loadWith(ctx context.Context, t *replica.Table, columns []replica.Column) (*logtables.Version, error) {
	v, err := r.table(t.Name).Load(ctx)
	if err != nil {
		return nil, err
	}
	for _, c := range columns {
		if i := v.Columns.Index(c.Name); i < 0 || !rows.HasSameForm(v.Columns[i].Type, r.typeOf(c)) {
			return nil, fmt.Errorf("%w: it has no column %s of the type %s", tablescan.ErrAltered, c.Name, c.Native)
		}
	}
	return v, nil
}

// NoteDetails implements [replica.Scanner].
func (r *Replicas) NoteDetails(_ context.Context, _ *replica.Table, columns []replica.Column) error {
	for i, c := range columns {
		columns[i].Type = c.Type.WithDetails(table.KeepsAll)
	}
	return nil
}

// Scan implements [replica.Scanner]. It leaves the filter to its caller.
func (r *Replicas) Scan(
	ctx context.Context, t *replica.Table, columns []replica.Column, _ *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	v, err := r.loadWith(ctx, t, columns)
	if err != nil {
		return err
	}

	texts := targetrows.NewTexts(columns)
	return r.table(t.Name).Scan(ctx, v.Files, r.columnsOf(columns), func(_ *logtables.File, _ uint32, row rows.Row) error {
		return emit(texts.Of(row))
	})
}
