package sink

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// scanAsSource is like scanStored, but the filter and the rows have the source's texts in the columns that the
// engine has converted. The first columns must be those of the source.
func (s *scanSession) scanAsSource(ctx context.Context, scan storedScan, emit func(*tablescan.Row) error) error {
	enc, columns, f := scan.encoder, scan.columns, scan.filter
	if !enc.Shape.HasCasts() {
		return s.scanStored(ctx, scan, emit)
	}

	isCast := func(column int) bool { return column < enc.SourceCount() && enc.Casts[column] != nil }
	if len(f.Columns()) == 0 || slices.ContainsFunc(f.Columns(), isCast) {
		scan.filter = nil
	}
	restorers := make([]tablescan.Normalizer, len(columns))
	for i := range restorers {
		if isCast(i) {
			restorers[i] = enc.Casts[i].Restorer(sourceDetails(enc, columns, i))
		}
	}

	var row tablescan.Row
	return s.scanStored(ctx, scan, func(stored *tablescan.Row) error {
		row.Reset()
		for i := range columns {
			switch text := stored.Text(i); {
			case text == nil:
				row.AddNull()
			case !isCast(i):
				row.Add(append(row.Buffer(), text...))
			default:
				row.Add(restorers[i](row.Buffer(), text))
			}
		}
		return emit(&row)
	})
}
