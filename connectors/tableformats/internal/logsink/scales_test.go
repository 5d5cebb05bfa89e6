package logsink

import (
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
)

func TestOnlyALargerScaleIsRefused(t *testing.T) {
	target := newTopics(logtables.Open(logtables.Options{}), Options{})
	existing := target.nameOf(iceberg.MustDecimalTypeOf(8, 2))
	for scale, isRefused := range map[int]bool{1: false, 2: false, 4: true} {
		_, err := target.NativeType(table.TypeOf(connectapi.NewDecimal(scale).MustBuild()), existing)
		if isRefused != (err != nil) || isRefused && !strings.Contains(err.Error(), "resync") {
			t.Errorf("with the scale %d the error is %v", scale, err)
		}
	}
}
