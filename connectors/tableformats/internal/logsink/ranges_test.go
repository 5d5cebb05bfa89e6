package logsink_test

import (
	"slices"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logsink"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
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
		stored := target.Warehouse.Table("shop/orders")
		v, err := stored.Load(ctx)
		must(t, err)
		must(t, stored.Scan(ctx, v.Files, v.Columns[:1], func(_ *logtables.File, _ uint32, row rows.Row) error {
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

// A replica that keeps past rows moves a column that its source has dropped.
func TestAReplicaMayMoveItsColumnsWithoutAnAlter(t *testing.T) {
	forEachVariant(t, func(l *lake) {
		t, ctx, target := l.TB, l.Context(), &logsink.Replicas{Warehouse: l.warehouse()}
		stepWith := func(revision int64, names ...string) *replica.Step {
			of := &replica.Table{Name: replica.Name{Namespace: "shop", Table: "t"}, Key: []int{0}}
			for _, name := range names {
				c := replica.Column{ID: name, Name: name, Type: table.TypeOf(connectapi.Int32Schema), IsKey: name == "id"}
				of.Columns = append(of.Columns, c)
			}
			return &replica.Step{Table: of, State: replica.State{Revision: revision, Data: []byte("{}")}}
		}
		write := func(s *replica.Step, values ...int64) {
			var row []byte
			for _, n := range values {
				row = connectapi.AppendInt(row, n)
			}
			must(t, target.Write(ctx, s, []*replica.Batch{{Op: replica.Upsert, Columns: s.Table.Columns, Rows: [][]byte{row}}}))
		}
		must(t, target.Create(ctx, stepWith(1, "id", "a", "b")))

		write(stepWith(2, "id", "a", "b"), 1, 10, 20)
		write(stepWith(3, "id", "b", "a"), 2, 20, 10)

		all := l.read("shop/t")
		isWrong := func(row map[string]string) bool { return row["a"] != "10" || row["b"] != "20" }
		if len(all) != 2 || slices.ContainsFunc(all, isWrong) {
			t.Errorf("the table has the rows %v, want two with a=10 and b=20", all)
		}
		must(t, target.Close(ctx))
	})
}
