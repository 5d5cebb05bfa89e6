package logsink_test

import (
	"slices"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/iceberg/internal/logsink"
	"github.com/penstockio/penstock/connectors/iceberg/internal/logtables"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/internal/testenv/orders"
)

func TestCleaningSparesTheFilesOfALoadUntilItEnds(t *testing.T) {
	forEachVariant(t, func(l *lake) {
		t, ctx, of := l.TB, l.Context(), orders.Table()
		target := &logsink.Replicas{Warehouse: l.warehouse()}
		step := func(revision int64, awaitsRanges bool) *replica.Step {
			state := replica.State{Revision: revision, Data: []byte("{}")}
			return &replica.Step{Table: of, AwaitsRanges: awaitsRanges, State: state}
		}
		write := func(ids ...int64) [][]byte {
			w, err := target.OpenRanges(ctx, &replica.Load{Table: of})
			must(t, err)
			defer w.Close()
			for _, id := range ids {
				must(t, w.Add(ctx, 0, &replica.Batch{Op: replica.Append, Columns: of.Columns, Rows: [][]byte{orders.Row(id)}}))
			}
			receipt, err := w.Commit(ctx)
			must(t, err)
			return [][]byte{receipt}
		}
		clean := func() { must(t, target.Warehouse.Table("shop/orders").Clean(ctx, time.Now().Add(100*time.Hour))) }
		must(t, target.Create(ctx, step(1, true)))
		first, overlapping, givenUp := write(1, 2), write(2, 3), write(4)

		clean()
		must(t, target.CommitRanges(ctx, step(2, true), first, false))
		must(t, target.CommitRanges(ctx, step(3, false), overlapping, true))
		clean()

		var ids []int64
		table := target.Warehouse.Table("shop/orders")
		v, err := table.Load(ctx)
		must(t, err)
		must(t, table.Scan(ctx, v.Files, v.Columns[:1], func(_ *logtables.File, _ uint32, row rows.Row) error {
			ids = append(ids, rows.Int(row.Field(0)))
			return nil
		}))
		if slices.Sort(ids); !slices.Equal(ids, []int64{1, 2, 3}) {
			t.Errorf("the table has the rows %v, want 1, 2 and 3", ids)
		}
		wantError(t, target.CommitRanges(ctx, step(4, false), givenUp, false), "somebody has removed a data file")
		must(t, target.Close(ctx))
	})
}
