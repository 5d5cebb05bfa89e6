package cutover

import (
	"context"
	"fmt"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/replicas/store"
)

var _ replica.Tidier = (*Finisher)(nil)

// Tidy implements [replica.Tidier].
func (f *Finisher) Tidy(ctx context.Context, tables replica.OwnTables) ([]tablescan.SchemaGap, error) {
	if !f.HasFullSchema {
		return nil, nil
	}

	gaps, err := f.full.RestoreNames(ctx, tables)
	if err != nil {
		return nil, err
	}

	analyze := "ANALYZE "
	if f.DB.Dialect.IsMySQL() {
		analyze = "ANALYZE TABLE "
	}

	causes := make([]error, len(tables.Current))
	err = f.EachOverlapped(ctx, len(tables.Current), func(ctx context.Context, i int) (err error) {
		t := tables.Current[i]
		causes[i], err = store.Attempt(ctx, f.InTransaction, func(tx *batches.Transaction) error {
			return tx.ExecAll(ctx, analyze+f.Quoted(t))
		})
		if err != nil {
			return fmt.Errorf("analyzing table %s: %w", t.Name, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	for i, t := range tables.Current {
		if causes[i] != nil {
			gap := tablescan.SchemaGap{Table: t.Name}
			gap.Object, gap.Reason = "its statistics", "the server has refused ANALYZE"
			gaps = append(gaps, gap)
		}
	}
	return gaps, nil
}
