package e2e

import (
	"database/sql"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connectors/sql/sink"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestPagesListTheKeysOfTheJDBCSink(t *testing.T) {
	keypage.CompareConnector(t, sink.Sink, updatePages)
}

func TestJDBCSinkExampleKeepsACopy(t *testing.T) {
	t.Parallel()
	source, err := testenv.StartMariaDB()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(source.Stop)
	source.Exec(t, readFile(t, testenv.Root()+"/examples/demo/shop.sql"))

	port := strconv.Itoa(testenv.StartPostgres(t))
	target, err := sql.Open("pgx", "postgres://postgres:secret@127.0.0.1:"+port+"/postgres")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { target.Close() })
	await := func(query, want string) {
		testenv.Eventually(t, time.Minute, query+" returns "+want, func() bool {
			var got string
			return target.QueryRow(query).Scan(&got) == nil && got == want
		})
	}

	s := server(t, "mysql", "jdbc")
	sh := newShell(t, s.REST, s.Broker)
	ports := strings.NewReplacer("3306", strconv.Itoa(source.Port), "5432", port)
	write(t, sh.path("replica.yaml"), ports.Replace(readFile(t, testenv.Root()+"/examples/jdbc-sink/replica.yaml")))
	sh.expect(0, "connector apply -f replica.yaml")
	await("SELECT count(*) FROM orders, (SELECT FROM customers LIMIT 1) AS c", "1000")

	if _, err := target.Exec("ALTER TABLE customers ADD UNIQUE (email)"); err != nil {
		t.Fatal(err)
	}
	source.Exec(t, readFile(t, testenv.Root()+"/examples/demo/changes.sql")+`
		INSERT INTO customers (name, email) VALUES ('Twin', 'ada@example.com'), ('Alan', NULL);
		TRUNCATE products; ALTER TABLE products ADD stock INT NOT NULL DEFAULT 5;
		INSERT INTO products (name, price) VALUES ('Fig', 1.10)`)

	await("SELECT count(*) || ' ' || count(*) FILTER (WHERE status = 'paid') || ' ' || max(id) FROM orders",
		strings.ReplaceAll(source.Exec(t, "SELECT count(*), sum(status = 'paid'), max(id) FROM shop.orders"), "\t",
			" "))
	await("SELECT string_agg(name, ' ' ORDER BY id) FROM customers", "Ada Grace Edsger Barbara Alan")
	await("SELECT string_agg(p::text, ' ') FROM products p", "(1,Fig,1.10,5)")
	sh.await("topic consume replica.failed", "Twin")

	if _, err := target.Exec("ALTER TABLE customers DROP CONSTRAINT customers_email_key"); err != nil {
		t.Fatal(err)
	}
	sh.expect(0, "dlq replay replica --all --yes", "replayed shop.shop.customers")
	await("SELECT string_agg(name, ' ' ORDER BY id) FROM customers", "Ada Grace Edsger Barbara Twin Alan")
}

//tier:long It runs a hand-written connector with real servers.
func TestSinkThatAsksForRemovedRecordsGoesOnWithAWarning(t *testing.T) {
	tier.In(t, tier.Full)
	t.Parallel()
	s := server(t, "jdbc")
	sh := newShell(t, s.REST, s.Broker)
	db, err := sql.Open("sqlite", sh.path("shop.db")+"?_pragma=busy_timeout(10000)")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	awaitRows := func(want string) {
		testenv.Eventually(t, time.Minute, "the table has "+want, func() bool {
			var got string
			return db.QueryRow("SELECT group_concat(n) FROM t").Scan(&got) == nil && got == want
		})
	}
	for n := range 4 {
		produce(t, s, &kgo.Record{Topic: "t", Value: fmt.Appendf(nil, `{"n":%d}`, n)})
	}
	s.Create(t, "once", config{
		"connector.class":                "jdbc-sink",
		"topics":                         "t",
		"connection.url":                 "jdbc:sqlite:" + sh.path("shop.db"),
		"auto.create":                    "true",
		"delivery.guarantee":             "exactly_once",
		"value.converter":                "org.apache.kafka.connect.json.JsonConverter",
		"value.converter.schemas.enable": "false",
	})
	awaitRows("0,1,2,3")
	sh.expect(0, "connector stop once")
	sh.await("connector status once", "STOPPED")

	// The database is restored to its state after one record, and the topic removes two.
	if _, err := db.Exec("DELETE FROM t WHERE n > 0; UPDATE penstock_offsets SET next_offset = 1"); err != nil {
		t.Fatal(err)
	}
	removeRecordsBefore(t, s, "t", 2)
	sh.expect(0, "connector resume once")

	awaitRows("0,2,3")
	sh.await("connector status once", "the records below offset 2 were removed")
}

// removeRecordsBefore does to the first partition of a topic what retention does.
func removeRecordsBefore(t *testing.T, s *testenv.Penstock, topic string, offset int64) {
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	if _, err := kadm.NewClient(client(t, s)).DeleteRecords(t.Context(), offsets); err != nil {
		t.Fatal(err)
	}
}

// TestJDBCSinkSurvivesKills kills the server or the database while three tasks write exactly once into a table without
// a key. PENSTOCK_KILLS is the number of kills. The tests of the connector kill its plugin.
func TestJDBCSinkSurvivesKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	kills := tier.Kills(100, 100)
	t.Parallel()
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	db, err := testenv.StartMariaDB("--innodb-flush-log-at-trx-commit=1", "--sync-binlog=1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Stop)
	db.Exec(t, "CREATE DATABASE shop; CREATE TABLE shop.t (n BIGINT)")

	s := server(t, "jdbc")
	createTopic := func() {
		if _, err := kadm.NewClient(client(t, s)).CreateTopic(t.Context(), 3, 1, nil, "t"); err != nil {
			t.Fatal(err)
		}
	}
	total := 0
	produceRows := func(n int) {
		records := make([]*kgo.Record, n)
		for i := range records {
			total++
			records[i] = &kgo.Record{
				Topic: "t", Partition: int32(total % 3),
				Value: fmt.Appendf(nil, `{"n":%d}`, total),
			}
		}
		produce(t, s, records...)
	}
	awaitRows := func(n int) {
		testenv.Eventually(t, 2*time.Minute, fmt.Sprint(n, " rows"), func() bool {
			count, _ := strconv.Atoi(db.Exec(t, "SELECT count(*) FROM shop.t"))
			return count >= n
		})
	}

	createTopic()
	s.Create(t, "once", config{
		"connector.class":                "jdbc-sink",
		"topics":                         "t",
		"tasks.max":                      "3",
		"connection.url":                 fmt.Sprintf("jdbc:mariadb://127.0.0.1:%d/shop?user=root", db.Port),
		"delivery.guarantee":             "exactly_once",
		"batch.size":                     "5",
		"errors.retry.delay.max.ms":      "200",
		"value.converter":                "org.apache.kafka.connect.json.JsonConverter",
		"value.converter.schemas.enable": "false",
	})

	for range kills {
		before := total
		produceRows(3000)
		awaitRows(before + 1 + random.IntN(1000))

		if random.IntN(2) == 0 {
			s.Kill()
			s.Start(t)
			continue
		}
		db.Kill()
		if err := db.Start(); err != nil {
			t.Fatal(err)
		}
	}
	awaitRows(total)

	db.Kill()
	produceRows(3)
	newShell(t, s.REST, s.Broker).await("connector status once", "MariaDB at 127.0.0.1")
	if err := db.Start(); err != nil {
		t.Fatal(err)
	}
	awaitRows(total)

	if _, err := kadm.NewClient(client(t, s)).DeleteTopic(t.Context(), "t"); err != nil {
		t.Fatal(err)
	}
	createTopic()
	produceRows(30)
	awaitRows(total)

	want := fmt.Sprintf("%d\t%[1]d\t%d", total, total*(total+1)/2)
	if got := db.Exec(t, "SELECT count(*), count(DISTINCT n), sum(n) FROM shop.t"); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
