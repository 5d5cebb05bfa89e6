package cutover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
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

	// Tables share a transaction only as far as all connections still have work.
	const maxTablesPerGroup = 16
	size := 1
	if d := f.DB.Dialect; d == sqldb.PostgreSQL {
		size = min(len(tables.Current)/store.ConcurrencyOf(d)+1, maxTablesPerGroup)
	}

	groups := slices.Collect(slices.Chunk(tables.Current, size))
	refused := make([][]tablescan.SchemaGap, len(groups))
	err = f.EachOverlapped(ctx, len(groups), func(ctx context.Context, i int) (err error) {
		refused[i], err = f.analyze(ctx, groups[i])
		return err
	})
	if err != nil {
		return nil, err
	}
	return append(gaps, slices.Concat(refused...)...), nil
}

// analyze gathers the statistics of some tables with one statement, or of each alone if that fails. It returns the refusals.
func (f *Finisher) analyze(ctx context.Context, tables []*replica.Table) (gaps []tablescan.SchemaGap, _ error) {
	command := "ANALYZE "
	if f.DB.Dialect.IsMySQL() {
		command = "ANALYZE TABLE "
	}
	attempt := func(names ...string) (cause, err error) {
		return store.Attempt(ctx, f.InTransaction, func(tx *batches.Transaction) error {
			return tx.ExecAll(ctx, command+strings.Join(names, ", "))
		})
	}

	names := make([]string, len(tables))
	for i, t := range tables {
		names[i] = f.Quoted(t)
	}
	if len(tables) > 1 && errors.Join(attempt(names...)) == nil {
		return nil, nil
	}

	for i, t := range tables {
		cause, err := attempt(names[i])
		if err != nil {
			return nil, fmt.Errorf("analyzing table %s: %w", t.Name, err)
		}
		if cause != nil {
			gap := tablescan.SchemaGap{Table: t.Name}
			gap.Object, gap.Reason = "its statistics", "the server has refused ANALYZE"
			gaps = append(gaps, gap)
		}
	}
	return gaps, nil
}
