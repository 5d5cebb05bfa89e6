package icebergtarget_test

import (
	"fmt"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/icebergtarget"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
)

func openInFolder(b *testing.B, folder string) *icebergtarget.Target {
	catalog, err := tables.Open(b.Context(), tables.Options{
		Kind: tables.Folder, Name: "test", Properties: map[string]string{"warehouse": folder},
	})
	must(b, err)
	target := icebergtarget.New(catalog, icebergtarget.Options{
		Properties:  map[string]string{"format-version": "2"},
		PartitionBy: func(string) string { return "" },
	})
	b.Cleanup(func() { must(b, target.Close(b.Context())) })
	return target
}

func BenchmarkRangeWriter(b *testing.B) {
	folder := b.TempDir()
	orders.BenchmarkWriter(b, openInFolder(b, folder), folder)
}

// BenchmarkSmallTable has the calls that the first load of a table with 100 rows causes.
func BenchmarkSmallTable(b *testing.B) {
	target, ctx, of := openInFolder(b, b.TempDir()), b.Context(), orders.Table()
	batch := &replica.Batch{Op: replica.Append, Columns: of.Columns, Schema: of.Schema}
	for id := range int64(100) {
		batch.Rows = append(batch.Rows, orders.Row(id))
	}
	inspect := func() {
		_, _, err := target.Inspect(ctx, of.Name)
		must(b, err)
	}
	step := func(revision int64) *replica.Step {
		return &replica.Step{Table: of, AwaitsRanges: revision == 1, State: replica.State{Revision: revision, Data: []byte("{}")}}
	}

	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		of.Name.Table = fmt.Sprint("t", i)
		inspect()
		inspect()
		must(b, target.Create(ctx, step(1)))

		inspect()
		w, err := target.OpenRanges(ctx, &replica.Load{Table: of})
		must(b, err)
		must(b, w.Add(ctx, 0, batch))
		receipt, err := w.Commit(ctx)
		must(b, err)
		w.Close()

		must(b, target.CommitRanges(ctx, step(2), [][]byte{receipt}, false))
	}
}
