package replicatest

import (
	"context"
	"slices"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// rewritePartition gives a table other rows within some bounds of its first column, and sends only those bounds. A load goes on.
func (s *source) rewritePartition(t *sourceTable) {
	first := s.random.Int64N(keys)
	span := tablestream.Span{first, first + s.random.Int64N(4)}
	if !t.hasKey {
		span = tablestream.Span{first%3 - 1, first%3 - 1}
	}
	scope := &tablestream.Scope{Column: t.columns[0].id, Values: tablestream.ValuesIn(span)}
	scope.HasNull = s.random.IntN(3) == 0

	t.rows = slices.DeleteFunc(t.rows, func(row sourceRow) bool { return row.isIn(scope) })
	for range s.random.IntN(2) * 6 {
		if row := s.newRow(t); row.isIn(scope) && t.indexOfKey(row) < 0 {
			t.rows = append(t.rows, row)
		}
	}

	h := streamformat.Header{Kind: streamformat.Invalid, Reason: "a partition has changed", IsRewrite: true}
	h.Scope, h.FormerEpoch = scope, t.epoch
	t.epoch, t.endedLoad, t.seen = s.unique(""), nil, unseen // readers see its scope and its other rows at different times
	s.announce(t, h, "the partition %v has changed, which leaves %v", scope.Values, t.texts())
	s.send(t, streamformat.Header{Kind: streamformat.Describe}, nil)
}

// isIn reports whether a row is in a scope. Nil stands for all rows.
func (row sourceRow) isIn(scope *tablestream.Scope) bool {
	if scope == nil {
		return true
	}
	n, isSet := row[scope.Column]
	return isSet && scope.Overlaps(tablestream.Span{n, n}) || !isSet && scope.HasNull
}

// ScanScope implements [replica.ScopeScanner].
func (f *faultyTarget) ScanScope(
	ctx context.Context, t *replica.Table, columns []replica.Column, s *replica.Scope, emit func(*tablescan.Row) error,
) error {
	scanner, canScan := f.Target.(replica.ScopeScanner)
	if !canScan {
		return replica.ErrNeedsLoad
	}
	return f.call("ScanScope", func() error { return scanner.ScanScope(ctx, t, columns, s, emit) })
}
