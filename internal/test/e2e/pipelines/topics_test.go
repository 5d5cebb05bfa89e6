package pipelines

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

// startTopicServer starts a server whose pipeline has a source, but no targets, and is not applied yet.
func startTopicServer(t *testing.T, source api.PipelineSource, plugins ...string) *server {
	s := &server{Penstock: testenv.NewPenstock(t, append(plugins, "events", "jdbc")), t: t}
	s.file = api.Pipeline{Name: "shop", Source: source, Targets: map[string]api.PipelineTarget{}}
	s.Start(t)
	return s
}

func (s *server) addSQLite(name, mode string) *sql.DB {
	path := filepath.Join(s.Dir, name+".db")
	s.file.Targets[name] = api.PipelineTarget{URL: "sqlite://" + path, Mode: mode}
	db, err := sql.Open("sqlite", path+"?_pragma=busy_timeout(10000)")
	must(s.t, err)
	s.t.Cleanup(func() { db.Close() })
	return db
}

func (s *server) awaitInStatus(text string) {
	s.t.Helper()
	s.await("the status has "+text, func(status api.PipelineStatus) bool {
		encoded, _ := json.Marshal(status)
		return strings.Contains(string(encoded), text)
	})
}

// passBarrier waits until all targets have what the topics of so many tables have now.
func (s *server) passBarrier(tables int) {
	s.t.Helper()
	s.await("the tables are listed", func(status api.PipelineStatus) bool { return len(status.Tables) == tables })
	info, err := s.Client().SendBarrier(s.t.Context(), s.file.Name)
	must(s.t, err)

	s.await("the targets have the barrier", func(status api.PipelineStatus) bool {
		for _, table := range status.Tables {
			for _, state := range table.Targets {
				if state.Barrier < info.Barrier {
					return false
				}
			}
		}
		return status.State == api.TableStreaming
	})
}

func TestATableFromATopicIsNeverReplacedByLess(t *testing.T) {
	tier.In(t, tier.Full)
	s, ctx := startTopicServer(t, api.PipelineSource{URL: "kafka://?topics=*"}), t.Context()
	client, first := s.kafkaClient(kgo.AllowAutoTopicCreation()), s.addSQLite("first", "")
	put := func(values ...string) {
		for _, value := range values {
			must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "clicks", Value: []byte(value)}).FirstErr())
		}
	}
	expire := func(topic string) {
		_, err := kadm.NewClient(client).DeleteRecords(ctx, kadm.Offsets{topic: {0: {Topic: topic, At: -1}}})
		must(t, err)
	}

	put(`{"id":1}`, `{"id":2,"page":{"path":"/"}}`)
	if plan, err := s.Client().PlanPipeline(ctx, s.file); err != nil || len(plan.Tables) != 1 ||
		len(plan.Problems)+len(plan.Warnings) > 0 {
		t.Fatalf("the plan is %+v: %v", plan, err)
	}
	s.apply()
	stream := s.awaitIDs(first, "clicks", 2, 3).Tables[0].Topic

	// A new target gets what is left, and says so.
	expire("clicks")
	put(`{"id":4,"new":true}`)
	s.Kill()
	s.Start(t)
	s.awaitIDs(first, "clicks", 3, 7)
	second := s.addSQLite("second", "history")
	s.apply()
	s.awaitIDs(second, "clicks", 1, 4)
	s.awaitInStatus("can't get all rows")

	// A target that has missed a record asks for a load, but keeps its rows.
	_, err := first.Exec("CREATE TRIGGER refusal BEFORE INSERT ON clicks WHEN new.id = 8 BEGIN SELECT raise(ABORT, 'no'); END")
	must(t, err)
	put(`{"id":8}`)
	s.awaitInStatus("--skip-waiting")
	request := api.PipelineRequest{Tables: []string{"clicks"}, Targets: []string{"first"}, SkipsWaiting: true}
	_, err = s.Client().ResyncPipeline(ctx, "shop", request)
	must(t, err)
	put(`{"id":16}`)
	s.awaitInStatus("keeps its rows")
	s.passBarrier(1)
	s.awaitIDs(first, "clicks", 4, 23)
	s.awaitIDs(second, "clicks", 3, 28)

	v, err := s.Client().Verify(ctx, "shop", api.VerifyRequest{})
	must(t, err)
	s.await("verify has ended", func(api.PipelineStatus) bool {
		v, err = s.Client().Verification(ctx, "shop", v.ID)
		return err != nil || v.State != api.VerificationRunning
	})
	if err != nil || v.Tables[0].Topic != stream || v.Tables[0].Verdict != api.VerdictSkipped {
		t.Errorf("verify has found %+v: %v", v, err)
	}

	// Nor does a new pipeline replace the table.
	_, err = s.Client().DeletePipeline(ctx, "shop", api.PipelineRequest{})
	must(t, err)
	s.file.Targets = map[string]api.PipelineTarget{"first": {URL: s.file.Targets["first"].URL, Adopt: []string{"*"}}}
	s.apply()
	s.awaitInStatus("it is not replaced")
	s.awaitIDs(first, "clicks", 4, 23)
}

func TestAnyConnectorIsASource(t *testing.T) {
	tier.In(t, tier.Full)
	path := filepath.Join(t.TempDir(), "lines.txt")
	must(t, os.WriteFile(path, []byte("1\n2\n"), 0o600))
	connector := map[string]string{"connector.class": "file-source", "file": path, "topic": "lines"}
	s := startTopicServer(t, api.PipelineSource{Connector: connector}, "file")
	s.file.Tables = []api.TableRule{{
		Match:   "lines",
		Add:     map[string]string{"id": "int(row.value)"},
		Exclude: []string{"value"},
	}}
	target := s.addSQLite("copy", "")

	if _, err := s.Client().ApplyPipeline(t.Context(), s.file); !strings.Contains(fmt.Sprint(err), "allow_clear_topics") {
		t.Fatalf("a rule that hides a column gives %v", err)
	}
	s.file.Source.AllowsClearTopics = true
	if plan, err := s.Client().PlanPipeline(t.Context(), s.file); !strings.Contains(fmt.Sprint(plan.Warnings), "rest in") {
		t.Fatalf("the plan is %+v: %v", plan, err)
	}
	s.apply()
	s.awaitIDs(target, "lines", 2, 3)
	s.await("the budget counts its topic", func(status api.PipelineStatus) bool { return status.Backlog.Bytes > 0 })

	result, err := s.Client().DeletePipeline(t.Context(), "shop", api.PipelineRequest{})
	left, _ := kadm.NewClient(s.kafkaClient()).ListTopics(t.Context())
	if err != nil || result.Warnings != nil || slices.ContainsFunc(left.Names(),
		func(name string) bool { return strings.HasPrefix(name, "shop") }) {
		t.Errorf("the topics %q are left, with %+v: %v", left.Names(), result, err)
	}
}

func TestEventsInEachEncodingBecomeTablesInEachMode(t *testing.T) {
	tier.In(t, tier.Oracle)
	db := newDatabase(t, postgres)
	s := startTopicServer(t, api.PipelineSource{URL: "kafka://?topics=cdc.*"}, postgres)
	converters := []string{"Json", "Avro", "Protobuf"}
	for _, name := range converters {
		table := strings.ToLower(name) + "_rows"
		db.exec("CREATE TABLE "+table+" (id INT PRIMARY KEY, price DECIMAL(6,2), day DATE, at TIMESTAMP(3), data BYTEA, note TEXT)",
			"INSERT INTO "+table+" SELECT n, n / 4.0, '2024-02-29', '2024-02-29 10:11:12.5', 'a', NULL FROM generate_series(1, 5) n")
		cfg := debeziumConfig(db)
		cfg["table.include.list"], cfg["slot.name"], cfg["topic.prefix"] = "public."+table, db.name+table, "cdc."+name
		cfg["key.converter"], cfg["value.converter"], cfg["publication.name"] = name, name, table
		s.Create(t, name, cfg)
	}
	mirror, soft, history := newTarget(t, postgres), s.addSQLite("soft", "soft_delete"), s.addSQLite("history", "history")
	s.file.Targets["mirror"] = api.PipelineTarget{URL: mirror.url}
	s.apply()
	s.passBarrier(len(converters))

	for _, table := range db.tables() {
		db.exec(strings.ReplaceAll("DELETE FROM @ WHERE id = 1; ALTER TABLE @ ADD extra INT; "+
			"UPDATE @ SET id = 20, extra = 0 WHERE id = 2",
			"@", table.name))
		s.awaitIDs(history, table.name, 8, 38)
	}
	for range 2 {
		s.passBarrier(len(converters))
		expectEqual(db, mirror)
		for _, table := range db.tables() {
			s.awaitIDs(soft, table.name+" WHERE _is_deleted", 2, 3)
			s.awaitIDs(history, table.name, 8, 38)
		}
		_, err := s.Client().ResyncPipeline(t.Context(), "shop", api.PipelineRequest{Targets: []string{"mirror", "soft"}})
		must(t, err)
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestAnOutsideTopicNeitherReplacesOlderRowsNorUsesOurSchemas(t *testing.T) {
	tier.In(t, tier.Full)
	s := startTopicServer(t, api.PipelineSource{})
	s.file.Source.URL = "kafka://" + s.Broker + "?topics=clicks,avro"
	client := s.kafkaClient()
	_, err := kadm.NewClient(client).CreateTopics(t.Context(), 1, 1, nil, "clicks", "avro")
	must(t, err)
	must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "clicks", Value: []byte(`{"id": 1}`)},
		&kgo.Record{Topic: "avro", Value: []byte{0, 0, 0, 0, 1, 2}}).FirstErr())
	copied := s.addSQLite("copy", "")
	_, err = copied.Exec("CREATE TABLE clicks (id INTEGER); INSERT INTO clicks VALUES (7), (8)")
	must(t, err)
	s.file.Targets["copy"] = api.PipelineTarget{URL: s.file.Targets["copy"].URL, Adopt: []string{"*"}}

	s.apply()

	s.awaitInStatus("older than its topic")
	s.awaitInStatus("Set source.schema_registry")
	s.awaitIDs(copied, "clicks", 2, 15)
}
