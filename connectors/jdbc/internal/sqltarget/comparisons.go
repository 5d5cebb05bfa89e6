package sqltarget

import (
	"context"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
)

// WhyNotCompared implements abilities.ComparisonChecker. It returns the error of [replica.Misfit] for a prepared table that does not fit.
func (r *Target) WhyNotCompared(ctx context.Context, t *replica.Table) (why string, _ error) {
	var described *catalog.Table
	var hasUniqueIndex, hasLinks bool
	err := r.InTransaction(ctx, func(tx *batches.Transaction) (err error) {
		if t.IsPrepared {
			if _, err := r.fit(ctx, tx, &replica.Step{Table: t}); err != nil {
				return err
			}
		}
		if described, err = r.Describe(ctx, tx, r.NameOf(t)); err != nil {
			return err
		}
		if hasUniqueIndex, err = r.hasUniqueIndex(ctx, tx, described.Name); err != nil || !r.DB.Dialect.IsMySQL() {
			return err
		}

		keys, err := foreignKeysInMySQL(ctx, tx, t.Name) // HasLinks leaves out those that refer to the table
		hasLinks = len(keys) > 0
		return err
	})
	if err == nil && !hasLinks {
		hasLinks, err = described.HasLinks(ctx, r.DB)
	}

	switch {
	case err != nil:
		return "", r.Explain(err)
	case hasUniqueIndex:
		return "it has a further unique index in the target", nil
	case hasLinks:
		return "it has foreign keys or triggers in the target", nil
	}
	return "", nil
}
