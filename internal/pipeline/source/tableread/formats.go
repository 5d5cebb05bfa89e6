package tableread

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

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
	ctx context.Context, m *rangeMember, c sourcedb.Chunk, emit Emit,
) (isRead bool, err error) {
	offer := r.request.Offer
	if r.report.Obstacle = WhyRows(&m.Table, m.Projection); r.report.Obstacle != "" {
		return false, nil
	}

	if scan, ok := m.scan.Scan.(sourcedb.NativeScan); ok && offer.Native.Name != "" {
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
	if scan, ok := m.scan.Scan.(sourcedb.ColumnScan); ok && offer.Columns && (m.Projection.HasKey() || offer.Exact) {
		return true, r.readColumns(ctx, m, scan, c, emit)
	}

	if r.report.Obstacle == "" && (offer.Columns || offer.Native.Name != "") {
		r.report.Obstacle = "its source and its targets have no other format in common"
	}
	return false, nil
}

// whyNotNative returns "" if a table can be read in the native format of the request. Without originals, a change of a row could
// give it another value than its load.
func (r *rangeRead) whyNotNative(scan sourcedb.NativeScan, sources []int) string {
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

func (r *rangeRead) readNative(ctx context.Context, m *rangeMember, scan sourcedb.NativeScan, c sourcedb.Chunk, sources []int) error {
	r.report.Format = load.InNative
	if !m.Fits(scan.Table()) {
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

func (r *rangeRead) readColumns(ctx context.Context, m *rangeMember, scan sourcedb.ColumnScan, c sourcedb.Chunk, emit Emit) error {
	r.report.Format = load.InColumns
	if !m.Fits(scan.Table()) {
		return tablescan.ErrChanged
	}
	if m.columns == nil {
		m.columns = newColumnOutput(&m.Member, r.spec.Polling)
	}

	out := m.columns
	out.read, out.ctx = r, ctx
	out.reset()
	if err := scan.ReadColumns(ctx, c, &out.ColumnOutput, emit); err != nil {
		return err
	}
	return out.flush()
}
