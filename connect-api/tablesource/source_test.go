package tablesource_test

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablesource"
)

func tableWithIDs(first, second string) tablesource.Table {
	return tablesource.Table{
		Name: tablesource.Name{Namespace: "shop", Table: "orders"},
		Columns: []tablesource.Column{
			{Name: "a", Schema: connectapi.Int64Schema, ID: first},
			{Name: "b", Schema: connectapi.Int64Schema, ID: second},
		},
	}
}

func TestColumnsThatSwapTheirNamesChangeTheDefinition(t *testing.T) {
	if before := tableWithIDs("1", "2"); !before.Equal(tableWithIDs("1", "2")) || before.Equal(tableWithIDs("2", "1")) {
		t.Error("Equal does not go by the IDs of the columns")
	}
}

func TestEachColumnNeedsAnIDOfItsOwn(t *testing.T) {
	for ids, isValid := range map[[2]string]bool{{"1", "2"}: true, {"", ""}: true, {"1", "1"}: false, {"", "a"}: false} {
		if err := tableWithIDs(ids[0], ids[1]).Check(); (err == nil) != isValid {
			t.Errorf("with the IDs %q, Check returns %v", ids, err)
		}
	}
}

//tier:race Its goroutines share state.
