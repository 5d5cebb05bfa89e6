package sink

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/sink/contract"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
)

// scanAsSource is like [contract.Scanner.Scan], but the filter and the rows have the source's texts in the columns that the
// engine has converted. The first columns must be those of the source.
func (s *scanSession) scanAsSource(
	ctx context.Context, enc *rowbuffer.Encoder, columns []contract.Column, f *tablescan.Filter, emit func(*tablescan.Row) error,
) error {
	if !enc.Shape.HasCasts() {
		return s.target.Scanner.Scan(ctx, enc.Table, columns, f, emit)
	}

	isCast := func(column int) bool { return column < enc.SourceCount() && enc.Casts[column] != nil }
	if len(f.Columns()) == 0 || slices.ContainsFunc(f.Columns(), isCast) {
		f = nil
	}
	normalizers := make([]tablescan.Normalizer, len(columns))
	for i := range normalizers {
		if isCast(i) {
			normalizers[i] = enc.Casts[i].NormalForm().Normalizer()
		}
	}

	var row tablescan.Row
	return s.target.Scanner.Scan(ctx, enc.Table, columns, f, func(stored *tablescan.Row) error {
		row.Reset()
		for i := range columns {
			switch text := stored.Text(i); {
			case text == nil:
				row.AddNull()
			case !isCast(i):
				row.Add(append(row.Buffer(), text...))
			case normalizers[i] == nil:
				row.Add(enc.Casts[i].Restore(row.Buffer(), text))
			default:
				row.Add(normalizers[i](row.Buffer(), enc.Casts[i].Restore(nil, text)))
			}
		}
		return emit(&row)
	})
}
