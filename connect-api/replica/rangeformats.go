package replica

import (
	"context"

	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// ColumnWriter is a [RangeWriter] that also accepts rows as vectors, which is several times faster. Within a range, calls of
// AddColumns and of Add come in any order.
type ColumnWriter interface {
	// AddColumns is like Add. The batch has a vector for each column of the table, in the form that [columns.FormOf]
	// gives its type. All values are within their limits.
	AddColumns(ctx context.Context, number int64, b *columns.Batch) error
}

// NativeWriter is a [RangeWriter] that also accepts rows in its database's own format, from a source of the same kind.
// If it returns an error for such rows, also from EndRange, their range is read again and passed to Add.
type NativeWriter interface {
	// NativeFormat returns the format for the first count columns of the table, which are those of the source. It is called
	// before any rows, and not if they may overlap those of the table. An error that wraps [errors.ErrUnsupported] says why the
	// table has no such format.
	NativeFormat(ctx context.Context, count int) (tablestream.NativeFormat, error)

	// AddNative is like Add. rows has the values of the source, and own has a vector for each of the other columns,
	// which may be none. The Rows of own count the rows in any case.
	AddNative(ctx context.Context, number int64, rows []byte, own *columns.Batch) error
}
