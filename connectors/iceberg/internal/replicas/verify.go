package replicas

import (
	"context"
	"errors"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/iceberg/internal/replicarows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// CheckColumns implements [replica.Scanner].
func (t *Target) CheckColumns(ctx context.Context, of *replica.Table, columns []replica.Column) error {
	loaded, err := t.load(ctx, of)
	if err == nil {
		_, err = newTextReader(loaded, columns)
	}
	return err
}

// textReader makes the canonical texts of some columns.
type textReader struct {
	layout *rows.Layout
	*replicarows.Texts
}

func newTextReader(t *tables.Table, columns []replica.Column) (_ *textReader, err error) {
	r := &textReader{Texts: replicarows.NewTexts(columns)}
	for _, c := range columns {
		if _, err := layoutOf(t, &replica.Table{Columns: []replica.Column{c}}); err != nil {
			return nil, fmt.Errorf("%w: it has no column %s of the type %s", tablescan.ErrAltered, c.Name, c.Native)
		}
	}
	r.layout, err = layoutOf(t, &replica.Table{Columns: columns})
	return r, err
}

// Scan implements [replica.Scanner]. With a filter it first reads only the columns that decide, and then the files that have a match.
func (t *Target) Scan(
	ctx context.Context, of *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	loaded, err := t.load(ctx, of)
	if err != nil {
		return err
	}
	whole, err := newTextReader(loaded, columns)
	if err != nil {
		return err
	}
	if len(f.Columns()) == 0 {
		return t.scan(ctx, loaded, whole.layout, func(_ *tables.File, _ uint32, row rows.Row) error { return emit(whole.Of(row)) })
	}

	matches, err := t.findMatches(ctx, loaded, columns, f)
	if err != nil {
		return err
	}
	errLastMatch := errors.New("the file has no further match")
	for file, positions := range matches {
		err := loaded.Read(ctx, file, whole.layout, func(position uint32, row rows.Row) error {
			switch {
			case len(positions) == 0:
				return errLastMatch
			case position != positions[0]:
				return nil
			}
			positions = positions[1:]
			return emit(whole.Of(row))
		})
		if err != nil && !errors.Is(err, errLastMatch) {
			return err
		}
	}
	return nil
}

// findMatches returns the positions of the rows that a filter accepts, in ascending order.
func (t *Target) findMatches(
	ctx context.Context, of *tables.Table, columns []replica.Column, f *tablescan.Filter,
) (map[*tables.File][]uint32, error) {
	var deciding []replica.Column
	for _, i := range f.Columns() {
		deciding = append(deciding, columns[i])
	}
	part, err := newTextReader(of, deciding)
	if err != nil {
		return nil, err
	}

	matches := map[*tables.File][]uint32{}
	return matches, t.scan(ctx, of, part.layout, func(file *tables.File, position uint32, row rows.Row) error {
		if f.AcceptsPart(part.Of(row)) {
			matches[file] = append(matches[file], position)
		}
		return nil
	})
}
