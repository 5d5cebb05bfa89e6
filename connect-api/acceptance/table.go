package acceptance

import (
	"database/sql"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// Table describes how to test a sink that keeps a table equal to the changes in a topic. Each test case has a topic of its own, whose
// name is in lower case. Its records have a key with the integer id.
type Table struct {
	Binary    string   // the plugin's executable
	Env       []string // KEY=VALUE, for the plugin
	Connector string   // the name of the connector
	Config    map[string]string

	Flattens  bool // the sink gets rows and tombstones, as after ExtractNewRecordState, and not envelopes
	Truncates bool // it applies the events of TRUNCATE

	// Rows returns the rows of the table for a topic, in any order.
	Rows func(t *testing.T, topic string) []Row
}

// Row has the texts of a row's values by their columns, without those that are null.
type Row map[string]string

// Query returns the result of a query as rows, for [Table.Rows].
func Query(t *testing.T, db *sql.DB, query string) (all []Row) {
	t.Helper()
	rows, err := db.QueryContext(t.Context(), query)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = rows.Close() }()

	names, _ := rows.Columns() // it only fails after Close
	for rows.Next() {
		targets := make([]any, len(names))
		for i := range targets {
			targets[i] = new(sql.NullString)
		}
		if err := rows.Scan(targets...); err != nil {
			t.Fatal(err)
		}

		row := Row{}
		for i, name := range names {
			if text := targets[i].(*sql.NullString); text.Valid {
				row[name] = text.String
			}
		}
		all = append(all, row)
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return all
}

// values are those of a row in a change event.
type values = map[string]any

// change is an event with its op, or without one a tombstone.
type change struct {
	op      string
	id      int32
	columns []column // besides id
	values  values
}

type column struct {
	name   string
	schema *connectapi.Schema
}

var textColumns = []column{{"name", connectapi.OptionalStringSchema}, {"note", connectapi.OptionalStringSchema}}

func (s Table) run(t *testing.T) {
	c := connector{binary: s.Binary, env: s.Env, name: s.Connector, config: s.Config}
	t.Run("Describe", func(t *testing.T) { c.testDescription(t, true) })
	t.Run("ConfigFindings", c.testValidation)

	for name, test := range map[string]func(*tableTest){
		"keeps_last_change":    (*tableTest).keepsLastChange,
		"converges_after_kill": (*tableTest).convergesAfterKill,
		"keeps_toast_values":   (*tableTest).keepsUnavailableValues,
		"adds_columns":         (*tableTest).addsColumns,
		"holds_or_reports_nan": (*tableTest).holdsOrReportsNaN,
		"truncates":            (*tableTest).truncates,
	} {
		t.Run(name, func(t *testing.T) {
			test(&tableTest{Table: s, t: t, sinkTest: sinkTest{connector: c, partition: connectapi.TopicPartition{Topic: name}}})
		})
	}
}

// tableTest is one test case of a Table.
type tableTest struct {
	Table
	sinkTest
	t *testing.T

	process *host.Process
	task    *host.Sink
}

// write sends changes, and has the task make them durable.
func (tt *tableTest) write(changes ...change) {
	tt.t.Helper()
	if tt.task == nil {
		tt.process, tt.task = tt.open(tt.t)
	}

	if tt.Flattens { // a delete leaves only its tombstone
		changes = slices.DeleteFunc(slices.Clone(changes), func(c change) bool { return c.op == "d" })
	}
	tt.sendRecords(tt.t, tt.task, len(changes), func(i int) (key, value connectapi.Value) { return tt.encode(changes[i]) })
	tt.flush(tt.t, tt.task)
}

func (tt *tableTest) encode(c change) (key, value connectapi.Value) {
	tt.t.Helper()
	name := "server.db." + tt.partition.Topic
	encode := func(s *connectapi.Builder, v values) connectapi.Value {
		encoded, err := connectapi.Encode(s.MustBuild(), v)
		if err != nil {
			tt.t.Fatal(err)
		}
		return encoded
	}

	if c.op != "t" {
		key = encode(connectapi.NewStruct(name+".Key").Field("id", connectapi.Int32Schema), values{"id": c.id})
	}
	rowSchema, row := connectapi.NewStruct(name+".Value").Field("id", connectapi.Int32Schema), values{"id": c.id}
	for _, column := range c.columns {
		rowSchema.Field(column.name, column.schema)
	}
	maps.Copy(row, c.values)

	event := values{"op": c.op, "source": values{"connector": "acceptance", "db": "db", "ts_ms": int64(0)}}
	switch {
	case c.op == "":
		return key, value
	case tt.Flattens:
		return key, encode(rowSchema, row)
	case c.op == "d":
		event["before"] = row
	case c.op != "t":
		event["after"] = row
	}

	optionalRow := rowSchema.Optional().MustBuild()
	source := connectapi.NewStruct("Source").
		Field("connector", connectapi.StringSchema).Field("db", connectapi.StringSchema).Field("ts_ms", connectapi.Int64Schema)
	envelope := connectapi.NewStruct(name+".Envelope").
		Field("before", optionalRow).Field("after", optionalRow).Field("source", source.MustBuild()).Field("op", connectapi.StringSchema)
	return key, encode(envelope, event)
}

// rows returns the rows of the table, ordered by their ids, which have one digit.
func (tt *tableTest) rows() []Row {
	return slices.SortedFunc(slices.Values(tt.Rows(tt.t, tt.partition.Topic)), func(a, b Row) int {
		return strings.Compare(a["id"], b["id"])
	})
}

// expect checks the rows of the table, and that the task reports no loss.
func (tt *tableTest) expect(want ...Row) {
	tt.t.Helper()
	if got := tt.rows(); !reflect.DeepEqual(got, want) {
		tt.t.Errorf("the table has the rows %v, want %v", got, want)
	}
	tt.checkConditions(tt.t, tt.process, tt.task.Report(), false)
}

// usualChanges leave the rows 1 and 3.
func usualChanges() []change {
	return []change{
		{"r", 1, textColumns, values{"name": "first", "note": "to be cleared"}},
		{"c", 2, textColumns, values{"name": "second"}},
		{"u", 1, textColumns, values{"name": `it's "changed"`}},
		{"d", 2, textColumns, nil},
		{id: 2},
		{"c", 3, textColumns, values{"name": "third"}},
		{"d", 3, textColumns, nil},
		{id: 3},
		{"c", 3, textColumns, values{"name": "again"}},
		{id: 9},
	}
}

var usualRows = []Row{{"id": "1", "name": `it's "changed"`}, {"id": "3", "name": "again"}}

func (tt *tableTest) keepsLastChange() {
	tt.write(usualChanges()...)
	tt.expect(usualRows...)

	for _, c := range usualChanges() { // each in a commit of its own
		tt.write(c)
	}
	tt.expect(usualRows...)
}

func (tt *tableTest) convergesAfterKill() {
	tt.write(usualChanges()...)

	killProcess(tt.t, tt.process)
	tt.task, tt.durable = nil, 0 // the worker has not committed
	tt.write(usualChanges()...)

	tt.expect(usualRows...)
}

func (tt *tableTest) keepsUnavailableValues() {
	update := func(id int32) change {
		return change{"u", id, textColumns, values{"name": "new", "note": "__debezium_unavailable_value"}}
	}
	tt.write(change{"c", 1, textColumns, values{"note": "large"}})

	tt.write(change{"c", 2, textColumns, values{"note": "huge"}}, update(1), update(2))

	tt.expect(Row{"id": "1", "name": "new", "note": "large"}, Row{"id": "2", "name": "new", "note": "huge"})
}

func (tt *tableTest) addsColumns() {
	wider := append(slices.Clone(textColumns), column{"amount", connectapi.OptionalInt64Schema})

	tt.write(change{"c", 1, textColumns, nil}, change{"c", 2, wider, values{"amount": int64(1<<53 + 1)}})

	tt.expect(Row{"id": "1"}, Row{"id": "2", "amount": "9007199254740993"})
}

func (tt *tableTest) holdsOrReportsNaN() {
	columns := []column{{"ratio", connectapi.OptionalFloat64Schema}}
	tt.config = maps.Clone(tt.config)
	tt.config[table.UnfitValuesKey] = "warn"

	tt.write(change{"c", 1, columns, values{"ratio": math.NaN()}})

	rows := tt.rows()
	if len(rows) != 1 || rows[0]["ratio"] != "" && !strings.EqualFold(rows[0]["ratio"], "NaN") {
		tt.t.Fatalf("the table has the rows %v, want one with NaN or null", rows)
	}

	isAboutColumn := func(c connectapi.Condition) bool {
		return c.Severity == connectapi.SeverityDataLoss && c.Subject.Column == "ratio"
	}
	deadline := time.Now().Add(caseTimeout)
	for rows[0]["ratio"] == "" && !slices.ContainsFunc(tt.task.Report().Status.Conditions, isAboutColumn) {
		if time.Now().After(deadline) {
			tt.t.Fatal("NaN has become null, and no condition says so")
		}
		time.Sleep(10 * time.Millisecond)
	}
	tt.checkConditions(tt.t, tt.process, tt.task.Report(), true)
}

func (tt *tableTest) truncates() {
	if !tt.Truncates {
		tt.t.Skip("the sink does not apply TRUNCATE")
	}
	tt.write(change{"c", 1, textColumns, nil})

	tt.write(change{"c", 2, textColumns, nil}, change{op: "t", columns: textColumns}, change{"c", 3, textColumns, nil})

	tt.expect(Row{"id": "3"})
}
