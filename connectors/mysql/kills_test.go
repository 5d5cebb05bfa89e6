package mysql_test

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
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/connectors/mysql/internal/mysqltest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestReplicaSurvivesKills runs DML and DDL from eight sessions, and snapshots of all kinds, while Penstock and the
// database are killed. A replica that is built from the topics must equal the source. It is part of make chaos.
func TestReplicaSurvivesKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	kills := tier.Kills(100, 100)

	for _, flavor := range mysqltest.Flavors {
		for _, exactlyOnce := range []string{"disabled", "enabled"} {
			t.Run(string(flavor)+"/exactly-once-"+exactlyOnce, func(t *testing.T) {
				t.Parallel()
				runKills(t, flavor, exactlyOnce, kills)
			})
		}
	}
}

func runKills(t *testing.T, flavor mysqltest.Flavor, exactlyOnce string, kills int) {
	database := mysqltest.StartServer(t, flavor, "--innodb-flush-log-at-trx-commit=1", "--sync-binlog=1", "--max-binlog-size=1M")
	load := &workload{server: database, database: "shop", rows: 5000, pause: 20 * time.Millisecond, hasDDL: true}
	load.createTables(t)
	stopLoad := load.start(t, 8)
	penstock := startPenstockFor(t, database, exactlyOnce)

	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	for i := range kills {
		// Only table c is read again, so that a snapshot can't hide that changes of the others were lost.
		if i%10 == 5 {
			database.Exec(t, fmt.Sprintf(`INSERT INTO shop.signals VALUES (%d, 'execute-snapshot', `+
				`'{"type": "%s", "data-collections": ["shop.c"]}')`, i, pick(random, "incremental", "blocking")))
		}

		// A kill proves little unless the task is at work.
		before := storedOffset(t, penstock)
		testenv.Eventually(t, time.Minute, "the offset moves", func() bool { return storedOffset(t, penstock) != before })
		time.Sleep(time.Duration(random.IntN(300)) * time.Millisecond)

		if random.IntN(3) > 0 {
			penstock.Kill()
			penstock.Start(t)
			continue
		}
		database.Kill()
		if err := database.Start(); err != nil {
			t.Fatal(err)
		}
	}
	stopLoad()
	for _, prepared := range database.Query(t, "XA RECOVER") {
		database.Exec(t, "XA COMMIT '"+prepared[3]+"'")
	}

	testenv.CatchesUp(t, 2*time.Minute, "all snapshots are done", func() (string, bool) {
		offset := storedOffset(t, penstock)
		return offset, strings.Contains(offset, `"pos"`) && !strings.Contains(offset, "penstock_")
	})
	for _, table := range workloadTables {
		database.Exec(t, "INSERT INTO shop."+table+" (id) VALUES ("+lastRowID+")")
		replica := readReplica(t, penstock.Broker, "test.shop."+table, exactlyOnce == "enabled")
		compareWithSource(t, replica, database, table)
	}
	t.Logf("%d statements, of which %d changed tables; %d snapshots were resumed",
		load.statements.Load(), load.alters.Load(), strings.Count(penstock.Log(), "snapshot goes on"))
}

func storedOffset(t *testing.T, penstock *testenv.Penstock) string {
	offsets, err := penstock.Client().Offsets(t.Context(), "shop")
	if err != nil {
		t.Fatal(err)
	}

	text, _ := json.Marshal(offsets)
	return string(text)
}

const lastRowID = "-1"

func startPenstockFor(t *testing.T, database *mysqltest.Server, exactlyOnce string) *testenv.Penstock {
	properties := filepath.Join(t.TempDir(), "penstock.properties")
	settings := "offset.flush.interval.ms=200\nexactly.once.source.support=" + exactlyOnce
	if err := os.WriteFile(properties, []byte(settings), 0o644); err != nil {
		t.Fatal(err)
	}

	penstock := testenv.NewPenstock(t, []string{"mysql"}, "--config", properties)
	penstock.Start(t)
	penstock.Create(t, "shop", map[string]string{
		"connector.class":                 "mysql",
		"database.hostname":               "127.0.0.1",
		"database.port":                   strconv.Itoa(database.Port),
		"database.user":                   "root",
		"topic.prefix":                    "test",
		"table.include.list":              "shop.[abc]",
		"signal.data.collection":          "shop.signals",
		"snapshot.max.threads":            "3",
		"snapshot.chunk.size":             "10",
		"incremental.snapshot.chunk.size": "50",
		"reload.after.schema.change":      "false",
		"value.converter":                 "JsonConverter",
		"value.converter.schemas.enable":  "false",
	})
	return penstock
}

// textRow has the values of a row that are not null, by the names of their columns.
type textRow map[string]string

func (r *textRow) UnmarshalJSON(data []byte) error {
	var values map[string]json.RawMessage
	err := json.Unmarshal(data, &values)

	*r = textRow{}
	for column, value := range values {
		if string(value) != "null" {
			(*r)[column] = strings.Trim(string(value), `"`)
		}
	}
	return err
}

// readReplica applies the events of a topic up to the last row. If isStrict, each event must fit the row before it.
func readReplica(t *testing.T, broker, topic string, isStrict bool) map[string]textRow {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	replica := map[string]textRow{}
	for replica[lastRowID] == nil {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("reading %s: %v", topic, err)
		}

		for record := range fetches.RecordsAll() {
			if record.Value == nil {
				continue
			}
			var event struct {
				Op            string
				Before, After textRow
			}
			if err := json.Unmarshal(record.Value, &event); err != nil {
				t.Fatal(err)
			}

			old := event.Before
			if event.Op == "r" {
				old = event.After
			}
			known, isKnown := replica[old["id"]]
			isDoubled := event.Op == "c" && replica[event.After["id"]] != nil
			if isStrict && (isDoubled || isKnown && known["n"] != old["n"]) {
				t.Fatalf("offset %d of %s does not fit the row %v: %s", record.Offset, topic, known, record.Value)
			}

			if delete(replica, event.Before["id"]); event.Op != "d" {
				replica[event.After["id"]] = event.After
			}
		}
	}
	return replica
}

func compareWithSource(t *testing.T, replica map[string]textRow, database *mysqltest.Server, table string) {
	columns := database.Query(t, "SHOW COLUMNS FROM shop."+table)
	rows := database.Query(t, "SELECT * FROM shop."+table)
	if len(rows) != len(replica) {
		t.Errorf("table %s has %d rows, and its replica %d", table, len(rows), len(replica))
	}

	for _, values := range rows {
		want, got := textRow{}, textRow{}
		for i, column := range columns {
			want[column[0]] = values[i]
		}
		for column := range want {
			got[column] = replica[want["id"]][column]
		}

		if !maps.Equal(got, want) {
			t.Fatalf("table %s has %v, and its replica %v", table, want, got)
		}
	}
}
