package pipelines

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestServersMergeTheirNumbers(t *testing.T) {
	tier.In(t, tier.Full)
	eu, us := newDatabase(t, postgres), newDatabase(t, postgres)
	f := newFleet(eu, us, postgres, iceberg)
	eu.exec(`CREATE TABLE n (id int PRIMARY KEY, a bigint, b numeric(10,2), c numeric(10,2), d real, e int);
		INSERT INTO n VALUES (1, -9223372036854775808, 99999999.99, -0.5, 0.1, 2000000000)`)
	us.exec(`CREATE TABLE n (id bigint PRIMARY KEY, a numeric(22,2), b numeric(10,6), c numeric, d float8, e real);
		INSERT INTO n VALUES (2, 0.01, 0.000001, 1e-9, 0.1, 0.5)`)
	f.once()
	eu.exec("INSERT INTO n VALUES (3, 1, 1, 1, 'NaN', NULL)")
	f.once()

	expectRows(t, openTarget(t, f.targets[0]), "SELECT concat_ws('|', a, b, c, d, e) FROM n ORDER BY id",
		"-9223372036854775808.00|99999999.990000|-0.50|0.10000000149011612|2000000000 0.01|0.000001|0.000000001|0.1|0.5 "+
			"1.00|1.000000|1.00|NaN")
	f.expectRun("verify", 0)
}

func TestAServerResyncsOnlyTheScopeOfAnEvent(t *testing.T) {
	tier.In(t, tier.Full)
	eu, us := newDatabase(t, postgres), newDatabase(t, postgres)
	f := newFleet(eu, us, postgres, iceberg)
	f.args = append(f.args, "--log-level", "info")
	cases := postgresScopeCases(eu)[4:6]
	for _, c := range cases {
		f.execOnAll(strings.ReplaceAll(c.setUp, "@", c.name))
	}
	f.once()

	for _, c := range cases {
		us.exec(strings.ReplaceAll(c.event, "@", c.name))
	}
	read := f.countLoadedRows()

	if read["public.refilled"] > 2 || read["public.keyless"] > 4 || len(read) != 2 {
		t.Errorf("these rows were read: %v", read)
	}
	for table, want := range map[string]string{"refilled": "80 61", "keyless": "82 72"} {
		expectRows(t, openTarget(t, f.targets[0]), "SELECT count(*) FROM "+table+" GROUP BY _shard ORDER BY _shard", want)
	}
	f.expectRun("verify", 0)
}

func TestPastRowsOfAServerLoseOnlyTheKeysOfAScope(t *testing.T) {
	tier.In(t, tier.Full)
	for mode, isGone := range map[string]string{"history": "_op <> 'r'", "soft_delete": "_is_deleted"} {
		t.Run(mode, func(t *testing.T) {
			f := newFleetWith(t, "mode: "+mode, postgres)
			f.execOnAll(strings.ReplaceAll(postgresScopeCases(f.servers["eu"])[0].setUp, "@", "a"))
			f.once()

			f.servers["eu"].exec("DROP TABLE a_2")
			f.servers["us"].exec("DROP TABLE a_3, a_4")
			f.once()

			expectRows(t, openTarget(t, f.targets[0]), "SELECT count(*) FROM a WHERE "+isGone+" GROUP BY _shard ORDER BY _shard", "10 20")
		})
	}
}

// newFleetWith returns a pipeline from two PostgreSQL databases, whose targets have some options.
func newFleetWith(t *testing.T, options string, targets ...string) *fleet {
	f := newFleet(newDatabase(t, postgres), newDatabase(t, postgres), targets...)
	f.choose(options)
	return f
}

func (f *fleet) choose(options string) {
	f.options = options
	f.read("eu", "us")
}

func TestServersGetTheChosenTypes(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFleetWith(t, "", postgres, iceberg)
	f.execOnAll(createOrders)

	for _, c := range []struct{ to, want string }{{"decimal(12,3)", "40.000"}, {"decimal(20,1)", "80.0"}} {
		f.choose(fmt.Sprintf("types: [{column: orders.code, to: %q}]", c.to))
		f.once()
		f.servers["us"].exec("UPDATE orders SET code = 2 * code")
		f.once()

		expectRows(t, openTarget(t, f.targets[0]), "SELECT max(code)::text FROM orders", c.want)
		f.expectRun("verify", 0)
	}
}

func TestServersShareTheOrderOfSyncedAt(t *testing.T) {
	tier.In(t, tier.Full)
	for mode, want := range map[string]string{"mirror": "eu3 us1", "soft_delete": "eu1 eu2 eu3 us1"} {
		t.Run(mode, func(t *testing.T) {
			f := newFleetWith(t, "mode: "+mode, postgres)
			f.execOnAll(createOrders)
			f.once()
			f.choose(f.options + ", synced_at: true")
			f.once()
			f.targets[0].exec("CREATE TABLE seen AS SELECT max(_synced_at) FROM orders HAVING count(_synced_at) = 4")

			f.servers["eu"].exec("TRUNCATE orders; INSERT INTO orders VALUES (3)")
			f.servers["us"].exec("UPDATE orders SET code = 0 WHERE id = 1")
			f.once()

			expectRows(t, openTarget(t, f.targets[0]), "SELECT left(_shard, 2) || id FROM orders, seen WHERE _synced_at > max ORDER BY 1", want)
		})
	}
}

func TestThePastOfOneServerIsForgottenAndExpires(t *testing.T) {
	tier.In(t, tier.Full)
	for _, c := range []struct{ mode, afterForget string }{{"history", "eu1 eu1 eu2 us2"}, {"soft_delete", "eu1 eu2 us2"}} {
		t.Run(c.mode, func(t *testing.T) {
			const keys = "SELECT left(_shard, 2) || id FROM orders WHERE id IS NOT NULL ORDER BY 1"
			f := newFleetWith(t, "keep: 1h, mode: "+c.mode, postgres, iceberg)
			target := openTarget(t, f.targets[0])
			f.execOnAll(createOrders)
			f.once()
			f.execOnAll("DELETE FROM orders WHERE id = 1")

			f.expectOf("forget shop orders id=1 --yes", 4, "needs a _shard")
			f.expectOf("forget shop orders _shard=us/public.orders id=2 --yes", 4, "server us", "still has")
			f.expectOf("forget shop orders _shard=us/public.orders id=1 --yes --must-find", 0, "and checked")
			expectRows(t, target, keys, c.afterForget)

			t.Log("A truncation ends only the rows of its server.")
			f.servers["us"].exec("TRUNCATE orders")
			f.choose("keep: 1s, mode: " + c.mode)
			testenv.Eventually(t, time.Minute, "the old rows are gone", func() bool {
				f.once()
				_, rows := query(t, target, keys)
				return len(rows) <= 1
			})
			expectRows(t, target, keys, "eu2")
		})
	}
}

func TestAServerThatDiesDuringItsLoadHoldsUpNoOther(t *testing.T) {
	tier.In(t, tier.Oracle)
	far := testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	eu, target := newDatabase(t, postgres), newDatabase(t, postgres)
	eu.exec(createOrders)
	s := startServer(eu)
	s.file.Source, s.file.Sources = api.PipelineSource{}, map[string]api.PipelineSource{}
	s.file.Targets["copy"], s.file.Loads.RowsPerSecond = api.PipelineTarget{URL: target.url}, 100
	for _, name := range []string{"a", "b", "c", "d"} { // they have all turns
		db := newDatabaseAt(t, postgres, far.Port, newName())
		db.exec(createOrders, "INSERT INTO orders SELECT generate_series(3, 50000); ANALYZE")
		s.file.Sources[name] = api.PipelineSource{URL: db.url}
	}
	s.apply()
	s.awaitValue(target.DB, "SELECT count(DISTINCT _shard) FROM orders", 4)

	far.Stop()
	s.file.Sources["eu"] = api.PipelineSource{URL: eu.url}
	s.apply()
	s.awaitValue(target.DB, "SELECT count(*) FROM orders WHERE _shard LIKE 'eu/%'", 2)
	eu.exec("ALTER TABLE orders ADD extra INT", "UPDATE orders SET extra = 4")
	s.awaitValue(target.DB, "SELECT coalesce(sum(extra), 0) FROM orders", 8)

	must(t, far.Start())
	s.file.Loads.RowsPerSecond = 0
	s.apply()
	s.awaitIDs(target.DB, "orders", 4*50000+2, 2*50000*50001+3)
}

func TestAResyncOfAServerBringsTheSpellingOfAnEqualKey(t *testing.T) {
	tier.In(t, tier.Full)
	f := newFleetWith(t, "", postgres)
	f.execOnAll("CREATE TABLE prices (amount NUMERIC PRIMARY KEY); INSERT INTO prices VALUES (1.5)")
	f.once()
	copied, prices := openTarget(t, f.targets[0]), f.namespace+".prices"
	_, err := copied.Exec("UPDATE " + prices + " SET amount = 1.50")
	must(t, err)

	f.expectOf("resync shop prices", 0, "resyncing")
	f.once()

	expectRows(t, copied, "SELECT amount::text FROM "+prices, "1.5 1.5")
}
