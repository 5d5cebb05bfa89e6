package replicas_test

import (
	"testing"

	"github.com/penstockio/penstock/connectors/iceberg/internal/replicas"
	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
	"github.com/penstockio/penstock/internal/testenv/orders"
)

func openInFolder(b *testing.B, folder string) *replicas.Target {
	catalog, err := tables.Open(b.Context(), tables.Options{
		Kind: tables.Folder, Name: "test", Properties: map[string]string{"warehouse": folder},
	})
	must(b, err)
	target := replicas.New(catalog, replicas.Options{
		Properties:  map[string]string{"format-version": "2"},
		PartitionBy: func(string) string { return "" },
		OnCommit:    func(string) {},
		OnClose:     func() {},
	})
	b.Cleanup(func() { must(b, target.Close(b.Context())) })
	return target
}

func BenchmarkRangeWriter(b *testing.B) {
	folder := b.TempDir()
	orders.BenchmarkWriter(b, openInFolder(b, folder), folder)
}
