package icebergtarget_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/connectors/tableformats/internal/icebergtarget"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/targetrows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:slowrace Compiling this module a second time takes minutes.

var seeds = flag.Uint64("seeds", 1, "how many seeds the model runs with in each mode")

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// The library's own scan reads the tables, before and after a compaction.
func TestReplicasEqualTheirSources(t *testing.T) {
	for seed := range *seeds {
		for i, mode := range []string{replica.Mirror, replica.SoftDelete, replica.History} {
			t.Run(fmt.Sprint(mode, seed), func(t *testing.T) {
				t.Parallel()
				kind := []string{tables.Folder, tables.SQL}[(int(seed)+i)%2]
				options := tables.Options{Kind: kind, Name: "test", Properties: map[string]string{"warehouse": t.TempDir()}}
				runModel(t, seed, mode, options, []string{"3", "2", "2"}[(int(seed)+i)%3])
			})
		}
	}
}

// The model's reader compacts the tables and expires their snapshots, as another process would.
func TestReplicasEqualTheirSourcesWithWarmCaches(t *testing.T) {
	tier.In(t, tier.Full)
	seed := testenv.Seed(t)
	forEachRemote(t, func(t *testing.T, r *remote) {
		r.options.CacheBytes = []int64{0, 40_000}[seed/2%2]
		runModel(t, seed, replica.Mirror, r.options, []string{"2", "3"}[seed%2])
	})
}

func TestReplicasInEachStoreEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		location, err := objstore.ParseLocation(store.Location + "/warehouse")
		must(t, err)
		options := tables.Options{Kind: tables.Folder, Name: "test", Properties: store.Settings}
		options.Properties["warehouse"] = location.String()
		must(t, tables.CheckCommits(t.Context(), options))

		runModel(t, testenv.Seed(t), replica.Mirror, options, "2")
	})
}

// runModel runs the model with random layouts. Some of them leave a table without partitions and sort order.
func runModel(t *testing.T, seed uint64, mode string, options tables.Options, version string) {
	indexes, layouts := t.TempDir(), replicatest.Layouts(seed)
	open := func(t *testing.T) *tables.Catalog {
		catalog, err := tables.Open(t.Context(), options)
		must(t, err)
		return catalog
	}

	replicatest.Run(t, seed, replicatest.System{
		Mode:  mode,
		Steps: 100,
		Open: func(t *testing.T) replica.Target {
			rules, err := replica.NewLayouts(layouts(), targetrows.CanUse)
			must(t, err)
			return icebergtarget.New(open(t), icebergtarget.Options{
				Layouts:     rules,
				Properties:  map[string]string{"format-version": version, "history.expire.max-snapshot-age-ms": "0"},
				IndexFolder: indexes,
				PartitionBy: func(string) string { return "" },
			})
		},
		Read: func(t *testing.T, name string) []replicatest.Row {
			catalog := open(t)
			defer catalog.Close()
			loaded, err := catalog.Load(t.Context(), name, "main")
			must(t, err)
			rows := read(t, loaded)
			_, err = upkeep.Run(t.Context(), loaded, upkeep.Options{MaxBytes: 1 << 30})
			must(t, err)
			return rows
		},
	})
}

func read(t *testing.T, table *tables.Table) (all []replicatest.Row) {
	_, batches, err := table.Scan().ToArrowRecords(table.Context(t.Context()))
	must(t, err)
	for batch, err := range batches {
		must(t, err)
		for i := range int(batch.NumRows()) {
			row := replicatest.Row{}
			for c, column := range batch.Columns() {
				if text, isText := column.(*array.String); isText && text.IsValid(i) {
					row[batch.ColumnName(c)] = string([]byte(text.Value(i)))
				} else if column.IsValid(i) {
					row[batch.ColumnName(c)] = column.ValueStr(i)
				}
			}
			all = append(all, row)
		}
		batch.Release()
	}
	return all
}
