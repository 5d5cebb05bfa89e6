package keyindex

import (
	"slices"
	"testing"

	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

func TestBoundsRuleOutOnlyKeysOutsideThem(t *testing.T) {
	bounds := keyBounds{{"shop_2", "shop_4"}, {int64(-5), int64(7)}, {nil, nil}}
	for _, c := range []struct {
		shard string
		id    int64
		want  bool
	}{
		{"shop_2", -5, true},
		{"shop_4", 7, true},
		{"shop_41", 0, true}, // the upper bound may be its beginning
		{"shop_1", 0, false},
		{"shop_5", 0, false},
		{"shop_3", -6, false},
		{"shop_3", 8, false},
	} {
		key := rows.Row{}.Append([]byte(c.shard)).AppendInt(c.id).Append([]byte("any"))
		if got := bounds.mayContain(string(key)); got != c.want {
			t.Errorf("for %s and %d the result is %t", c.shard, c.id, got)
		}
	}
}

func TestALookupReadsOnlyTheFilesThatMayHaveItsKeys(t *testing.T) {
	l, distant := newLookups(t), numbers{1_000_000, minBulkRows}
	table := tableOf(nil, loaded, distant)
	table.MayHaveAny = func(f numbers, keys []string) bool {
		return slices.ContainsFunc(keys, keyBounds{{f.first, f.first + f.count - 1}}.mayContain)
	}

	l.expect(table, 7, "5+200000@199997")
	l.expectRead(loaded.count)
}
