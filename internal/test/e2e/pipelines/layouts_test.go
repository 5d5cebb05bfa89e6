package pipelines

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// newOrders returns a database with orders of 12 months.
func newOrders(t *testing.T) *database {
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE orders (id INT PRIMARY KEY, customer INT, note TEXT, placed DATE, at TIMESTAMPTZ)",
		`INSERT INTO orders SELECT i, i % 17, 'new', DATE '2024-01-01' + i, TIMESTAMPTZ '2024-01-01Z' + i * INTERVAL '1 day'
			FROM generate_series(1, 360) i`)
	return db
}

// changeOrders moves rows into other partitions, and changes the schema.
func changeOrders(db *database) {
	db.exec("UPDATE orders SET at = at + INTERVAL '40 days', placed = NULL, customer = customer + 1 WHERE id % 7 = 0",
		"DELETE FROM orders WHERE id % 11 = 0",
		"ALTER TABLE orders ADD COLUMN amount INT", "ALTER TABLE orders RENAME COLUMN note TO memo",
		"UPDATE orders SET amount = id, memo = 'changed' WHERE id % 5 = 0")
}

// layoutFile returns a pipeline file for [pipeline.useFile]. Each target has some further members.
func layoutFile(layout string, members ...string) string {
	text := "name: shop\nsource: {url: \"SOURCE\"}\ntables:\n  - {match: orders, " + layout + "}\ntargets:\n"
	for i, more := range members {
		text += fmt.Sprintf("  t%d: {url: \"TARGET%[1]d\", %s}\n", i, more)
	}
	return text
}

const byMonthAndCustomer = `partition_by: ["month(at)"], sort_by: [customer]`

func TestLayoutsAreEditedWithoutALoad(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newOrders(t)
	p := newPipeline(db, iceberg, deltaVectors, clickHouse)
	p.useFile(db, layoutFile(byMonthAndCustomer, "freshness: 1s", "freshness: 1s", "tasks: 1"))
	for name, planned := range p.plan().Tables[0].Targets {
		if fields := fmt.Sprint(planned.PartitionBy, planned.SortBy); !strings.Contains(fields, "month(at)") || planned.LayoutProblems != nil {
			t.Errorf("the plan for %s has the layout %s, and the problems %q", name, fields, planned.LayoutProblems)
		}
	}
	p.once()
	changeOrders(db)
	p.once()
	p.expectVerified()

	p.useFile(db, layoutFile(`partition_by: ["year(placed)", "bucket(customer, 3)"], sort_by: [at]`, "tasks: 1", "tasks: 1", "tasks: 1"))
	expectActions(t, p.plan(), "orders:alter:alter:alter")
	db.exec("UPDATE orders SET placed = '2030-01-01', customer = 99 WHERE id % 3 = 0")
	p.once()

	p.expectVerified()
}

func TestEachFormatIsWrittenIntoEachStoreByItsURL(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.ForEachObjectStore(t, func(t *testing.T, store testenv.ObjectStore) {
		scheme, rest, _ := strings.Cut(store.Location, "://")
		parameters, key := "?endpoint="+store.Endpoint, "{}"
		switch s := store.Settings; scheme {
		case "s3":
			rest = s["s3.access-key-id"] + ":" + s["s3.secret-access-key"] + "@" + rest
		case "gs":
			parameters += "&anonymous=true"
		case "azure":
			key = `{PREFIXazure.account.key: "` + s["azure.account.key"] + `"}`
		}

		var targets []*target
		var members []string
		for _, format := range []string{iceberg, delta, parquet} {
			plugin, prefix := map[bool]string{true: "lake", false: iceberg}[format == parquet], map[string]string{iceberg: "iceberg.catalog."}[format]
			targets = append(targets, &target{kind: format, plugin: plugin, url: format + "+" + scheme + "://" + rest + "/" + format + parameters})
			members = append(members, "config: "+strings.Replace(key, "PREFIX", prefix, 1))
		}
		db := newOrders(t)
		p := newPipelineOf(t, db.url, postgres, targets...)
		p.useFile(db, layoutFile(byMonthAndCustomer, members...))

		p.once()
		changeOrders(db)
		p.once()

		verdicts := map[string]string{}
		for _, table := range p.verify().Tables {
			verdicts[table.Target] = table.Verdict
		}
		if verdicts["t0"] != api.VerdictEqual || verdicts["t1"] != api.VerdictEqual || verdicts["t2"] == api.VerdictDiffers {
			t.Errorf("verify says %v", verdicts)
		}
	})
}

// compactWhileRowsChange has Spark rewrite all files of a table.
//
// Spark gives up a partition in which a row has changed meanwhile, so only two partitions get changes. It also gives up a commit
// that loses the race against the sink five times in a row, and a resync that ends meanwhile replaces all its files. So on a busy
// machine it may commit nothing. It then runs again without changes, so that the sink always has to continue from Spark's files.
func compactWhileRowsChange(t *testing.T, db *database, catalog, table string) {
	compact := func() (hasCommitted bool) {
		lines, err := testenv.SparkInCatalog(t, catalog, "CALL lake.system.rewrite_data_files(table => '"+table+"', "+
			"options => map('rewrite-all', 'true', 'partial-progress.enabled', 'true', 'partial-progress.max-commits', '20'))")
		if err != nil {
			t.Errorf("the compaction has failed: %.3000v", err)
		}
		return len(lines) > 0 && !strings.HasPrefix(lines[0], "0|") // the number of rewritten files comes first
	}

	compacted, ticks := make(chan bool, 1), time.Tick(3*time.Second)
	go func() { compacted <- compact() }()
	for {
		select {
		case <-ticks:
			db.exec("UPDATE orders SET customer = customer + 1 WHERE id IN (2, 100)")
		case hasCommitted := <-compacted:
			if hasCommitted {
				return
			}
			t.Log("Spark has lost every commit to the sink, so this run shows no compaction beside the stream")
			if !compact() {
				t.Error("Spark has rewritten no file of an idle table")
			}
			return
		}
	}
}

func TestSparkAndTrinoReadTablesThatSparkCompactsWhileTheyStream(t *testing.T) {
	tier.In(t, tier.Oracle)
	db, catalog, folder := newOrders(t), testenv.StartIcebergCatalog(t), t.TempDir()
	p := newPipelineOf(t, db.url, postgres,
		&target{kind: iceberg, plugin: iceberg, url: "iceberg+rest+" + catalog}, lakeTarget(t, deltaVectors, folder))
	p.useFile(db, layoutFile(byMonthAndCustomer, "freshness: 1s", "freshness: 1s"))
	p.start()
	p.awaitStreaming()
	changeOrders(db)
	if code, _ := p.run("pipeline", "resync", "shop"); code != 0 {
		t.Fatalf("the resync has exited with %d", code)
	}
	namespace := db.tables()[0].namespace

	compactWhileRowsChange(t, db, catalog, namespace+".orders")
	db.exec("UPDATE orders SET memo = 'last' WHERE id % 4 = 0", "DELETE FROM orders WHERE id % 13 = 0")
	p.once()
	p.expectVerified()

	const selection = "SELECT id, customer, memo, amount, placed FROM "
	_, rows := query(t, db.DB, "SELECT concat_ws('|', id, customer, memo, coalesce(amount::text, 'NULL'), coalesce(placed::text, 'NULL')) AS line FROM orders")
	var want []string
	for _, r := range rows {
		want = append(want, r["line"])
	}
	slices.Sort(want)

	for name, read := range map[string]func(t *testing.T) ([]string, error){
		"Spark reads Iceberg": func(t *testing.T) ([]string, error) {
			return testenv.SparkInCatalog(t, catalog, selection+"lake."+namespace+".orders")
		},
		"Trino reads Iceberg": func(t *testing.T) ([]string, error) {
			return testenv.StartTrino(t, catalog).Query(t.Context(), selection+"lake."+namespace+".orders")
		},
		"Spark reads Delta": func(t *testing.T) ([]string, error) {
			return testenv.SparkWith(t, delta, selection+"delta.`"+folder+"/"+namespace+"/orders`")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got, err := read(t); err != nil || !slices.Equal(got, want) {
				t.Errorf("got %d rows, want %d: %.300s, %.3000v", len(got), len(want), fmt.Sprint(got), err)
			}
		})
	}
}
