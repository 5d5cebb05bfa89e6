package sink

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/sink/rowbuffer"
)

// canScanRanges reports whether the target can find the rows of a key range. It can't if the engine has converted the key,
// since the stored values then have another order than the source's.
func (s *scanSession) canScanRanges(enc *rowbuffer.Encoder) bool {
	return s.target.RangeScanner != nil && tablescan.CanHaveRanges(s.definition) && enc.Casts[s.definition.Key[0]] == nil
}

// rangeRows serves [reads.Client.RangeRows].
func (s *scanSession) rangeRows(ctx context.Context, enc *rowbuffer.Encoder) (int64, error) {
	if !s.canScanRanges(enc) {
		return 0, nil
	}
	return s.target.RangeScanner.RangeRows(ctx, enc.Table, s.definition.Key[0])
}

// scanStored is like [replica.Scanner.Scan], but passes on exactly the rows of a range unless that is nil.
func (s *scanSession) scanStored(ctx context.Context, scan storedScan, emit func(*tablescan.Row) error) error {
	t := scan.encoder.Table
	switch {
	case scan.keys == nil:
		return s.target.Scanner.Scan(ctx, t, scan.columns, scan.filter, emit)
	case !s.canScanRanges(scan.encoder):
		return fmt.Errorf("%w: the target can't read table %s in ranges", tablescan.ErrUnsupported, t.Name)
	}

	column := s.definition.Key[0]
	scope := &replica.Scope{Column: column, Type: t.Columns[column].Type, Values: scan.keys.Values()}
	return s.target.RangeScanner.ScanScope(ctx, t, scan.columns, scope, func(row *tablescan.Row) error {
		if !scan.keys.Has(row.Text(column)) {
			return nil
		}
		return emit(row)
	})
}

// storedScan describes a scan of a replica.
type storedScan struct {
	encoder *rowbuffer.Encoder
	columns []replica.Column
	filter  *tablescan.Filter // may be nil
	keys    *tablescan.Range  // nil: all
}
