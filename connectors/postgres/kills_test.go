package postgres_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const (
	killedRows  = 5000
	lastRowID   = -1_000_000
	placeholder = "__debezium_unavailable_value"
)

// TestReplicaSurvivesKills runs DML and DDL from eight sessions, and snapshots of all kinds, while Penstock and the
// database are killed. A replica that is built from the topics must equal the source. It is part of make chaos.
func TestReplicaSurvivesKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	kills := tier.Kills(100, 100)

	for _, exactlyOnce := range []string{"disabled", "enabled"} {
		t.Run("exactly-once-"+exactlyOnce, func(t *testing.T) {
			t.Parallel()
			runKills(t, exactlyOnce, kills)
		})
	}
}

func runKills(t *testing.T, exactlyOnce string, kills int) {
	db := pgtest.NewDatabase(t, testenv.StartPostgresWith(t, testenv.PostgresOptions{}))
	tables := []string{"a", "b", "c"}
	for _, table := range tables {
		db.Exec(creationOf(table, killedRows))
	}
	db.Exec("ALTER TABLE b REPLICA IDENTITY FULL", "CREATE TABLE signals (id text PRIMARY KEY, type text, data text)")

	stopLoad := startLoad(t, db, tables)
	penstock := startPenstockFor(t, db, "offset.flush.interval.ms=200\nexactly.once.source.support="+exactlyOnce, settings{
		"table.exclude.list":              "public.signals",
		"signal.data.collection":          "public.signals",
		"snapshot.max.threads":            "3",
		"snapshot.chunk.size":             "10",
		"incremental.snapshot.chunk.size": "50",
		"slot.check.interval.ms":          "500",
		"slot.confirm.interval.ms":        "100",
	})

	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for i := range kills {
		switch i % 10 {
		case 5: // only table c is read again, so that a snapshot can't hide that changes of the others were lost
			kind, before := []string{"blocking", "incremental"}[i/10%2], snapshotStarts(penstock)
			db.Exec(fmt.Sprintf(`INSERT INTO signals VALUES (%d, 'execute-snapshot', '{"type": "%s", "data-collections": ["public.c"]}')`, i, kind))
			if kind == "blocking" { // otherwise the kills come faster than it can begin
				testenv.Eventually(t, 2*time.Minute, "the snapshot begins", func() bool { return snapshotStarts(penstock) > before })
			}
		case 8:
			tables = append(tables, fmt.Sprintf("new%d", i))
			db.Exec(creationOf(tables[len(tables)-1], 200))
		}

		// A kill proves little unless the task is at work.
		before := storedOffset(t, penstock)
		testenv.Eventually(t, 2*time.Minute, "the offset moves", func() bool { return storedOffset(t, penstock) != before })
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)

		if random.IntN(3) > 0 {
			penstock.Kill()
			penstock.Start(t)
			continue
		}
		db.Server.Kill()
		must(t, db.Server.Start())
	}
	stopLoad()

	db.Await(fmt.Sprintf("SELECT count(*) = %d FROM pg_publication_rel", len(tables)+1))
	published := db.FlushLog()
	testenv.Eventually(t, 5*time.Minute, "all snapshots are done", func() bool {
		return isConfirmed(db, published) && !strings.Contains(storedOffset(t, penstock), "penstock_")
	})
	for _, table := range tables {
		db.Exec(fmt.Sprintf("INSERT INTO %s (id) VALUES (%d)", table, lastRowID))
		compareWithSource(t, readReplica(t, penstock.Broker, "test.public."+table, exactlyOnce == "enabled"), db, table)
	}
	t.Logf("%d tables are equal; blocking snapshots were begun or resumed %d times", len(tables), snapshotStarts(penstock))
}

func snapshotStarts(penstock *testenv.Penstock) int {
	return strings.Count(penstock.Log(), "snapshot goes on")
}

// creationOf returns the statements for a table in which each tenth row has a value that is stored out of line.
func creationOf(table string, rows int) string {
	return fmt.Sprintf(`CREATE TABLE %s (id int PRIMARY KEY, n int NOT NULL DEFAULT 0, body text);
		ALTER TABLE %[1]s ALTER body SET STORAGE EXTERNAL;
		INSERT INTO %[1]s SELECT i, 0, repeat(i::text, CASE WHEN i %% 10 = 0 THEN 1500 ELSE 1 END) FROM generate_series(1, %d) i`, table, rows)
}

// startLoad starts eight writers. They connect again after each kill, and ignore errors such as deadlocks.
func startLoad(t *testing.T, db *pgtest.Database, tables []string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	address := db.Server.URL(db.Name)

	var writers sync.WaitGroup
	seed := testenv.Seed(t)
	for writer := range uint64(8) {
		random := rand.New(rand.NewPCG(seed, writer))
		writers.Go(func() {
			for ctx.Err() == nil {
				conn, err := pgconn.Connect(ctx, address)
				for err == nil && ctx.Err() == nil && !conn.IsClosed() {
					_ = conn.Exec(t.Context(), randomTransaction(random, tables)).Close()
					time.Sleep(20 * time.Millisecond)
				}
				if err == nil {
					_ = conn.Close(t.Context())
				}
				time.Sleep(50 * time.Millisecond)
			}
		})
	}
	return func() { cancel(); writers.Wait() }
}

func randomTransaction(random *rand.Rand, tables []string) string {
	table := tables[random.IntN(len(tables))]
	if random.IntN(300) == 0 {
		change := []string{"ADD IF NOT EXISTS extra int", "DROP IF EXISTS extra", "ALTER n DROP NOT NULL", "ALTER n SET NOT NULL"}
		return "ALTER TABLE " + table + " " + change[random.IntN(len(change))]
	}

	statements := []string{
		"UPDATE %s SET n = n + 1 WHERE id = %d",
		"UPDATE %s SET n = n + 1 WHERE id BETWEEN %d AND %[2]d + 20",
		"UPDATE %s SET n = n + 1, body = repeat(n::text, 2500) WHERE id = %d",
		"UPDATE %s SET id = -id WHERE id IN (%d, -%[2]d)",
		"DELETE FROM %s WHERE id = %d",
		"INSERT INTO %s (id, body) VALUES (%d, 'new') ON CONFLICT DO NOTHING",
	}
	var texts []string
	for range 1 + random.IntN(4) {
		texts = append(texts, fmt.Sprintf(statements[random.IntN(len(statements))], table, 1+random.IntN(killedRows)))
	}
	return strings.Join(texts, "; ")
}

func isConfirmed(db *pgtest.Database, lsn int64) bool {
	return db.Value(fmt.Sprintf("SELECT bool_or(confirmed_flush_lsn - '0/0' >= %d) FROM pg_replication_slots WHERE NOT temporary", lsn)) == "t"
}

func storedOffset(t *testing.T, penstock *testenv.Penstock) string {
	offsets, err := penstock.Client().Offsets(t.Context(), "shop")
	must(t, err)

	text, _ := json.Marshal(offsets)
	return string(text)
}

// startPenstockFor starts a server with these properties, and on it the connector shop.
func startPenstockFor(t *testing.T, db *pgtest.Database, properties string, config settings) *testenv.Penstock {
	file := filepath.Join(t.TempDir(), "penstock.properties")
	must(t, os.WriteFile(file, []byte(properties), 0o644))
	penstock := testenv.NewPenstock(t, []string{"postgres", "jdbc"}, "--config", file)
	penstock.Start(t)
	createSource(t, penstock, db, config)
	return penstock
}

func createSource(t *testing.T, penstock *testenv.Penstock, db *pgtest.Database, config settings) {
	complete := settings{
		"connector.class":                "postgres",
		"database.hostname":              db.Server.Addr(),
		"database.user":                  testenv.PostgresUser,
		"database.password":              testenv.PostgresPassword,
		"database.dbname":                db.Name,
		"topic.prefix":                   "test",
		"value.converter":                "JsonConverter",
		"value.converter.schemas.enable": "false",
	}
	maps.Copy(complete, config)
	penstock.Create(t, "shop", complete)
}

type replicaRow struct {
	ID, N int
	Body  string
}

// readReplica applies the events of a topic up to the last row. If isStrict, each event must fit the row before it.
func readReplica(t *testing.T, broker, topic string, isStrict bool) map[int]replicaRow {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	must(t, err)
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	replica := map[int]replicaRow{}
	bodies := map[int]string{} // of rows that were deleted; a key change is a delete and a create
	for replica[lastRowID].ID == 0 {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("reading %s: %v", topic, err)
		}

		for record := range fetches.RecordsAll() {
			var event struct {
				Op            string
				Before, After replicaRow
			}
			if record.Value == nil {
				continue
			}
			must(t, json.Unmarshal(record.Value, &event))

			row := event.After
			known, isKnown := replica[row.ID]
			fits := map[string]bool{"c": !isKnown, "u": !isKnown || row.N == known.N+1, "r": !isKnown || row.N == known.N, "d": true}
			if isStrict && !fits[event.Op] {
				t.Fatalf("offset %d of %s does not fit the row with n=%d: %.500s", record.Offset, topic, known.N, record.Value)
			}

			switch {
			case event.Op == "d":
				if old, ok := replica[event.Before.ID]; ok {
					bodies[old.ID] = old.Body
				}
				delete(replica, event.Before.ID)
				continue
			case row.Body == placeholder && event.Op == "c":
				row.Body = bodies[-row.ID]
			case row.Body == placeholder:
				row.Body = known.Body
			}
			replica[row.ID] = row
		}
	}
	return replica
}

func compareWithSource(t *testing.T, replica map[int]replicaRow, db *pgtest.Database, table string) {
	rows := db.Query("SELECT id, n, body FROM " + table)
	if len(rows) != len(replica) {
		t.Errorf("table %s has %d rows, and its replica %d", table, len(rows), len(replica))
	}

	for _, row := range rows {
		id, _ := strconv.Atoi(row[0])
		n, _ := strconv.Atoi(row[1])
		if got, want := replica[id], (replicaRow{id, n, row[2]}); got != want {
			t.Fatalf("table %s has %.60s, and its replica %.60s", table, fmt.Sprint(want), fmt.Sprint(got))
		}
	}
}
