package eventwriter

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
)

func TestColumnsKeepDistinctFieldsWhileOthersComeAndGo(t *testing.T) {
	expectDistinctFields(t, &eventspec.Spec{NeedsAvroNames: true})
	expectDistinctFields(t, &eventspec.Spec{Names: namestyle.SnakeCase})
}

func expectDistinctFields(t *testing.T, spec *eventspec.Spec) {
	columns := []string{"fee %", "fee $", "fee__", "fee___2", "net price", "net_price", "net price 2", "é", "_u00e9"}
	random, old := rand.New(rand.NewPCG(1, 1)), &tablestream.Definition{}
	var stored fieldNames

	for range 500 {
		next := &tablestream.Definition{}
		for _, i := range random.Perm(len(columns))[:random.IntN(len(columns))] {
			next.Columns = append(next.Columns, tablestream.Column{Name: columns[i]})
		}
		before := stored.extendedTo(spec, old)
		stored, old = stored.afterChange(spec, old, next), next
		after := stored.extendedTo(spec, next)

		if distinct := slices.Compact(slices.Sorted(maps.Values(after))); len(distinct) != len(next.Columns) {
			t.Fatalf("the fields collide: %v", after)
		}
		for column, field := range after {
			if before[column] != "" && before[column] != field || adjustedName(spec, field) != field {
				t.Fatalf("column %q had the field %q, and now has %q", column, before[column], field)
			}
		}
	}
}

func TestAStyleOfNamesAppliesToTheTopicAndTheFields(t *testing.T) {
	d := &tablestream.Definition{Name: tablestream.Name{Namespace: "Shop", Table: "LineItems"}, Key: []int{0}}
	d.Columns = []tablestream.Column{{ID: "1", Name: "ItemID", Schema: tablestream.Schema{Schema: connectapi.Int32Schema}}}

	e, err := newEnvelope(&eventspec.Spec{Topic: "{namespace}.{table}", Names: namestyle.SnakeCase}, d, nil)

	if err != nil || e.topic != "shop.line_items" || e.key.Fields()[0].Name != "item_id" {
		t.Errorf("the envelope is %+v: %v", e, err)
	}
}

//tier:race Its goroutines share state.
