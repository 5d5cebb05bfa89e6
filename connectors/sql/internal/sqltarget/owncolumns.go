package sqltarget

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// LostColumns implements [replica.OwnColumnChecker]. A table with past rows is loaded in place, by upserts of the source's columns.
func (r *Target) LostColumns(ctx context.Context, s *replica.Step) (lost []string, _ error) {
	if s.Table.IsPrepared || store.KeepsPastRows(s.Table) || r.KeepsOwnColumns(s) {
		return nil, nil
	}
	description, err := r.DB.Describe(ctx, r.DB, r.NameOf(s.From))
	if description == nil {
		return nil, r.Explain(err)
	}

	for _, name := range s.OwnColumns(fullschema.ColumnNames(description)) {
		if description.Column(name).IsGenerated {
			continue
		}
		hasValues, err := r.HasValues(ctx, s.From.Name, name)
		if err != nil {
			return nil, err
		}
		if hasValues {
			lost = append(lost, name)
		}
	}
	return lost, nil
}
