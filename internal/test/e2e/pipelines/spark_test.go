package pipelines

import (
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// expectSparkReads has Spark decode all values of a table.
func expectSparkReads(t *testing.T, folder string, rows int) {
	t.Helper()
	if values, err := testenv.Spark(t, folder, "to_json(struct(*))"); err != nil || len(values) != rows {
		t.Errorf("Spark reads %d of the %d rows of %s: %.3000v", len(values), rows, folder, err)
	}
}
