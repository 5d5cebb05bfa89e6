package pipelines

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func expectEvents(t *testing.T, events []changeEvent, want string) {
	t.Helper()
	if got := summarize(events); got != want {
		t.Errorf("the events are\n%s, want\n%s", got, want)
	}
}

func TestEventsFollowTheRules(t *testing.T) {
	tier.In(t, tier.Full)
	for _, kind := range []string{mariaDB, postgres} {
		t.Run(kind, func(t *testing.T) {
			db, hook := newDatabase(t, kind), startHook(t)
			db.exec(`CREATE TABLE t (id INT PRIMARY KEY, state VARCHAR(9) NOT NULL, email VARCHAR(9) DEFAULT 'hidden', pin VARCHAR(9) DEFAULT 'hidden');
				INSERT INTO t (id, state) VALUES (1, 'new'), (2, 'new'), (3, 'hidden')`, db.either("DO 0", "ALTER TABLE t REPLICA IDENTITY FULL"))
			s := startEventServer(db)
			s.file.Tables = []api.TableRule{
				{Match: "t", Where: `row.state != "hidden"`, Exclude: []string{"pin"}, Mask: map[string]string{"email": "hash"}},
			}
			hook.target.InitialLoad = new(false)
			s.file.Targets = map[string]api.PipelineTarget{
				"bus":   {URL: "kafka://", Topic: "bus.{table}", Encoding: "plain_json", HasOldValues: true},
				"avro":  {URL: "kafka://", Topic: "avro.{table}", Encoding: "avro"},
				"proto": {URL: "kafka://", Topic: "proto.{table}", Encoding: "protobuf"},
				"rows":  {URL: "kafka://" + s.Broker, Topic: "rows.{table}", Format: "row"},
				"hook":  hook.target,
			}
			result, err := s.Client().ApplyPipeline(t.Context(), s.file)
			if must(t, err); strings.Contains(fmt.Sprint(result.Warnings), "no effect") {
				t.Errorf("the pipeline warns of its own settings: %q", result.Warnings)
			}
			s.awaitBarrier()

			db.exec("UPDATE t SET state = 'paid' WHERE id = 1", "UPDATE t SET state = 'hidden' WHERE id = 2",
				"UPDATE t SET state = 'new' WHERE id = 3", "ALTER TABLE t ADD note TEXT", "UPDATE t SET id = 4 WHERE id = 3")
			s.awaitBarrier()
			db.exec("TRUNCATE t")
			s.awaitBarrier()
			shown, err := s.Client().Pipeline(t.Context(), "shop")
			if must(t, err); shown.Targets["hook"].Secret == hookSecret {
				t.Error("the pipeline shows the secret of its webhook")
			}
			_, err = s.Client().DeletePipeline(t.Context(), "shop", api.PipelineRequest{})
			must(t, err)

			events := eventsIn(t, s.Broker, "bus.t")
			expectEvents(t, events, "r1:>new r2:>new u1:new>paid d2:new> c3:>new d3:new> c4:>new d1:> d4:>")
			expectEvents(t, hook.eventsOf("t"), "u1:>paid d2:> c3:>new d3:> c4:>new d1:> d4:>")
			if events[2].Source.TxID == events[3].Source.TxID {
				t.Errorf("two transactions have the id %q", events[2].Source.TxID)
			}
			for topic, want := range map[string]int{"bus.t": 13, "avro.t": 13, "proto.t": 13, "rows.t": 9} {
				records := recordsIn(t, s.Broker, topic)
				if len(records) != want {
					t.Errorf("topic %s has %d records, want %d", topic, len(records), want)
				}
				for _, r := range records {
					if bytes.Contains(r.Value, []byte("hidden")) {
						t.Errorf("this event has what the rules hide: %q", r.Value)
					}
				}
			}
		})
	}
}

func TestOldValuesOfEventsHaveOnlyTheListedColumns(t *testing.T) {
	tier.In(t, tier.Full)
	db, hook := newDatabase(t, mariaDB), startHook(t)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, state TEXT, pin TEXT); INSERT INTO t VALUES (1, 'new', 'hidden')")
	s := startEventServer(db)
	hook.target.HasOldValues = true
	s.file.Tables = []api.TableRule{{Match: "t", Columns: []string{"id", "state"}}}
	s.file.Targets["hook"] = hook.target
	s.file.Targets["bus"] = api.PipelineTarget{URL: "kafka://", Topic: "bus.{table}", Encoding: "plain_json", HasOldValues: true}
	s.apply()
	s.awaitBarrier()

	db.exec("UPDATE t SET state = 'paid'", "DELETE FROM t")
	s.awaitBarrier()

	for _, events := range [][]changeEvent{eventsIn(t, s.Broker, "bus.t"), hook.eventsOf("t")} {
		expectEvents(t, events, "r1:>new u1:new>paid d1:paid>")
		if strings.Contains(fmt.Sprint(events), "hidden") {
			t.Errorf("the events have an unlisted column: %v", events)
		}
	}
}

func TestEventsThatAWebhookRefusesFailOnlyTheirTable(t *testing.T) {
	tier.In(t, tier.Full)
	db, hook := newDatabase(t, mariaDB), startHook(t)
	db.exec("CREATE TABLE a (id INT PRIMARY KEY); CREATE TABLE b (id INT PRIMARY KEY)")
	s := startEventServer(db)
	s.file.Targets["copy"] = hook.target
	s.apply()
	s.awaitBarrier()

	hook.refused.Store("a", true)
	db.exec("INSERT INTO a VALUES (1)")
	if cause := s.awaitState("a", api.TableFailed).Cause; !strings.Contains(cause, "not today") {
		t.Errorf("the cause lacks the response: %s", cause)
	}
	db.exec("INSERT INTO a VALUES (2); INSERT INTO b VALUES (1)")
	s.await("the other table goes on", func(api.PipelineStatus) bool { return len(hook.eventsOf("b")) == 1 })
	hook.refused.Clear()
	s.awaitBarrier()
	expectEvents(t, hook.eventsOf("a"), "c1:> c2:>")

	t.Log("A delete that a user gives up comes with the resync.")
	hook.refused.Store("a", true)
	db.exec("DELETE FROM a WHERE id = 1")
	s.awaitState("a", api.TableFailed)
	_, err := s.Client().ResyncPipeline(t.Context(), "shop", api.PipelineRequest{Tables: []string{"a"}, SkipsWaiting: true})
	must(t, err)
	s.awaitProblem("target copy has the condition changes-missing")
	hook.refused.Clear()
	s.awaitBarrier()
	expectEqual(db, consumerOf("webhook", hook.eventsOf))
}

func TestQueuedEventsNeverDeliverWhatIsHiddenSince(t *testing.T) {
	tier.In(t, tier.Full)
	var isDown atomic.Bool
	db, hook := newDatabase(t, postgres), startHook(t)
	db.exec("CREATE TABLE a (id INT PRIMARY KEY, state TEXT, pin TEXT); CREATE TABLE b (email TEXT PRIMARY KEY)")
	s := startEventServer(db)
	s.file.Targets["copy"] = hook.withOutages(t, &isDown)
	s.file.Targets["bus"] = api.PipelineTarget{URL: "kafka://", Topic: "bus.{table}", Encoding: "plain_json"}
	s.apply()
	s.awaitBarrier()

	isDown.Store(true)
	db.exec("INSERT INTO a VALUES (1, 'new', 'hidden'); INSERT INTO b VALUES ('hidden')")
	topics := kadm.NewClient(s.kafkaClient())
	testenv.Eventually(t, patience, "the events are queued", func() bool {
		listed, _ := topics.ListTopics(t.Context())
		return len(slices.DeleteFunc(listed.Names(), func(topic string) bool {
			return !strings.Contains(topic, ".queue.") || len(recordsIn(t, s.Broker, topic)) == 0
		})) == 2
	})
	s.file.Exclude, s.file.Mask = []string{"pin"}, map[string]string{"email": "hash"}
	result, err := s.Client().ApplyPipeline(t.Context(), s.file)
	if must(t, err); strings.Contains(fmt.Sprint(result.Warnings), "replica.hiding") {
		t.Errorf("the pipeline warns of its own settings: %q", result.Warnings)
	}
	s.await("the follower has the new rules", func(status api.PipelineStatus) bool {
		return strings.Contains(fmt.Sprint(status.Targets), "now hide the key of its queued events")
	})
	isDown.Store(false)
	s.awaitBarrier()

	if events := summarize(hook.eventsOf("a")); !strings.HasPrefix(events, "c1:>new") {
		t.Errorf("the queued event is not the first of %s", events)
	}
	later := slices.Concat(hook.eventsOf("a"), hook.eventsOf("b"), eventsIn(t, s.Broker, "bus.b")[1:])
	if len(hook.eventsOf("b")) != 1 || strings.Contains(fmt.Sprint(later), "hidden") {
		t.Errorf("the events after the new rules are %v", later)
	}
}

func TestEventsWithoutAFile(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, mariaDB)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY); INSERT INTO t VALUES (1), (2)")
	broker, topic := startEventServer(db).Broker, db.name+"."+db.name+".t"
	p := newPipelineOf(t, db.url, mySQL, &target{url: "kafka://" + broker, plugin: "events"})

	if code, printed := p.run(append([]string{"plan"}, p.args...)...); code != 0 || !strings.Contains(printed, topic) {
		t.Errorf("plan exits with %d, or does not name the topic", code)
	}
	p.once()
	db.exec("DELETE FROM t WHERE id = 1")
	p.once()

	if records := recordsIn(t, broker, topic); len(records) != 4 {
		t.Errorf("the topic has %d records, want two rows, a delete and a tombstone", len(records))
	}
	if _, printed := p.run(append([]string{"verify"}, p.args...)...); !strings.Contains(printed, "change events") {
		t.Error("verify does not say why it skips the target")
	}
}

func TestEventsDeleteTheOldKeysOfASwappedTable(t *testing.T) {
	tier.In(t, tier.Chaos)
	db, hook := newDatabase(t, postgres), startHook(t)
	db.exec(`CREATE TABLE a (id INT, code TEXT PRIMARY KEY); INSERT INTO a VALUES (4, 'x'), (NULL, 'y'), (5, 'z');
		CREATE TABLE b (id INT PRIMARY KEY); INSERT INTO b VALUES (3)`)
	s := startEventServer(db)
	s.file.Targets["hook"] = hook.target
	s.apply()
	s.awaitBarrier()

	db.exec("ALTER TABLE a RENAME TO swap; ALTER TABLE b RENAME TO a; ALTER TABLE swap RENAME TO b")
	s.awaitBarrier()

	expectEqual(db, consumerOf("webhook", hook.eventsOf))
}

func TestEventsRebuildTablesUnderKills(t *testing.T) {
	tier.In(t, tier.Chaos)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { runEventModel(t, seed, "log") })
		t.Run(fmt.Sprint(seed, "-poll"), func(t *testing.T) { runEventModel(t, seed, "poll") })
	}
}

func runEventModel(t *testing.T, seed uint64, changes string) {
	db, hook := newDatabase(t, sources[seed%2]), startHook(t)
	m := newModel(t, seed, db)
	s := startEventServer(db)
	if s.file.Source.Changes = changes; changes == "poll" {
		m.rows, s.file.Source.Every, s.file.Loads = 60, "1s", api.LoadLimits{Readers: 3, RowsPerSecond: 180}
	}
	for form := range 3 {
		m.createTable(form)
	}
	s.file.Targets["hook"] = hook.target
	s.file.Targets["bus"] = api.PipelineTarget{URL: "kafka://", Topic: "{table}", Encoding: "plain_json"}
	s.apply()
	s.awaitBarrier()

	for i := range 60 {
		m.step()
		time.Sleep(time.Duration(m.IntN(150)) * time.Millisecond)
		switch n, plugins := m.IntN(30), pluginsOf(s.PID()); {
		case i == 30:
			s.Kill()
			s.Start(t)
		case n == 0 && len(plugins) > 0:
			_ = syscall.Kill(pick(m, plugins...), syscall.SIGKILL)
		case n < 3:
			_, _ = s.Client().ResyncPipeline(t.Context(), "shop", api.PipelineRequest{}) // it fails while the source is down
		}
	}
	s.awaitBarrier()

	inKafka := func(table string) []changeEvent { return eventsIn(t, s.Broker, table) }
	expectEqual(db, consumerOf("kafka", inKafka), consumerOf("webhook", hook.eventsOf))
}

func TestEventsOfALoadComeFromAllWorkers(t *testing.T) {
	tier.In(t, tier.Chaos)
	for _, changes := range []string{"log", "poll"} {
		t.Run(changes, func(t *testing.T) { testLoadOnAllWorkers(t, changes) })
	}
}

func testLoadOnAllWorkers(t *testing.T, changes string) {
	db, kafka := newDatabase(t, postgres), testenv.StartKafka(t)
	db.exec("CREATE TABLE t (id INT PRIMARY KEY, n INT); INSERT INTO t SELECT generate_series(1, 20000), 0; ANALYZE t")
	g := &group{t: t, source: db.DB, file: api.Pipeline{
		Name:    "shop",
		Source:  api.PipelineSource{URL: db.url, Changes: changes},
		Loads:   api.LoadLimits{Readers: 2, RowsPerSecond: 4000},
		Targets: map[string]api.PipelineTarget{"bus": {URL: "kafka://", Topic: "{table}", Encoding: "plain_json"}},
	}}
	for i := range 2 {
		g.workers = append(g.workers, testenv.NewWorker(t, kafka, []string{postgres, "events"}))
		g.workers[i].Start(t)
	}

	stop := g.keepUpdating(20000)
	g.apply()
	g.awaitStreaming()
	stop()
	(&server{Penstock: g.workers[0], t: t, file: g.file}).awaitBarrier()

	if counts := g.loadedRows(); slices.Contains(counts, 0) {
		t.Errorf("the workers have loaded %v rows", counts)
	}
	expectEqual(db, consumerOf("kafka", func(table string) []changeEvent { return eventsIn(t, kafka, table) }))
}
