package searchtarget

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/test/tier"
)

// setting returns a setting of the fixture's index, or nil.
func (f *fixture) setting(name string) any {
	f.t.Helper()
	found, err := f.resolve(f.t.Context(), f.table.Name.Table)
	must(f.t, err)
	return found[found.own()].Settings[name]
}

func TestAnIndexGetsAShardForEach30GBAndGrowsOnlyFromOne(t *testing.T) {
	tier.In(t, tier.Full)
	const gb = 1_000_000_000
	load := func(f *fixture, bytes int64, wantShards string) {
		t.Helper()
		isFirst, step := f.revision == 0, f.next()
		step.ExpectedBytes = bytes
		if isFirst {
			must(t, f.Create(t.Context(), step))
		} else {
			must(t, f.Stage(t.Context(), step))
			must(t, f.Swap(t.Context(), f.next()))
		}
		if got := f.setting(shardsSetting); got != wantShards {
			t.Errorf("%s has %v shards after a load of %d bytes, want %s", f.table.Name, got, bytes, wantShards)
		}
	}

	load(newFixture(t, "large", connectapi.StringSchema), 90*gb, "3")

	growing := newFixture(t, "growing", connectapi.StringSchema)
	load(growing, 30*gb, "1")
	load(growing, 31*gb, "2")
	load(growing, 200*gb, "2")
	load(growing, 0, "2")

	one := map[string]string{tablestream.IndexSettingsParameter: `{"number_of_shards":"1"}`}
	chosen := newFixture(t, "chosen", withParameters(connectapi.StringSchema, one))
	load(chosen, 90*gb, "1")
	load(chosen, 90*gb, "1")
	chosen.table.Columns[0].Type = table.TypeOf(connectapi.StringSchema)
	load(chosen, 60*gb, "2")
}
