package sink

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/sql/internal/dbtest"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace These tests go through long lists of cases.
//tier:full These tests are for the connector outside pipelines.

func TestMain(m *testing.M) {
	testenv.Main(m)
}

var must = dbtest.Must

// database is a sandbox with the helpers of this package.
type database struct{ *dbtest.Sandbox }

func newDatabase(t testing.TB, d sqldb.Dialect) *database { return &database{dbtest.New(t, d)} }

func onEach(t *testing.T, test func(t *testing.T, db *database), dialects ...sqldb.Dialect) {
	dbtest.OnEach(t, func(t *testing.T, db *dbtest.Sandbox) { test(t, &database{db}) }, dialects...)
}

// config returns a configuration for the database. pairs has more keys as key=value, with spaces between them.
func (db *database) config(pairs string) map[string]string {
	values := maps.Clone(db.Keys)
	values["name"] = "test"
	for pair := range strings.FieldsSeq(pairs) {
		key, value, _ := strings.Cut(pair, "=")
		values[key] = value
	}
	return values
}

// keepsCopy has the keys that keep a copy of a table.
const keepsCopy = "insert.mode=upsert pk.mode=record_key delete.enabled=true auto.create=true auto.evolve=true "

// record is a record of the topic t, unless it says otherwise.
type record struct {
	key, value connectapi.Value
	topic      string
	origin     string // the topic before a transform has renamed it
	partition  int32
	millis     int64
	headers    []connectapi.Header
}

var (
	integer      = connectapi.Int64Schema
	optionalText = connectapi.OptionalStringSchema
	keySchema    = structOf("id", integer)
	rowSchema    = structOf("id", integer, "v", optionalText)
)

// structOf returns a struct with the names and the schemas of its fields.
func structOf(fields ...any) *connectapi.Schema {
	builder := connectapi.NewStruct("")
	for pair := range slices.Chunk(fields, 2) {
		builder.Field(pair[0].(string), pair[1].(*connectapi.Schema))
	}
	return builder.MustBuild()
}

func encoded(schema *connectapi.Schema, value any) connectapi.Value {
	data, err := connectapi.Append([]byte{}, schema, value)
	if err != nil {
		panic(err)
	}
	return connectapi.NewValue(schema, data)
}

func fieldsOf(schema *connectapi.Schema, values ...any) map[string]any {
	fields := map[string]any{}
	for i, f := range schema.Fields() {
		fields[f.Name] = values[i]
	}
	return fields
}

// rowOf returns a record whose key is its first field.
func rowOf(schema *connectapi.Schema, id int, others ...any) record {
	r := tombstone(id)
	r.value = encoded(schema, fieldsOf(schema, append([]any{int64(id)}, others...)...))
	return r
}

func row(id int, v any) record { return rowOf(rowSchema, id, v) }

func tombstone(id int) record {
	return record{key: encoded(keySchema, map[string]any{"id": int64(id)})}
}

func jsonRecord(key, value string) (r record) {
	if key != "" {
		r.key = connectapi.NewValue(nil, []byte(key))
	}
	if value != "" {
		r.value = connectapi.NewValue(nil, []byte(value))
	}
	return r
}

// inEnvelope returns a record as a change event of the table fruit.
func inEnvelope(op string, r record) record {
	schema := cmp.Or(r.value.Schema(), rowSchema).AsOptional()
	source := structOf("connector", optionalText, "db", optionalText, "table", optionalText)
	envelope := structOf("before", schema, "after", schema, "source", source, "op", connectapi.StringSchema)
	after, _ := r.value.Decode()
	if fields, ok := after.(*connectapi.Struct); ok {
		var values []any
		for i := range fields.Len() {
			values = append(values, fields.At(i))
		}
		after = fieldsOf(schema, values...)
	}

	r.value = encoded(envelope, fieldsOf(envelope, nil, after, fieldsOf(source, "mysql", "shop", "fruit"), op))
	return r
}

// run is a task that a test drives, and its worker.
type run struct {
	t       testing.TB
	task    *task
	sink    connectapi.SinkTask // runs the task
	next    int64               // the offset of the next record
	history string

	mu            sync.Mutex
	failed        map[int64]error // by offset
	activity      string
	metrics       map[string]float64
	conditions    []connectapi.Condition
	endsAtFailure bool
	withheld      []connectapi.Origin
	isExact       bool // values are not replaced, as by default
	isIntolerant  bool // a failed record ends the task, and the worker does not say so
}

var testPartition = connectapi.TopicPartition{Topic: "t"}

func (r *run) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }
func (r *run) RequestCommit()    {}

func (r *run) ReportActivity(string) {}
func (r *run) EndsAtFailure() bool   { return r.endsAtFailure }

// ReportStatus keeps the conditions. For tests that look for words, the activity has their codes and messages too.
func (r *run) ReportStatus(status connectapi.StatusReport) {
	r.conditions, r.activity = status.Conditions, status.Activity
	for _, c := range status.Conditions {
		r.activity += fmt.Sprintf("\n%s: %s: %s", c.Severity, c.Code, c.Message)
	}
}

func (r *run) Report(_ string, metrics map[string]float64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.Copy(r.metrics, metrics)
}

func (r *run) Seek(connectapi.Offsets) {}

func (r *run) Withhold(o connectapi.Origin) { r.withheld = append(r.withheld, o) }

func (r *run) AwaitFailures() error {
	if r.isIntolerant && len(r.failed) > 0 {
		return errors.New("the task has ended")
	}
	return nil
}

func (db *database) start(pairs string) *run {
	db.T.Helper()
	definition, err := Sink.Definition()
	must(db.T, err)

	r := &run{t: db.T, history: "first", failed: map[int64]error{}, metrics: map[string]float64{}}
	r.endsAtFailure = strings.Contains(pairs, "errors.tolerance=none")
	r.isExact = strings.Contains(pairs, "event.converting.failure.handling.mode=fail")
	cfg, err := connectapi.DecodeConfig[Config](definition.Config, db.config(pairs))
	must(db.T, err)
	r.task, r.sink, err = openTask(db.T.Context(), cfg, r)
	must(db.T, err)
	db.T.Cleanup(func() { r.sink.Close(context.Background()) })

	r.assign(-1)
	return r
}

// assign gives the task its partition with a committed offset. The next record has the offset at which it begins.
func (r *run) assign(committed int64) {
	r.t.Helper()
	starts, err := r.task.Assigned(r.t.Context(), connectapi.Offsets{testPartition: committed})
	must(r.t, err)

	r.next = max(committed, 0)
	if start, ok := starts[testPartition]; ok {
		r.next = start
	}
}

// try calls Write. After an error, the next call has the same offsets.
func (r *run) try(records ...record) error {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)
	for i, record := range records {
		route := connectapi.NewRoute(cmp.Or(record.topic, "t"), record.key.Schema(), record.value.Schema())
		route.Partition, route.History = record.partition, r.history
		route.ReadFrom = record.origin
		var headers connectapi.Headers
		for _, header := range record.headers {
			headers = headers.AppendHeader(catalog, header.Name, header.Value)
		}
		batch.AppendConsumed(route, cmp.Or(record.millis, connectapi.NoTime), r.next+int64(i), record.key.Encoded(),
			record.value.Encoded(), headers)
	}

	schemas, routes := catalog.Announce()
	for _, s := range schemas {
		must(r.t, directory.AddSchema(s.ID, s.Schema))
	}
	for _, route := range routes {
		must(r.t, directory.AddRoute(route.ID, route.Route))
	}

	onFail := func(record *connectapi.Record, err error) { r.failed[record.Offset] = err }
	all := connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), directory, onFail)
	all.EndAfter(func(o connectapi.Origin) bool { return r.endsAtFailure && r.failed[o.Offset] != nil })
	err := r.sink.Write(r.t.Context(), all)
	if err == nil {
		r.next += int64(len(records))
	}
	return err
}

// write writes records, of which none may fail.
func (r *run) write(records ...record) {
	r.t.Helper()
	r.writeWithFailures(nil, records...)
}

// writeWithFailures writes records, of which those with the indexes must fail.
func (r *run) writeWithFailures(indexes []int, records ...record) {
	r.t.Helper()
	clear(r.failed)
	first := r.next
	must(r.t, r.try(records...))

	var got []int
	for _, offset := range slices.Sorted(maps.Keys(r.failed)) {
		got = append(got, int(offset-first))
	}
	if !slices.Equal(got, indexes) {
		r.t.Fatalf("the records %v have failed, want %v: %.2000v", got, indexes, fmt.Sprint(r.failed))
	}
}

func expectText(t testing.TB, got any, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(fmt.Sprint(got), part) {
			t.Errorf("got %q, want %q in it", fmt.Sprint(got), part)
		}
	}
}

func expectKind(t testing.TB, err error, want connectapi.Kind, parts ...string) {
	t.Helper()
	if err == nil || connectapi.KindOf(err) != want {
		t.Fatalf("got %v, want an error of the kind %s", err, want)
	}
	expectText(t, err, parts...)
}

// Setting has the task replace the values that its target can't hold, so that tests can look at the replacements.
func (r *run) Setting(string) string {
	if r.isExact {
		return ""
	}
	return "warn"
}
