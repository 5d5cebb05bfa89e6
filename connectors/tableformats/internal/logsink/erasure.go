package logsink

import (
	"context"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
)

func (r *Replicas) selectionOf(s *replica.Selection) logtables.Selection {
	texts := targetrows.NewTexts(s.Columns)
	selects := func(row rows.Row, isDead bool) bool { return s.Selects(texts.Of(row), isDead) }
	return logtables.Selection{Columns: r.columnsOf(s.Columns), Selects: selects, IsOutside: s.IsOutside}
}

// RewriteWithout implements [replica.Rewriter].
func (r *Replicas) RewriteWithout(ctx context.Context, s *replica.Selection) error {
	return r.table(s.Table.Name).RewriteWithout(ctx, r.selectionOf(s))
}

// Purge implements [replica.Purger].
func (r *Replicas) Purge(ctx context.Context, s *replica.Selection) error {
	return r.table(s.Table.Name).Purge(ctx, r.selectionOf(s))
}

// FindTraces implements [replica.Rewriter].
func (r *Replicas) FindTraces(ctx context.Context, s *replica.Selection) (replica.Traces, error) {
	files, versions, err := r.table(s.Table.Name).FindTraces(ctx, r.selectionOf(s))
	return replica.Traces{Files: files, Versions: versions}, err
}

// ExpireVersions implements [replica.Rewriter].
func (r *Replicas) ExpireVersions(ctx context.Context, t *replica.Table) error {
	return r.table(t.Name).Clean(ctx, time.Now())
}
