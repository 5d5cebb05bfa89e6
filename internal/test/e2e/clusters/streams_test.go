package clusters

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	_ "modernc.org/sqlite"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// shop runs the connectors of examples/streams.
type shop struct {
	t      *testing.T
	source *testenv.MariaDB
	server *testenv.Penstock
	sink   *sql.DB
}

func startShop(t *testing.T) *shop {
	source, err := testenv.StartMariaDB()
	must(t, err)
	t.Cleanup(source.Stop)
	script, err := os.ReadFile(example(t, "demo/shop.sql"))
	must(t, err)
	source.Exec(t, string(script))

	file := filepath.Join(t.TempDir(), "sales.db")
	s := &shop{t: t, source: source, server: start(t, testenv.NewPenstock(t, []string{"mysql", "jdbc"}))}
	s.sink, err = sql.Open("sqlite", "file:"+file+"?_pragma=busy_timeout(5000)")
	must(t, err)
	t.Cleanup(func() { s.sink.Close() })

	apply(t, s.server, example(t, "streams/connectors.yaml", "3306", strconv.Itoa(source.Port), "/tmp/sales.db", file))
	testenv.Eventually(t, patience, "the topic of the orders exists", func() bool {
		return strings.Contains(get(t, s.server, "/connectors/orders/topics"), "shop.shop.orders")
	})
	return s
}

// job returns a copy of an example's job for this server.
func (s *shop) job(name string) string {
	return example(s.t, "streams/"+name, "127.0.0.1:9092", s.server.Broker, "http://127.0.0.1:8083", s.server.REST)
}

// runJava starts a program with the jars of a need, and with a new folder for its state. It returns a function that kills it.
func (s *shop) runJava(need string, args ...string) (kill func()) {
	dir := s.t.TempDir()
	options := []string{
		"-Xmx768m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.io.tmpdir=" + dir,
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", filepath.Join(testenv.Cache(), need, "lib", "*"),
	}
	log, err := os.Create(filepath.Join(dir, "log"))
	must(s.t, err)
	defer log.Close()

	java := exec.Command(testenv.Program(s.t, need, "java"), append(options, args...)...)
	java.Stdout, java.Stderr = log, log
	must(s.t, java.Start())

	kill = func() { _, _ = java.Process.Kill(), java.Wait() }
	s.t.Cleanup(func() {
		if kill(); s.t.Failed() {
			text, _ := os.ReadFile(log.Name())
			s.t.Logf("the job's log ends with:\n%s", text[max(len(text)-8000, 0):])
		}
	})
	return kill
}

// change runs statements, and waits until the sink has the totals that the database computes.
func (s *shop) change(statements string) {
	s.t.Helper()
	want := strings.TrimSpace(s.source.Exec(s.t, "USE shop; "+statements+`;
		SELECT GROUP_CONCAT(product_id, ':', n, ':', q ORDER BY product_id)
		FROM (SELECT product_id, COUNT(*) n, SUM(quantity) q FROM orders GROUP BY product_id) t`))

	testenv.Eventually(s.t, patience, "the sink has "+want, func() bool {
		const query = `SELECT group_concat(product_id || ':' || orders || ':' || quantity ORDER BY product_id) FROM sales`
		var got string
		return s.sink.QueryRow(query).Scan(&got) == nil && got == want
	})
}

// followChanges checks inserts, updates that move a row to another group, deletes that empty a group, and a crash of the server.
func (s *shop) followChanges() {
	s.t.Helper()
	s.change("INSERT INTO orders (customer_id, product_id, quantity, ordered_at) VALUES (1, 4, 7, NOW())")
	s.change("UPDATE orders SET product_id = 5, quantity = quantity + 1 WHERE id % 7 = 0; DELETE FROM orders WHERE product_id = 2")

	s.source.Exec(s.t, "UPDATE shop.orders SET quantity = quantity + 2")
	s.server.Kill()
	s.server.Start(s.t)
	s.change("DELETE FROM orders WHERE id % 5 = 0")
}

func TestKafkaStreamsAggregatesChangesIntoASink(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := startShop(t)
	kill := s.runJava("streams", s.job("Sales.java"))

	s.followChanges()

	// Another instance has no state, and restores it from the changelog topics.
	kill()
	s.runJava("streams", s.job("Sales.java"))
	s.change("UPDATE orders SET product_id = 1 WHERE id % 11 = 0")
}

func TestFlinkSQLAggregatesChangesIntoASink(t *testing.T) {
	tier.In(t, tier.Oracle)
	s := startShop(t)
	s.runJava("flink", filepath.Join(testenv.Root(), "internal/test/e2e/clusters/testdata/RunSql.java"), s.job("sales.sql"))

	s.followChanges()
}
