package tablelimit

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func TestDroppedTablesAreOnlyRemovedFromAStatusThatIsTooLong(t *testing.T) {
	for _, count := range []int{connectapi.MaxTables, connectapi.MaxTables + 1} {
		tables := make([]connectapi.TableStatus, count)
		tables[0].State = connectapi.TableDropped

		if got := len(Trim(tables)); got != connectapi.MaxTables {
			t.Errorf("%d of %d tables are left", got, count)
		}
	}
}
