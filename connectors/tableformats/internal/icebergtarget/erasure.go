package icebergtarget

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
)

func (t *Target) loadSelected(ctx context.Context, s *replica.Selection) (*tables.Table, tables.Selection, error) {
	loaded, err := t.load(ctx, s.Table)
	if err != nil {
		return nil, tables.Selection{}, err
	}
	texts, err := newTextReader(loaded, s.Columns)
	if err != nil {
		return nil, tables.Selection{}, err
	}

	selects := func(row rows.Row, isDead bool) bool { return s.Selects(texts.Of(row), isDead) }
	return loaded, tables.Selection{Layout: texts.layout, Selects: selects, IsOutside: s.IsOutside}, nil
}

// RewriteWithout implements [replica.Rewriter].
func (t *Target) RewriteWithout(ctx context.Context, s *replica.Selection) error {
	loaded, selection, err := t.loadSelected(ctx, s)
	if err != nil {
		return err
	}
	return upkeep.RewriteWithout(ctx, loaded, selection)
}

// Purge implements [replica.Purger].
func (t *Target) Purge(ctx context.Context, s *replica.Selection) error {
	loaded, selection, err := t.loadSelected(ctx, s)
	if err != nil {
		return err
	}
	return loaded.Purge(ctx, selection)
}

// FindTraces implements [replica.Rewriter].
func (t *Target) FindTraces(ctx context.Context, s *replica.Selection) (replica.Traces, error) {
	loaded, selection, err := t.loadSelected(ctx, s)
	if err != nil {
		return replica.Traces{}, err
	}
	return loaded.FindTraces(ctx, selection)
}

// ExpireVersions implements [replica.Rewriter].
func (t *Target) ExpireVersions(ctx context.Context, of *replica.Table) error {
	loaded, err := t.load(ctx, of)
	if err == nil {
		_, err = upkeep.ExpireSnapshots(ctx, loaded)
	}
	return err
}
