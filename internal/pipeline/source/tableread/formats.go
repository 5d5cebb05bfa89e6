package tableread

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// ColumnScan decodes rows straight into vectors, like cdc.ColumnScan.
type ColumnScan interface {
	Layout() *Layout
	ReadColumns(ctx context.Context, c Chunk, out *ColumnOutput, emit Emit) error
}

// NativeScan reads rows in its database's own format, like cdc.NativeScan.
type NativeScan interface {
	Layout() *Layout
	CheckNative(f tablestream.NativeFormat, sources []int) error
	ReadNative(ctx context.Context, c Chunk, f tablestream.NativeFormat, sources []int, emit func(row []byte) error) error
}

// WhyRows returns why a table has to be loaded as encoded rows into any target, or "".
func WhyRows(t *rules.Table, p *rules.Projection) string {
	switch {
	case p.HasKey() && len(t.Key) == 0:
		return "only a rule names its key"
	case p.HasVectors():
		return "it has embeddings"
	}
	return ""
}

// DocumentsObstacle is why documents are loaded as rows.
const DocumentsObstacle = "it has joined documents"

// readInOfferedFormat reads a chunk in the cheapest format that the targets accept. It reports false, and reads
// nothing, if only encoded rows are possible. emit receives the rows that do not fit the format.
func (r *rangeRead) readInOfferedFormat(
	ctx context.Context, m *rangeMember, c Chunk, emit Emit,
) (isRead bool, err error) {
	offer := r.request.Offer
	if r.report.Obstacle = WhyRows(&m.Table, m.Projection); r.report.Obstacle != "" {
		return false, nil
	}

	if scan := m.scan.Native; scan != nil && offer.Native.Name != "" {
		sources, obstacle := m.Projection.PlainSources()
		if !m.Projection.HasKey() && !offer.NeedsNoHashes {
			obstacle = "it has no key"
		}
		if obstacle == "" {
			obstacle = r.whyNotNative(scan, sources)
		}
		if r.report.Obstacle = obstacle; obstacle == "" {
			return true, r.readNative(ctx, m, scan, c, sources)
		}
	}
	if scan := m.scan.Columns; scan != nil && offer.Columns && (m.Projection.HasKey() || offer.Exact) {
		return true, r.readColumns(ctx, m, scan, c, emit)
	}

	if r.report.Obstacle == "" && (offer.Columns || offer.Native.Name != "") {
		r.report.Obstacle = "its source and its targets have no other format in common"
	}
	return false, nil
}

// whyNotNative returns "" if a table can be read in the native format of the request. Without originals, a change of a row could
// give it another value than its load.
func (r *rangeRead) whyNotNative(scan NativeScan, sources []int) string {
	f := r.request.Offer.Native
	switch {
	case !r.settings.SendsOriginals:
		return "its source sends no originals"
	case len(f.Types) != len(sources):
		return "a target has other columns"
	}

	if err := scan.CheckNative(f, sources); err != nil {
		return err.Error()
	}
	return ""
}

// errLargeNativeRow makes the copier read a range again as encoded rows. The limit applies to those, and they may be
// much smaller.
var errLargeNativeRow = errors.New("a row may be larger than replica.max.row.bytes")

func (r *rangeRead) readNative(ctx context.Context, m *rangeMember, scan NativeScan, c Chunk, sources []int) error {
	r.report.Format = load.InNative
	if !m.Fits(scan.Layout()) {
		return tablescan.ErrChanged
	}
	if err := r.out.BeginNative(); err != nil {
		return err
	}

	return scan.ReadNative(ctx, c, r.request.Offer.Native, sources, func(row []byte) error {
		r.pace.Wait(ctx)
		if len(row) > r.settings.MaxRowBytes {
			return errLargeNativeRow
		}

		r.out.Rows = append(r.out.Rows, row...)
		return r.out.Add()
	})
}

func (r *rangeRead) readColumns(ctx context.Context, m *rangeMember, scan ColumnScan, c Chunk, emit Emit) error {
	r.report.Format = load.InColumns
	if !m.Fits(scan.Layout()) {
		return tablescan.ErrChanged
	}
	if m.columns == nil {
		m.columns = newColumnOutput(&m.Member, r.spec.Polling)
	}

	out := m.columns
	out.read, out.ctx = r, ctx
	out.reset()
	if err := scan.ReadColumns(ctx, c, out, emit); err != nil {
		return err
	}
	return out.Flush()
}
