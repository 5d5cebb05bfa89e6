package pipelines

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv/delayproxy"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run pipelines or copies into other targets than search and lakes.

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

// The sum of a run's round trips depends on the machine, since a slow one polls more often and splits groups. That adds a few
// requests of many kinds. Code that takes a round trip for each table instead repeats one kind of request as often as there
// are tables. So the test counts each kind, and divides by the tables.
//
// The division drops the polls of a step that takes the usual time, and a slower step gets an allowance for its further polls.
// No poll names a single table, so the requests that do are counted apart, and without any allowance.

const (
	manyTables = 120

	pollInterval = time.Second    // all polls together repeat no kind of request faster
	droppedPolls = manyTables / 3 // so many do not change the result of the division
)

type requestKind struct {
	words        string
	isOfOneTable bool
}

// requestCounter counts the requests to a server by their kinds.
type requestCounter struct {
	mu     sync.Mutex
	counts map[requestKind]int
}

// countRequests returns a URL for a server whose requests are counted.
func countRequests(t *testing.T, address string) (string, *requestCounter) {
	proxied, proxy := behindProxy(t, address)
	c := &requestCounter{counts: map[requestKind]int{}}
	proxy.Observe(func(request []byte) {
		kind := kindOfRequest(request)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.counts[kind]++
	})
	return proxied, c
}

// wordOfRequest matches the words without digits, which leaves out the tables, and the names of pgx's prepared statements.
var wordOfRequest = regexp.MustCompile(`\b[A-Za-z_]{3,}\b|stmtcache_\w{8}`)

var tableOfRequest = regexp.MustCompile(`\bt\d+`)

// beginningOfGroup matches the statements that all groups send before those of their tables.
var beginningOfGroup = regexp.MustCompile(`(?s)^\x00BEGIN\x00.*?tcp_keepalives_count`)

func kindOfRequest(request []byte) requestKind {
	const headerBytes, maxBytes, maxWords = 5, 400, 14
	if len(request) < headerBytes {
		return requestKind{}
	}

	body := beginningOfGroup.ReplaceAll(request[headerBytes:], nil)
	text := string(body[:min(maxBytes, len(body))])
	command := fmt.Sprint("command ", request[headerBytes-1]) // MySQL's header ends with that
	return requestKind{
		words:        cmp.Or(strings.Join(wordOfRequest.FindAllString(text, maxWords), " "), command),
		isOfOneTable: len(slices.Compact(tableOfRequest.FindAllString(text, -1))) == 1,
	}
}

// framing matches the requests to a target that only accompany others. Those of all split groups would add up, and the driver
// pings a connection that has rested for a second.
var framing = regexp.MustCompile(`^(ping|begin|commit|SET LOCAL lock_timeout SET LOCAL statement_timeout.*)$`)

func (c *requestCounter) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.counts)
}

// perTable returns the round trips for each table since the last reset, and describes the frequent requests.
func (c *requestCounter) perTable(elapsed time.Duration) (perTable int, requests string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	total := 0
	var lines []string
	for kind, count := range c.counts {
		total += count
		if count >= manyTables/8 {
			lines = append(lines, fmt.Sprintf("\n%6d %s", count, kind.words))
		}

		if furtherPolls := int(elapsed/pollInterval) - droppedPolls; furtherPolls > 0 && !kind.isOfOneTable {
			count = max(count-furtherPolls, 0)
		}
		if !framing.MatchString(kind.words) {
			perTable += (count + manyTables/5) / manyTables // a few tables may take another way
		}
	}

	slices.Sort(lines)
	return perTable, fmt.Sprint(total, " in all", strings.Join(lines, ""))
}

// countedPipeline is a pipeline into PostgreSQL whose round trips are counted.
type countedPipeline struct {
	*pipeline
	copied             *sqlTarget
	toSource, toTarget *requestCounter
}

func newCountedPipeline(db *database, options string) (c countedPipeline) {
	p, targets := newSQLPipeline(db, postgres)
	sourceURL, toSource := countRequests(db.t, db.url)
	targetURL, toTarget := countRequests(db.t, targets[0].url)
	p.useFile(db, fmt.Sprintf("{name: shop, source: {url: '%s'}, targets: {a: {url: '%s', %s}}}", sourceURL, targetURL, options))
	return countedPipeline{p, targets[0], toSource, toTarget}
}

// budget has the round trips that a step may take for each table.
type budget struct{ source, target int }

// expectPerTable fails the test if a step takes more round trips for each table than allowed.
func (c countedPipeline) expectPerTable(name string, b budget, step func()) {
	c.t.Helper()
	c.toSource.reset()
	c.toTarget.reset()
	began := time.Now()
	step()

	ofSource, sourceRequests := c.toSource.perTable(time.Since(began))
	ofTarget, targetRequests := c.toTarget.perTable(time.Since(began))
	c.t.Logf("%s, for each table %d to the source: %s\nand %d to the target: %s", name, ofSource, sourceRequests, ofTarget, targetRequests)
	if ofSource > b.source || ofTarget > b.target {
		c.t.Errorf("for each table, %s takes %d round trips to the source and %d to the target, want %d and %d",
			name, ofSource, ofTarget, b.source, b.target)
	}
}

// createManyTables creates the tables from one number up to another, and returns changes to them. Those after the first
// manyTables have no key.
func createManyTables(db *database, first, end int) (changes []string) {
	for i := first; i < end; i++ {
		columns, identity := "id serial PRIMARY KEY, code int UNIQUE", "DEFAULT"
		if i >= manyTables {
			columns, identity = "id int, code int", "FULL"
		}
		db.exec(fmt.Sprintf(`CREATE TABLE t%d (%s, mood mood, page text); ALTER TABLE t%[1]d ALTER page SET STORAGE EXTERNAL, REPLICA IDENTITY %[3]s;
			INSERT INTO t%[1]d SELECT n, n, 'sad', repeat('x', 3000) FROM generate_series(1, 6) n`, i, columns, identity))
		changes = append(changes, fmt.Sprintf(`UPDATE t%d SET code = -code, mood = 'glad' WHERE id < 3 AND (%t OR id = 1);
			DELETE FROM t%[1]d WHERE id >= 6; INSERT INTO t%[1]d VALUES (7, 7)`, i, i < manyTables))
	}
	return changes
}

func TestRoundTripsDoNotGrowWithTheTables(t *testing.T) {
	tier.In(t, tier.Full)
	for options, keyless := range map[string]int{"mode: mirror": manyTables, "schema: full, consistency: transactional": 5} {
		t.Run(options, func(t *testing.T) {
			db := newDatabase(t, postgres)
			db.exec("CREATE TYPE mood AS ENUM ('sad', 'glad')")
			changes := createManyTables(db, 0, manyTables)
			p := newCountedPipeline(db, options)
			p.expectPerTable("the first load", budget{}, p.once)

			// Tables without a key only share a load while no other test writes to the server.
			changes = append(changes, createManyTables(db, manyTables, manyTables+keyless)...)
			p.once()

			p.expectPerTable("an idle run", budget{}, p.once)

			// A table without a key gets the index of its hashes at its first update, in a transaction of its own.
			for i := range keyless {
				db.exec(fmt.Sprintf("UPDATE t%d SET mood = 'glad' WHERE id = 5", manyTables+i))
			}
			p.expectPerTable("the first update without a key", budget{target: 6 * keyless / manyTables}, p.once)

			db.exec(strings.Join(changes, "; "))
			p.expectPerTable("a backlog", budget{}, p.once)

			// On each side of the cutover, pg_dump takes a round trip for each sequence.
			if strings.Contains(options, "schema: full") {
				p.expectPerTable("verify", budget{source: 15, target: 9}, p.expectVerified)
				p.expectPerTable("the cutover", budget{source: 1, target: 1}, func() { p.cutOver(0, "is cut over", "--allow-missing") })
			}

			for i := range manyTables + keyless {
				want := map[bool]string{false: "15016", true: "15020"}[i >= manyTables]
				p.copied.expectRows(fmt.Sprint("SELECT sum(code) + sum(length(page)) FROM @t", i), want)
			}
		})
	}
}

func TestSmallTablesShareRoundTripsInACopyAndFromMySQL(t *testing.T) {
	tier.In(t, tier.Full)
	for kind, perTable := range map[string]int{postgres: 0, mariaDB: 2} { // MySQL prepares a query, and then runs it
		t.Run(kind, func(t *testing.T) {
			db := newDatabase(t, kind)
			db.url += db.either("?ssl-mode=disabled", "")
			for i := range manyTables {
				db.exec(fmt.Sprintf("CREATE TABLE t%d (id int PRIMARY KEY, n int); INSERT INTO t%[1]d VALUES (1, %[1]d), (2, NULL)", i))
			}

			// The estimate of this table is far too low.
			db.exec(db.either("ALTER TABLE t7 STATS_AUTO_RECALC = 0", "ALTER TABLE t7 SET (autovacuum_enabled = off); ANALYZE t7"),
				"INSERT INTO t7 SELECT seq + 2, 0 FROM "+db.either("seq_1_to_20000", "generate_series(1, 20000) seq"), db.either("FLUSH TABLE t7", "SELECT"))
			expectCopied := func(p countedPipeline) {
				for i := range manyTables {
					p.copied.expectRows(fmt.Sprint("SELECT sum(n) FROM @t", i), strconv.Itoa(i))
				}
				p.copied.expectRows("SELECT count(*) FROM @t7", "20002")
			}

			p := newCountedPipeline(db, "mode: mirror")
			p.expectPerTable("a copy", budget{source: perTable}, func() { p.copy(0, "Copied") })
			expectCopied(p)

			p = newCountedPipeline(db, "schema: full")
			if kind == postgres {
				p.expectPerTable("a copy of the full schema", budget{}, func() { p.copy(0, "Copied") })
			} else {
				p.expectPerTable("the first load", budget{source: perTable}, p.once)
			}
			expectCopied(p)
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
