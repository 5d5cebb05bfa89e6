package oracle

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"testing"

	"github.com/penstockio/penstock/connectors/internal/cdctest"
	"github.com/penstockio/penstock/connectors/internal/debeziumtest"
	"github.com/penstockio/penstock/connectors/postgres"
	"github.com/penstockio/penstock/connectors/postgres/internal/pgtest"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:norace What these tests check runs in other processes.

type (
	record     = debeziumtest.Record
	difference = debeziumtest.Difference
)

func TestMain(m *testing.M) {
	testenv.Main(m)
}

func TestAgainstDebezium(t *testing.T) {
	tier.In(t, tier.Oracle)
	const scripts, scriptsPerTask = 300, 10
	debezium, seed := debeziumtest.Start(t, "postgres"), testenv.Seed(t)

	records := 0
	for first := 0; first < scripts; first += scriptsPerTask {
		v := variants[first/scriptsPerTask%len(variants)]
		t.Run(fmt.Sprintf("%03d-%s", first, v.name), func(t *testing.T) {
			db := newDatabase(t)
			group := make([]*script, scriptsPerTask)
			for i := range group {
				group[i] = newScript(t, db.Database, v, first+i, seed)
				group[i].fill()
			}
			records += compareScripts(t, debezium, db, group)
		})
	}
	t.Logf("compared %d records", records)
}

// compareScripts lets both connectors read some scripts, and returns how many records it has compared.
func compareScripts(t *testing.T, debezium *debeziumtest.Process, db *database, scripts []*script) int {
	ours := db.newConnector(scripts[0].variant.config)
	theirs := debezium.StartTask(t, withSlot(ours.Config, "debezium"), "")
	theirs.ReadUntil(record.EndsSnapshot)
	ours.Start()
	db.awaitMark(ours)

	catchUp := func() {
		db.mark()
		theirs.ReadUntil(db.isLastMark)
		db.awaitMark(ours)
	}
	for _, s := range scripts {
		s.change(25, catchUp)
	}
	catchUp()

	want, got := withoutExtraRecords(theirs.Records, ours.Config), debeziumtest.Describe(t, db.awaitMark(ours))
	return debeziumtest.Compare(t, rules, ours.Config, sortSnapshot(want), sortSnapshot(got))
}

// database has the table zz.marks, whose rows show how far a connector has read. It is the last table of a snapshot.
type database struct {
	*pgtest.Database
	t       *testing.T
	session *pgtest.Session
	marks   int
}

func newDatabase(t *testing.T) *database {
	db := &database{Database: pgtest.NewDatabase(t, testenv.SharedPostgres(t)), t: t}
	db.session = db.Session()
	db.session.Exec(sharedObjects...)
	db.session.Exec("CREATE SCHEMA zz", "CREATE TABLE zz.marks (mark int PRIMARY KEY)")
	db.mark()
	return db
}

func (db *database) mark() {
	db.marks++
	db.session.Exec(fmt.Sprintf("INSERT INTO zz.marks VALUES (%d)", db.marks))
}

func (db *database) isLastMark(r record) bool {
	return r.Text("value/after/mark") == strconv.Itoa(db.marks)
}

// awaitMark returns the records of our connector up to the last mark.
func (db *database) awaitMark(connector *pgtest.Connector) (records []cdctest.Record) {
	db.t.Helper()
	err := connector.Await(func() bool {
		records = connector.Records()
		for i, r := range slices.Backward(records) {
			if mark, ok := cdctest.Field(r.Value, "after", "mark").(int32); ok {
				records = records[:i+1]
				return int(mark) == db.marks
			}
		}
		return false
	})
	if err != nil {
		db.t.Fatal(err)
	}
	return records
}

// newConnector returns our connector with a configuration that also works for Debezium.
func (db *database) newConnector(config map[string]string) *pgtest.Connector {
	connector := pgtest.NewConnector(db.t, postgres.Source, db.Database, map[string]string{
		"name":            "oracle",
		"connector.class": "io.debezium.connector.postgresql.PostgresConnector",
		"plugin.name":     "pgoutput",

		// Debezium loses these by default, and our connector only if it is told to.
		"skipped.operations":                     "t",
		"reload.after.schema.change":             "false",
		"event.converting.failure.handling.mode": "warn",
		"event.processing.failure.handling.mode": "warn",
		"include.unknown.datatypes":              "false",
		"text.fallback":                          "false",
		"table.insert.only.list":                 ".*",
	})
	maps.Copy(connector.Config, config)
	return connector
}

func withSlot(config map[string]string, slot string) map[string]string {
	config = maps.Clone(config)
	config["slot.name"] = slot
	return config
}
