package pipelines

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv/delayproxy"
	"github.com/penstockio/penstock/internal/test/tier"
)

// behindProxy returns the URL of a proxy for a server's URL.
func behindProxy(t *testing.T, address string) (string, *delayproxy.Proxy) {
	u, err := url.Parse(address)
	must(t, err)
	port, err := strconv.Atoi(u.Port())
	must(t, err)
	proxy, err := delayproxy.Start(port, 0)
	must(t, err)
	t.Cleanup(proxy.Close)

	u.Host = fmt.Sprint("127.0.0.1:", proxy.Port())
	return u.String(), proxy
}

// roundTrips are those of one run. On a slow machine, more of them are polls.
type roundTrips struct{ count, polls int }

// countRoundTrips returns the round trips of some runs of a pipeline with so many tables, of which every fifth has no key.
// A slow machine splits groups, which only adds round trips. So the fewest of an odd number of rounds count.
func countRoundTrips(t *testing.T, tables, rounds int, options string) map[string]roundTrips {
	db := newDatabase(t, postgres)
	db.exec("CREATE TYPE mood AS ENUM ('sad', 'glad')")
	var changes []string
	for i := range tables {
		columns, identity := "id int PRIMARY KEY, code int UNIQUE", "DEFAULT"
		if i%5 == 0 {
			columns, identity = "id int, code int", "FULL"
		}
		db.exec(fmt.Sprintf(`CREATE TABLE t%d (%s, mood mood, page text); ALTER TABLE t%[1]d ALTER page SET STORAGE EXTERNAL, REPLICA IDENTITY %[3]s;
			INSERT INTO t%[1]d SELECT n, n, 'sad', repeat('x', 3000) FROM generate_series(1, 6) n`, i, columns, identity))
		changes = append(changes, fmt.Sprintf(`UPDATE t%d SET code = -code, mood = 'glad' WHERE id < 3 AND (%[1]d %% 5 > 0 OR id = 1);
			DELETE FROM t%[1]d WHERE id >= 6; INSERT INTO t%[1]d VALUES (7, 7)`, i))
	}

	p, targets := newSQLPipeline(db, postgres)
	sourceURL, source := behindProxy(t, db.url)
	targetURL, target := behindProxy(t, targets[0].url)
	p.useFile(db, fmt.Sprintf("{name: shop, source: {url: '%s'}, targets: {a: {url: '%s', %s}}}", sourceURL, targetURL, options))
	counts := map[string]roundTrips{}
	run := func(name string) {
		const maxPollsPerSecond = 10
		ofSource, ofTarget, began := source.RoundTrips(), target.RoundTrips(), time.Now()
		p.once()

		polls := int(time.Since(began).Seconds() * maxPollsPerSecond)
		for side, count := range map[string]int{"source": source.RoundTrips() - ofSource, "target": target.RoundTrips() - ofTarget} {
			key := name + " in the " + side
			if fewest, isKnown := counts[key]; !isKnown || count-polls < fewest.count-fewest.polls {
				counts[key] = roundTrips{count, polls}
			}
		}
	}

	run("the first load")
	for range rounds {
		run("an idle run")
		db.exec(strings.Join(changes, "; "))
		run("a backlog")
	}

	for i := range tables {
		want := map[bool]string{false: "15016", true: "15020"}[i%5 == 0]
		targets[0].expectRows(fmt.Sprint("SELECT sum(code) + sum(length(page)) FROM @t", i), want)
	}
	return counts
}

func TestRoundTripsDoNotGrowWithTheTables(t *testing.T) {
	tier.In(t, tier.Full)
	for _, options := range []string{"mode: mirror", "schema: full, consistency: transactional"} {
		t.Run(options, func(t *testing.T) {
			few, many := countRoundTrips(t, 10, 1, options), countRoundTrips(t, 100, 3, options)
			t.Logf("10 tables: %v\n100 tables: %v", few, many)

			for _, name := range slices.Sorted(maps.Keys(few)) {
				allowed := 75
				if strings.HasPrefix(name, "the first load") { // a table alone takes 15 to 40, and there is only one round
					allowed = 800
				} else if strings.Contains(options, "schema: full") { // a longer run may pass over all tables once more
					allowed = 170
				}
				if many[name].count-many[name].polls >= few[name].count+allowed {
					t.Errorf("%s has taken %+v for 10 tables, and %+v for 100", name, few[name], many[name])
				}
			}
		})
	}
}

func TestWholeTransactionsCostMySQLAboutOneRoundTripForATable(t *testing.T) {
	tier.In(t, tier.Full)
	const tables, transactions = 20, 4
	db := newDatabase(t, postgres)
	var updates []string
	for i := range tables {
		db.exec(fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY, n int); INSERT INTO t%[1]d SELECT generate_series(1, 5), 0", i))
		updates = append(updates, fmt.Sprintf("UPDATE t%d SET n = n + 1", i))
	}
	p, targets := newSQLPipeline(db, mariaDB)
	targetURL, proxy := behindProxy(t, targets[0].url)
	p.useFile(db, "{name: shop, source: {url: 'SOURCE'}, targets: {a: {url: '"+targetURL+"', consistency: transactional}}}")
	p.once()
	p.start()

	var counts []int
	for n := 1; n <= transactions; n++ {
		before := proxy.RoundTrips()
		db.exec(strings.Join(updates, "; "))
		targets[0].awaitCount("SELECT sum(n) FROM @t7", 5*n)
		counts = append(counts, proxy.RoundTrips()-before)
	}

	if slices.Min(counts) >= 2*tables {
		t.Errorf("transactions in %d tables have taken %v round trips", tables, counts)
	}
}
