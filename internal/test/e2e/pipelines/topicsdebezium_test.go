package pipelines

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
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

const debeziumRelease = "3.6.1.Final"

func debeziumConfig(db *database) map[string]string {
	address, err := url.Parse(db.url)
	must(db.t, err)
	cfg := map[string]string{
		"connector.class":    "io.debezium.connector." + db.either("mysql.MySqlConnector", "postgresql.PostgresConnector"),
		"database.hostname":  "127.0.0.1",
		"database.port":      address.Port(),
		"database.user":      address.User.Username(),
		"database.password":  db.either("", "secret"),
		"topic.prefix":       db.name,
		"skipped.operations": "none",
	}

	if db.kind == postgres {
		cfg["database.dbname"], cfg["slot.name"], cfg["plugin.name"] = db.name, db.name, "pgoutput"
		return cfg
	}
	cfg["database.include.list"], cfg["database.server.id"], cfg["database.connectionTimeZone"] = db.name, "5400", "UTC"
	cfg["schema.history.internal"] = "io.debezium.storage.file.history.FileSchemaHistory"
	cfg["schema.history.internal.file.filename"] = filepath.Join(db.t.TempDir(), "history")
	return cfg
}

// newDebeziumModel returns a model with three tables, and with the table marks, whose rows show how far Debezium is.
func newDebeziumModel(t *testing.T, kind string) *model {
	m := newModel(t, testenv.Seed(t), newDatabase(t, kind))
	for form := range 3 {
		m.createTable(form)
	}
	m.db.exec("ALTER TABLE t1 ADD body TEXT", "CREATE TABLE marks (id INT PRIMARY KEY)", "INSERT INTO marks VALUES (0)")
	return m
}

// stepWithEvents makes a change that Debezium's events describe completely.
func (m *model) stepWithEvents() {
	t := pick(m, slices.DeleteFunc(m.db.tables(), func(t sourceTable) bool { return t.name == "marks" })...)
	c, some := pick(m, t.columns...), fmt.Sprintf("id %s %s", pick(m, "=", "<", ">"), m.value("int"))

	switch n := m.IntN(100); {
	case n < 40:
		for range 1 + m.IntN(4) {
			m.insert(t)
		}
	case n < 65:
		m.try("UPDATE %s SET %s = %s WHERE %s", t.name, c.name, m.value(c.dataType), some)
	case n < 73:
		m.try("DELETE FROM %s WHERE %s", t.name, some)
	case n < 85:
		m.try("UPDATE %s SET id = id + 100 WHERE %s", t.name, some)
	case n < 88:
		m.try("TRUNCATE %s", t.name)
	case n < 94:
		m.try("ALTER TABLE %s ADD %s %s", t.name, m.name("c"), m.dataType())
	case strings.Contains(c.dataType, "int"):
		m.try(m.db.either("ALTER TABLE %s MODIFY %s %s", "ALTER TABLE %s ALTER %s TYPE %s"), t.name, c.name,
			pick(m, "BIGINT", "DECIMAL(22,2)"))
	}
}

func TestRandomChangesAndKillsThroughDebeziumOnKafka(t *testing.T) {
	tier.In(t, tier.Chaos)
	broker := testenv.StartKafka(t, "num.partitions=3")
	connect := testenv.NewJavaConnect(t, broker)
	for _, kind := range []string{postgres, mySQL} {
		testenv.InstallJars(t, filepath.Join(connect.Dir, "plugins", kind), testenv.DebeziumPlugin(t, kind, debeziumRelease)...)
	}
	connect.Start(t)

	for _, kind := range []string{postgres, mySQL} {
		t.Run(kind, func(t *testing.T) { runDebeziumModel(newDebeziumModel(t, kind), broker, connect) })
	}
}

func runDebeziumModel(m *model, broker string, connect *testenv.JavaConnect) {
	const steps = 150
	db, t, cfg := m.db, m.db.t, debeziumConfig(m.db)
	for _, key := range []string{"key.converter", "value.converter"} {
		cfg[key], cfg[key+".replace.null.with.default"] = "org.apache.kafka.connect.json.JsonConverter", "false"
	}
	connect.Create(t, db.name, cfg)
	defer func() { _, _, _ = connect.Do("DELETE", "/connectors/"+db.name, nil) }()

	marks, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.ConsumeTopics(db.name+"."+db.namespace+".marks"))
	must(t, err)
	defer marks.Close()
	awaitMark := func(id int) {
		m.try("INSERT INTO marks VALUES (%d)", id)
		testenv.Eventually(t, 3*patience, "Debezium has sent the mark", func() bool {
			return slices.ContainsFunc(marks.PollFetches(nil).Records(), func(r *kgo.Record) bool { //nolint:staticcheck // it does not wait
				return strings.Contains(string(r.Key), fmt.Sprintf(`{"id":%d}`, id))
			})
		})
	}

	awaitMark(0)
	awaitMark(1)
	p := newPipelineOf(t, "kafka://"+broker+"?topics="+db.name+"*", "events", newTarget(t, iceberg),
		newTarget(t, postgres), newTarget(t, parquet))
	p.once()
	expectEqual(db, p.targets...)

	p.start()
	p.letWork(patience)
	for step := range steps {
		m.stepWithEvents()
		p.letWork(time.Duration(m.IntN(200)) * time.Millisecond)
		if m.mayKill(p, steps/5); step == steps/2 {
			m.story = append(m.story, "-- Debezium is killed")
			connect.Kill()
			connect.Start(t)
			awaitMark(2)
		}
	}

	awaitMark(3)
	p.once()
	expectEqual(db, p.targets...)
}

func TestDebeziumsJarsGiveTheTablesOfANativePipeline(t *testing.T) {
	tier.In(t, tier.Oracle)
	for _, kind := range []string{postgres, mySQL} {
		t.Run(kind, func(t *testing.T) {
			m := newDebeziumModel(t, kind)
			cfg := debeziumConfig(m.db)
			cfg["penstock.plugin"] = "java"
			s, theirs := startTopicServer(t, api.PipelineSource{Connector: cfg}, "java", kind), newDatabase(t, postgres)
			s.AddJavaPlugin(t, "debezium", testenv.DebeziumPlugin(t, kind, debeziumRelease)...)
			must(t, s.Stop())
			s.Start(t)
			s.file.Targets["copy"] = api.PipelineTarget{URL: theirs.url}
			native, marks := newPipeline(m.db, postgres), m.db.namespace+".marks"

			s.apply()
			s.awaitIDs(theirs.DB, marks, 1, 0)
			native.once()
			for range 100 {
				m.stepWithEvents()
			}
			m.db.exec("INSERT INTO marks VALUES (1)")
			s.awaitIDs(theirs.DB, marks, 2, 1)
			s.passBarrier(4)
			native.once()

			for _, table := range m.db.tables() {
				_, want := native.targets[0].read(table)
				targetIn(theirs).expect(t, table, want)
			}
			expectEqual(m.db, targetIn(theirs))
			s.expectEventsOfJar()
		})
	}
}

// expectEventsOfJar fails the test unless the connector's events have the version of Debezium's jar, and no native
// source runs.
func (s *server) expectEventsOfJar() {
	listed, err := kadm.NewClient(s.kafkaClient()).ListTopics(s.t.Context())
	must(s.t, err)
	topics := slices.DeleteFunc(listed.Names(), func(name string) bool {
		return !strings.Contains(name, ".source.") || !strings.HasSuffix(name, ".marks")
	})
	event := s.kafkaClient(kgo.ConsumeTopics(topics[0])).PollFetches(s.t.Context()).Records()[0].Value

	var commands string
	for _, pid := range pluginsOf(s.PID()) {
		command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		commands += string(command) + "\n"
	}
	isNative := strings.Contains(commands, "penstock-connector-mysql") ||
		strings.Contains(commands, "penstock-connector-postgres")
	if isNative || !strings.Contains(commands, "java") || !strings.Contains(string(event), `"version":"`+debeziumRelease+`"`) {
		s.t.Errorf("the jar has not run. The plugins are %q, and an event is %s", commands, event)
	}
}
