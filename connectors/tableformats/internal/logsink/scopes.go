package logsink

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

// swapScope replaces the rows in the scope of a step by those of the staging table.
func (r *Replicas) swapScope(ctx context.Context, e *logtables.Edit, s *replica.Step) error {
	live, err := r.contentsOf(e.Version, s.Table)
	if err != nil {
		return err
	}

	deciding := targetrows.ScopeColumns(s.Table, s.Scope)
	if err := e.Delete(ctx, live, r.columnsOf(deciding), targetrows.InScope(s, deciding)); err != nil {
		return err
	}

	staged := e.Replica.Staged
	e.Replica.Staged = nil
	return e.Copy(ctx, live, r.table(s.Table.Name), staged.Files, live.Columns)
}

// ScanScope implements [replica.ScopeScanner]. It leaves the scope to its caller.
func (r *Replicas) ScanScope(
	ctx context.Context, t *replica.Table, columns []replica.Column, _ *replica.Scope, emit func(*tablescan.Row) error,
) error {
	return r.Scan(ctx, t, columns, nil, emit)
}
