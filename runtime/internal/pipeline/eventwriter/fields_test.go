package eventwriter

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestColumnsKeepDistinctFieldsWhileOthersComeAndGo(t *testing.T) {
	columns := []string{"fee %", "fee $", "fee__", "fee___2", "net price", "net_price", "net price 2", "é", "_u00e9"}
	random, old := rand.New(rand.NewPCG(1, 1)), &tablestream.Definition{}
	var stored fieldNames

	for range 500 {
		next := &tablestream.Definition{}
		for _, i := range random.Perm(len(columns))[:random.IntN(len(columns))] {
			next.Columns = append(next.Columns, tablestream.Column{Name: columns[i]})
		}
		before := stored.extendedTo(old)
		stored, old = stored.afterChange(old, next), next
		after := stored.extendedTo(next)

		if distinct := slices.Compact(slices.Sorted(maps.Values(after))); len(distinct) != len(next.Columns) {
			t.Fatalf("the fields collide: %v", after)
		}
		for column, field := range after {
			if before[column] != "" && before[column] != field || adjustedName(field) != field {
				t.Fatalf("column %q had the field %q, and now has %q", column, before[column], field)
			}
		}
	}
}

//tier:race Its goroutines share state.
