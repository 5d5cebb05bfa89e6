package pipelines

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/rest/api"
)

func TestEventsDeleteNoKeysIfTheRegistryRefusesTheNewKey(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT g, g FROM generate_series(1, 100) g")
	s, target := startEventServer(db), api.PipelineTarget{URL: "kafka://", Encoding: "avro"}
	s.file.Targets["copy"] = target
	s.apply()
	s.awaitBarrier()

	db.exec("ALTER TABLE t RENAME id TO k", "UPDATE t SET v = 0 WHERE k = 1")

	cause := s.awaitState("t", api.TableFailed).Cause
	if count := len(recordsIn(t, s.Broker, "shop.public.t")); count != 100 || !strings.Contains(cause, "keep the old rows") {
		t.Fatalf("the topic has %d records, want 100. The cause is: %s", count, cause)
	}

	const setting = ".converter.auto.register.incompatible.schemas"
	target.Config = map[string]string{"key" + setting: "true", "value" + setting: "true"}
	s.file.Targets["copy"] = target
	s.apply()
	s.awaitState("t", api.TableStreaming)
	s.awaitBarrier()

	rows := map[string]bool{}
	for _, r := range recordsIn(t, s.Broker, "shop.public.t") {
		if rows[string(r.Key)] = true; r.Value == nil {
			delete(rows, string(r.Key))
		}
	}
	if len(rows) != 100 {
		t.Errorf("a consumer has %d rows after the resync, want 100", len(rows))
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestEventsHaveAllColumnsWhoseFieldNamesWouldCollide(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE t (id int PRIMARY KEY, "fee %" int, "fee $" int); INSERT INTO t VALUES (1, 5, 20)`)
	s := startEventServer(db)
	for _, encoding := range []string{"avro", "protobuf"} {
		s.file.Targets[encoding] = api.PipelineTarget{URL: "kafka://", Topic: encoding + ".{table}", Encoding: encoding}
	}
	s.apply()
	s.awaitBarrier()

	db.exec(`ALTER TABLE t ADD "net price" text`, `UPDATE t SET "net price" = 'first'`,
		"ALTER TABLE t ADD net_price text", "UPDATE t SET net_price = 'second'")
	s.awaitBarrier()

	for encoding := range s.file.Targets {
		records := recordsIn(t, s.Broker, encoding+".t")
		if last := records[len(records)-1].Value; !bytes.Contains(last, []byte("first")) || !bytes.Contains(last, []byte("second")) {
			t.Errorf("the last event in %s lacks a value: %q", encoding, last)
		}
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestEventsShowNoUnchangedValueAsNull(t *testing.T) {
	tier.In(t, tier.Full)
	db, hook := newDatabase(t, postgres), startHook(t)
	db.exec(`CREATE TABLE t (id int PRIMARY KEY, n int, embedding float8[]);
		INSERT INTO t SELECT 1, 0, array_agg(sin(g)) FROM generate_series(1, 1536) g`)
	s := startEventServer(db)
	s.file.Targets["hook"] = hook.target
	s.file.Targets["rows"] = api.PipelineTarget{URL: "kafka://", Topic: "{table}", Encoding: "plain_json", Format: "row"}
	s.apply()
	s.awaitBarrier()

	db.exec("UPDATE t SET n = 1")
	s.awaitBarrier()

	events := hook.eventsOf("t")
	loaded, updated := fmt.Sprint(events[0].After["embedding"]), fmt.Sprint(events[1].After["embedding"])
	if names := events[1].Source.Unavailable; updated != loaded || !slices.Equal(names, []string{"embedding"}) {
		t.Errorf("the update has the embedding %.40s, and names %q as unavailable", updated, names)
	}
	if row := recordsIn(t, s.Broker, "t")[1].Value; bytes.Contains(row, []byte("null")) {
		t.Errorf("the updated row is %s", row)
	}
}

//tier:long It runs a pipeline or a copy into other targets than search and lakes.
func TestEventsFillADeletedTopicAgain(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 50), 0")
	s := startEventServer(db)
	s.file.Targets["copy"] = api.PipelineTarget{URL: "kafka://", Topic: "{table}", Encoding: "plain_json"}
	s.apply()
	s.awaitBarrier()
	admin := kadm.NewClient(s.kafkaClient())

	for _, isRecreated := range []bool{false, true} {
		_, err := admin.DeleteTopic(t.Context(), "t")
		if must(t, err); isRecreated {
			_, err = admin.CreateTopic(t.Context(), 1, 1, nil, "t")
			must(t, err)
		}
		db.exec("UPDATE t SET n = n + 1 WHERE id = 1")
		s.awaitBarrier()

		s.awaitProblem("target copy has the condition changes-missing")
		expectEqual(db, consumerOf("kafka", func(table string) []changeEvent { return eventsIn(t, s.Broker, table) }))
	}
}
