package e2e

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connectors/sql/source"
	"github.com/penstockio/penstock/internal/test/keypage"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func TestPagesListTheKeysOfTheJDBCSource(t *testing.T) {
	keypage.CompareConnector(t, source.Source, updatePages)
}

func TestJDBCSourceExampleRunsAndFindsNewTables(t *testing.T) {
	tier.In(t, tier.Oracle)
	t.Parallel()
	s := server(t, "jdbc", "datagen")
	sh := newShell(t, s.REST, s.Broker)
	inHome := strings.NewReplacer("/tmp/shop.db", sh.path("shop.db"), "examples/jdbc-source", "shop.yaml",
		"bin/penstock ", "", "poll.interval.ms", "table.poll.interval.ms: 500\n  poll.interval.ms")
	write(t, sh.path("shop.yaml"), inHome.Replace(readFile(t, testenv.Root()+"/examples/jdbc-source/shop.yaml")))
	commands := strings.Split(inHome.Replace(commandsOf(t, "docs/connectors/jdbc-source.md")[0]), "\n")
	createTable := func(name string) {
		command := exec.Command("bash", "-c", strings.ReplaceAll(commands[0], "orders", name))
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
	}

	createTable("orders")
	sh.expect(0, commands[1])
	sh.await(commands[2], "valve")
	createTable("returns")
	sh.await("topic consume shop.returns", "valve")

	if orders := sh.expect(0, commands[2]); strings.Count(orders, "valve") != 1 {
		t.Errorf("the new table has made the orders come again: %s", orders)
	}
}

// TestJDBCSourceSurvivesKills kills the plugin, the server or the database while rows are read. PENSTOCK_KILLS is the
// number of kills.
func TestJDBCSourceSurvivesKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	kills := tier.Kills(100, 100)
	t.Parallel()
	const rowsPerKill = 3000
	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	db, err := testenv.StartMariaDB("--innodb-flush-log-at-trx-commit=1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(db.Stop)
	db.Exec(t, "CREATE DATABASE shop; CREATE TABLE shop.t (id int AUTO_INCREMENT PRIMARY KEY, "+
		"changed datetime NOT NULL DEFAULT UTC_TIMESTAMP(), KEY (changed))")

	s := newServer(t, "jdbc")
	add(t, filepath.Join(s.Dir, "penstock.properties"), "exactly.once.source.support=enabled\n")
	s.Start(t)
	modes := map[string]string{"id": "incrementing", "time": "timestamp", "both": "timestamp+incrementing"}
	taps := map[string]*tap{}
	for name, mode := range modes {
		s.Create(t, name, config{
			"connector.class":           "io.confluent.connect.jdbc.JdbcSourceConnector",
			"connection.url":            fmt.Sprintf("jdbc:mariadb://127.0.0.1:%d/shop?user=root", db.Port),
			"mode":                      mode,
			"timestamp.column.name":     "changed",
			"topic.prefix":              name + ".",
			"poll.interval.ms":          "50",
			"batch.max.rows":            "50",
			"errors.retry.delay.max.ms": "200",
			"value.converter":           "org.apache.kafka.connect.storage.StringConverter",
		})
		taps[name] = &tap{cl: client(t, s, kgo.ConsumeTopics(name+".t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
			kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1))}
	}

	for i := range kills {
		db.Exec(t, fmt.Sprintf("USE shop; INSERT INTO t (id) SELECT seq FROM seq_%d_to_%d",
			i*rowsPerKill+1, (i+1)*rowsPerKill))
		watched := taps[[]string{"id", "time", "both"}[random.IntN(3)]]
		watched.until(t, 3*time.Minute, "the first new row", func(records []*kgo.Record) bool {
			return len(idsOf(records)) > i*rowsPerKill
		})

		switch random.IntN(3) {
		case 0:
			killPlugins(t, s, "jdbc")
		case 1:
			s.Kill()
			s.Start(t)
		default:
			db.Kill()
			if err := db.Start(); err != nil {
				t.Fatal(err)
			}
		}
	}

	for name, p := range taps {
		records := p.until(t, 3*time.Minute, "all rows in "+name, func(records []*kgo.Record) bool {
			return len(idsOf(records)) == kills*rowsPerKill
		})
		if repeated := len(records) - kills*rowsPerKill; repeated > 0 && name != "time" {
			t.Errorf("mode=%s has repeated %d rows", modes[name], repeated)
		}
	}
}

// idsOf returns the different first fields of structs that StringConverter has written.
func idsOf(records []*kgo.Record) map[string]bool {
	ids := map[string]bool{}
	for _, record := range records {
		id, _, _ := strings.Cut(string(record.Value), ",")
		ids[id] = true
	}
	return ids
}
