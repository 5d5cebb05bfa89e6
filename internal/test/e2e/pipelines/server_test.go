package pipelines

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// server is a penstock server with one pipeline.
type server struct {
	*testenv.Penstock
	t    *testing.T
	file api.Pipeline
}

// startServer starts a server with some environment variables. Its pipeline has no targets, and is not applied yet.
func startServer(db *database, variables ...string) *server {
	t := db.t
	s := &server{
		Penstock: testenv.NewPenstock(t, []string{db.either(mySQL, postgres), "jdbc"}),
		t:        t,
		file:     api.Pipeline{Name: "shop", Source: api.PipelineSource{URL: db.url}, Targets: map[string]api.PipelineTarget{}},
	}
	s.Env = append(s.Env, variables...)
	s.Start(t)
	return s
}

// apply applies the pipeline, and returns whether it was created, updated or unchanged.
func (s *server) apply() string {
	s.t.Helper()
	result, err := s.Client().ApplyPipeline(s.t.Context(), s.file)
	must(s.t, err)
	return result.Result
}

// await returns the first status of the pipeline that meets a condition.
func (s *server) await(what string, isMet func(api.PipelineStatus) bool) (status api.PipelineStatus) {
	s.t.Helper()
	defer func() {
		if s.t.Failed() {
			text, _ := json.Marshal(status)
			s.t.Logf("the last status is %s", text)
		}
	}()

	testenv.Eventually(s.t, 2*time.Minute, what, func() bool {
		var err error
		status, err = s.Client().PipelineStatus(s.t.Context(), s.file.Name)
		return err == nil && isMet(status)
	})
	return status
}

// awaitIDs waits until the pipeline lists a table, and a target has the number and the sum of its ids that are wanted.
func (s *server) awaitIDs(target *sql.DB, table string, count, sum int) api.PipelineStatus {
	s.t.Helper()
	return s.await(fmt.Sprintf("%s has %d rows in a target", table, count), func(status api.PipelineStatus) bool {
		var gotCount, gotSum int
		err := target.QueryRow("SELECT count(*), sum(id) FROM "+table).Scan(&gotCount, &gotSum)
		return err == nil && gotCount == count && gotSum == sum && len(status.Tables) > 0
	})
}

func (s *server) kafkaClient(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.Broker))...)
	must(s.t, err)
	s.t.Cleanup(client.Close)
	return client
}

// sizeOf returns how many bytes the broker keeps of a topic.
func (s *server) sizeOf(admin *kadm.Client, topic string) (size int64) {
	s.t.Helper()
	var partitions kadm.TopicsSet
	partitions.Add(topic, 0)
	folders, err := admin.DescribeAllLogDirs(s.t.Context(), partitions)
	must(s.t, err)

	folders.Each(func(folder kadm.DescribedLogDir) { size += folder.Size() })
	return size
}

// readUntil returns the records of a topic up to the first one with a key.
func (s *server) readUntil(topic, lastKey string) (records []*kgo.Record) {
	s.t.Helper()
	client := s.kafkaClient(kgo.ConsumeTopics(topic))
	s.await(topic+" has the key "+lastKey, func(api.PipelineStatus) bool {
		records = append(records, client.PollFetches(nil).Records()...) //nolint:staticcheck // with nil it does not wait
		return slices.ContainsFunc(records, func(r *kgo.Record) bool { return string(r.Key) == lastKey })
	})
	return records
}

// foldEvents returns the operation and the id of each of Debezium's events, and the rows that the events leave.
func foldEvents(t *testing.T, table string, records []*kgo.Record) (operations []string, rows []row) {
	t.Helper()
	byID := map[int]row{}
	for _, record := range records {
		var key struct{ ID int }
		must(t, json.Unmarshal(record.Key, &key))
		if record.Value == nil {
			operations = append(operations, fmt.Sprint("tombstone", key.ID))
			continue
		}

		var event struct {
			Before, After map[string]any
			Source        struct{ Table string }
			Op            string
			Millis        int64 `json:"ts_ms"`
		}
		must(t, json.Unmarshal(record.Value, &event))
		if event.Source.Table != table || event.Millis == 0 || event.Op == "d" && event.Before == nil {
			t.Errorf("this event is incomplete: %s", record.Value)
		}

		operations = append(operations, fmt.Sprint(event.Op, key.ID))
		delete(byID, key.ID)
		if event.After != nil {
			byID[key.ID] = row{}
			for name, value := range event.After {
				byID[key.ID][name] = fmt.Sprint(value)
			}
		}
	}

	for _, id := range slices.Sorted(maps.Keys(byID)) {
		rows = append(rows, byID[id])
	}
	return operations, rows
}

func TestDebeziumTopicsHaveTheRowsThatTheRulesLeave(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) {
			db, target := newDatabase(t, kind), newTarget(t, sqlite)
			db.exec(`CREATE TABLE customers (id INT PRIMARY KEY, state VARCHAR(9), email VARCHAR(40), pin VARCHAR(20));
				INSERT INTO customers VALUES (1, 'new', 'hidden1@a.org', 'hidden'), (2, 'new', 'hidden2@b.org', 'hidden'),
				(3, 'draft', 'hidden3@c.org', 'hidden')`)
			s, copied := startServer(db), openTarget(t, target)
			s.file.Topics, s.file.Targets["copy"] = "debezium", api.PipelineTarget{URL: target.url}
			s.file.Tables = []api.TableRule{{
				Match:   "customers",
				Where:   `row.state != "draft"`,
				Exclude: []string{"pin"},
				Mask:    map[string]string{"email": "hash"},
				Add:     map[string]string{"domain": `row.email.split("@")[1]`},
			}}

			s.apply()
			s.awaitIDs(copied, "customers", 2, 1+2)
			db.exec(
				"UPDATE customers SET state = 'paid' WHERE id = 1",
				"UPDATE customers SET state = 'draft' WHERE id = 2",
				"UPDATE customers SET state = 'new' WHERE id = 3",
				"INSERT INTO customers VALUES (4, 'new', 'hidden4@d.org', 'hidden'), (5, 'draft', 'hidden5@e.org', 'hidden')",
				"DELETE FROM customers WHERE id = 4",
				"ALTER TABLE customers RENAME COLUMN pin TO code",
			)
			if result := s.apply(); result != "unchanged" {
				t.Errorf("after its excluded column was renamed, the same pipeline is %s", result)
			}
			db.exec("INSERT INTO customers VALUES (6, 'new', 'hidden6@f.org', 'hidden')")
			status := s.awaitIDs(copied, "customers", 3, 1+3+6)

			prefix, _, _ := strings.Cut(status.Tables[0].Topic, ".table.")
			records := s.readUntil(prefix+"."+db.namespace+".customers", `{"id":6}`)
			for _, record := range records {
				if bytes.Contains(record.Value, []byte("hidden")) || bytes.Contains(record.Value, []byte("draft")) {
					t.Errorf("this event has what the rules hide: %s", record.Value)
				}
			}

			operations, rows := foldEvents(t, "customers", records)
			const want = "r1 r2 u1 d2 tombstone2 u3 c4 d4 tombstone4 c6"
			if got := strings.Join(operations, " "); got != want {
				t.Errorf("the events are %s, want %s", got, want)
			}
			if _, inTarget := query(t, copied, "SELECT * FROM customers ORDER BY id"); !slices.EqualFunc(rows, inTarget, maps.Equal) {
				t.Errorf("the events leave %v, but the target has %v", rows, inTarget)
			}
			expectRows(t, copied, "SELECT id, state, domain FROM customers ORDER BY id", "1,paid,a.org 3,new,c.org 6,new,f.org")
		})
	}
}

func TestATargetThatIsDownFillsTheBudgetBeforeTheSourcesDisk(t *testing.T) {
	tier.In(t, tier.Full)
	const budget = 8 << 20
	db, targetServer := newDatabase(t, postgres), testenv.StartPostgresWith(t, testenv.PostgresOptions{})
	insert := func(first, last int) { // a row has about 1,000 random bytes
		db.exec(fmt.Sprintf(`INSERT INTO blobs SELECT n, (SELECT string_agg(uuid_send(gen_random_uuid()), '')
			FROM generate_series(n, n + 61)) FROM generate_series(%d, %d) n`, first, last))
	}
	db.exec("CREATE TABLE blobs (id INT PRIMARY KEY, content BYTEA)")
	insert(1, 2)

	flaky := newDatabaseAt(t, postgres, targetServer.Port, newName())
	s := startServer(db, fmt.Sprint("PENSTOCK_PIPELINE_BACKLOG_BUDGET_BYTES=", budget), "PENSTOCK_ALERTS_SPEED=30")
	s.file.Targets["copy"] = api.PipelineTarget{URL: flaky.url, Mode: "history"}
	s.file.Source.Config = map[string]string{"slot.check.interval.ms": "500"}
	s.apply()
	topic, admin := s.awaitBarrier().Tables[0].Topic, kadm.NewClient(s.kafkaClient())

	// The time that is left follows from the growth since an earlier measurement.
	s.await("the empty backlog is measured", func(status api.PipelineStatus) bool { return status.Backlog.BudgetBytes > 0 })

	t.Log("The changes wait in our broker.")
	targetServer.Stop()
	insert(3, 5000)
	status := s.await("more than half of the budget is used", func(status api.PipelineStatus) bool {
		return status.Backlog.UsedRatio > 0.5 && status.Backlog.LeftMillis > 0
	})
	if status.Source.State != api.Running || status.Backlog.BudgetBytes != budget {
		t.Errorf("within the budget, the source is %+v, and the backlog %+v", status.Source, status.Backlog)
	}
	s.awaitAlert("PenstockBacklogBudgetHalfUsed")
	configs, err := admin.DescribeTopicConfigs(t.Context(), topic)
	must(t, err)
	if !slices.ContainsFunc(configs[0].Configs, func(c kadm.Config) bool { return c.Key == "retention.ms" && c.MaybeValue() == "-1" }) {
		t.Errorf("the changes of a history expire: %+v", configs)
	}

	t.Log("At the end of the budget the source waits, and later changes stay in the WAL.")
	insert(5001, 9000)
	s.await("the source waits for the target", func(status api.PipelineStatus) bool {
		connector, err := s.Client().Status(t.Context(), status.Source.Connector)
		isPaused := err == nil && len(connector.Tasks) == 1 && connector.Tasks[0].State == api.Paused
		return isPaused && strings.Contains(status.Source.Problem, "the budget for waiting changes is used up")
	})
	insert(9001, 20_000)
	if size := s.sizeOf(admin, topic); size < budget || size > 2*budget {
		t.Errorf("the broker keeps %d bytes for the target that is down, want a little more than %d", size, budget)
	}

	t.Log("With a limit on the WAL, the oldest changes are given up instead.")
	s.file.Source.MaxRetainedWAL = "2MB"
	s.apply()
	s.await("the broker deletes changes", func(api.PipelineStatus) bool {
		starts, err := admin.ListStartOffsets(t.Context(), topic)
		committed, _ := admin.FetchOffsets(t.Context(), "connect-shop.copy")
		return err == nil && starts[topic][0].Offset > committed[topic][0].At
	})

	// The sink may have fetched the deleted changes before, and would then miss none.
	must(t, s.Client().RestartTask(t.Context(), api.TaskID{Connector: "shop.copy"}))
	must(t, targetServer.Start())
	s.awaitValue(flaky.DB, "SELECT count(*) FROM blobs WHERE _unavailable = '*'", 1)
	s.awaitBarrier()
	s.awaitProblem("target copy has the condition changes-missing (public.blobs)")
	expectEqual(db, historyIn(flaky))
}
