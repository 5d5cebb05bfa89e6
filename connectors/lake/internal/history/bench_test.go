package history_test

import (
	"testing"

	"github.com/penstockio/penstock/connectors/lake/internal/history"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
)

func BenchmarkRangeWriter(b *testing.B) {
	folder := b.TempDir()
	orders.BenchmarkWriter(b, history.New(folder, history.Options{Version: "test"}), folder)
}
