package icebergtarget

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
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
	*targetrows.Texts
}

func newTextReader(t *tables.Table, columns []replica.Column) (_ *textReader, err error) {
	r := &textReader{Texts: targetrows.NewTexts(columns)}
	for _, c := range columns {
		if _, err := layoutOf(t, &replica.Table{Columns: []replica.Column{c}}); err != nil {
			return nil, fmt.Errorf("%w: it has no column %s of the type %s", tablescan.ErrAltered, c.Name, c.Native)
		}
	}
	r.layout, err = layoutOf(t, &replica.Table{Columns: columns})
	return r, err
}

// NoteDetails implements [replica.Scanner].
func (t *Target) NoteDetails(_ context.Context, _ *replica.Table, columns []replica.Column) error {
	for i, c := range columns {
		columns[i].Type = c.Type.WithDetails(table.KeepsAll)
	}
	return nil
}

// Scan implements [replica.Scanner].
func (t *Target) Scan(
	ctx context.Context, of *replica.Table, columns []replica.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	return alteredIfUnreadable(t.scanMatches(ctx, of, columns, f, emit))
}

// alteredIfUnreadable marks the error for a file that can never be read, so that the table is loaded instead of being scanned again.
func alteredIfUnreadable(err error) error {
	if isUnreadable(err) {
		return fmt.Errorf("%w: %w", tablescan.ErrAltered, err)
	}
	return err
}

// scanMatches first reads only the columns by which a filter decides, and then the files that have a match.
func (t *Target) scanMatches(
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

// RangeRows implements [replica.RangeScanner]. A range reads all files whose bounds it meets, so the more the files overlap, the
// larger it has to be.
func (t *Target) RangeRows(ctx context.Context, of *replica.Table, column int) (int64, error) {
	loaded, err := t.load(ctx, of)
	if err != nil {
		return 0, err
	}
	contents, err := loaded.Contents(ctx)
	if err != nil {
		return 0, explain(err)
	}

	field, _ := tables.ColumnNamed(loaded.Schema(), of.Columns[column].Name)
	var files []fileKeys
	for _, f := range contents.Data {
		keys := tablescan.AllRows()
		low, high := tables.BoundsOf(f, field)
		first, hasFirst := low.(int64)
		if last, hasLast := high.(int64); hasFirst && hasLast {
			keys = tablescan.Range{first, last}
		}
		files = append(files, fileKeys{keys, f.Count()})
	}
	return rangeRowsOf(files), nil
}

// fileKeys describes a data file.
type fileKeys struct {
	keys tablescan.Range
	rows int64
}

// rangeRowsOf returns the size of the ranges that read about a quarter more rows than they have. It returns 0 if the files have
// not even two such ranges.
func rangeRowsOf(files []fileKeys) int64 {
	const rowsPerWastedRow = 4
	slices.SortFunc(files, func(a, b fileKeys) int { return cmp.Compare(a.keys[0], b.keys[0]) })
	rowsBefore := make([]float64, len(files)+1)
	for i, f := range files {
		rowsBefore[i+1] = rowsBefore[i] + float64(f.rows)
	}

	// This sums the rows of all pairs of files that overlap. For each row, a range at its key would read about so many.
	var pairs float64
	for i, f := range files {
		end := sort.Search(len(files), func(j int) bool { return files[j].keys[0] > f.keys[1] })
		pairs += float64(f.rows) * (float64(f.rows) + 2*(rowsBefore[max(end, i+1)]-rowsBefore[i+1]))
	}

	total := rowsBefore[len(files)]
	if rows := rowsPerWastedRow * pairs / max(total, 1); 2*rows <= total {
		return int64(rows)
	}
	return 0
}
