package iceberg

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/test/shapetest"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace Compiling this module a second time takes minutes.
//tier:full These tests are for the connector outside pipelines.

func TestMain(m *testing.M) { testenv.Main(m) }

type config = map[string]string

// The topic of most tests, and its table.
const (
	topic     = "shop.fruit"
	tableName = "shop.fruit"
)

// lake is a catalog with the configuration of a connector that writes to it.
type lake struct {
	testing.TB
	config  config
	catalog *tables.Catalog
}

// newLake returns a lake in a new folder. The upkeep runs only when a test calls it.
func newLake(t testing.TB, more config) *lake {
	t.Helper()
	l := &lake{TB: t, config: config{
		"name":                       "lake",
		"errors.tolerance":           "all",
		"iceberg.catalog.type":       "folder",
		"iceberg.catalog.warehouse":  testenv.TempDir("pswarehouse"),
		"iceberg.index.dir":          t.TempDir(),
		"iceberg.upkeep.interval-ms": "-1",
	}}
	maps.Copy(l.config, more)
	return l.reopened()
}

// reopened returns the lake with the catalog that its configuration names now.
func (l *lake) reopened() *lake {
	s, err := settings.New(decode(l, l.config), shapetest.Of(l.config))
	must(l, err)
	catalog, err := tables.Open(l.Context(), s.Catalog)
	must(l, err)

	l.Cleanup(func() { catalog.Close() })
	return &lake{l.TB, l.config, catalog}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t testing.TB, err error, words ...string) {
	t.Helper()
	for _, word := range words {
		if err == nil || !strings.Contains(err.Error(), word) {
			t.Fatalf("got the error %v, want one with %q", err, word)
		}
	}
}

func decode(t testing.TB, values config) settings.Config {
	t.Helper()
	definition, err := connectapi.ConfigOf[settings.Config]()
	must(t, err)
	cfg, err := connectapi.DecodeConfig[settings.Config](definition, values)
	must(t, err)
	return cfg
}

func (l *lake) table(name string) *tables.Table {
	l.Helper()
	t, err := l.catalog.Load(l.Context(), name, "main")
	must(l, err)
	return t
}

func (l *lake) contents() *tables.Contents {
	l.Helper()
	contents, err := l.table(tableName).Contents(l.Context())
	must(l, err)
	return contents
}

// wantRows checks what DuckDB and pyiceberg read of the table.
func (l *lake) wantRows(want ...string) {
	l.Helper()
	l.wantRowsIn(tableName, want...)
}

func (l *lake) wantRowsIn(name string, want ...string) {
	l.Helper()
	slices.Sort(want)
	table := l.table(name)

	compare := func(reader string, result testenv.Result, err error) {
		l.Helper()
		must(l, err)
		if got := result.Lines(); !slices.Equal(got, want) {
			l.Fatalf("%s reads the columns %q of %s as\n%s\nwant\n%s", reader, result.Columns, name,
				strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}

	if l.storage() == nil { // for S3, DuckDB would have to download an extension
		result, err := testenv.DuckDB(fmt.Sprintf("FROM iceberg_scan('%s')", table.MetadataLocation()))
		compare("DuckDB", result, err)
	}
	if table.Total("total-equality-deletes") == 0 { // which pyiceberg refuses
		result, err := testenv.PyIceberg(table.MetadataLocation(), l.storage())
		compare("pyiceberg", result, err)
	}
}

// storage returns the properties with which pyiceberg reaches S3, or nil for a local warehouse.
func (l *lake) storage() config {
	if l.config["iceberg.catalog.s3.endpoint"] == "" {
		return nil
	}
	return settings.WithPrefix(l.config, "iceberg.catalog.")
}

func (l *lake) wantColumns(want string) {
	l.Helper()
	var got []string
	for _, column := range l.table(tableName).Schema().Fields() {
		got = append(got, column.Name+" "+column.Type.String()+map[bool]string{true: "!"}[column.Required])
	}
	if strings.Join(got, ", ") != want {
		l.Fatalf("the table has the columns\n%s\nwant\n%s", strings.Join(got, ", "), want)
	}
}

// sinkTask is a task in this process.
type sinkTask struct {
	testing.TB
	*task
	sink     connectapi.SinkTask
	worker   worker
	failures []error
	isClosed bool
}

// worker is what a task sees of its worker.
type worker struct {
	activity string
	status   connectapi.StatusReport

	endsAtFailure bool
}

func (w *worker) ReportStatus(r connectapi.StatusReport) {
	w.status, w.activity = r, r.Activity
	for _, c := range r.Conditions {
		w.activity += "\n" + c.Severity.String() + ": " + c.Message
	}
}

// What a condition begins with in a worker's activity.
const dataLoss = "data-loss: "

func (w *worker) Log() *slog.Logger                 { return slog.New(slog.DiscardHandler) }
func (w *worker) Report(string, map[string]float64) {}
func (w *worker) ReportActivity(text string)        { w.activity = text }
func (w *worker) Seek(connectapi.Offsets)           {}
func (w *worker) AwaitFailures() error              { return nil }
func (w *worker) RequestCommit()                    {}
func (w *worker) EndsAtFailure() bool               { return w.endsAtFailure }
func (w *worker) Withhold(connectapi.Origin)        {}

// start opens a task. Its configuration may differ from the lake's.
func (l *lake) start(more ...config) *sinkTask {
	l.Helper()
	values := maps.Clone(l.config)
	for _, m := range more {
		maps.Copy(values, m)
	}

	s := &sinkTask{TB: l.TB}
	var err error
	s.task, s.sink, err = openTask(shapetest.Context(l.Context(), values), decode(l, values), &s.worker)
	must(l, err)
	l.Cleanup(s.crash)
	return s
}

func (s *sinkTask) Commit(ctx context.Context, all bool) (connectapi.Offsets, error) {
	return s.sink.(connectapi.Committer).Commit(ctx, all)
}

func (s *sinkTask) Assigned(ctx context.Context, committed connectapi.Offsets) (connectapi.Offsets, error) {
	return s.sink.(connectapi.Assigner).Assigned(ctx, committed)
}

func (s *sinkTask) Revoked(ctx context.Context, partitions []connectapi.TopicPartition, areLost bool) error {
	return s.sink.(connectapi.Assigner).Revoked(ctx, partitions, areLost)
}

// resumeAt opens a task whose connector has committed an offset for the usual partition.
func (l *lake) resumeAt(offset int64, more ...config) *sinkTask {
	l.Helper()
	s := l.start(more...)
	_, err := s.Assigned(l.Context(), connectapi.Offsets{{Topic: topic}: offset})
	must(l, err)
	return s
}

// crash ends the task without a commit.
func (s *sinkTask) crash() {
	if !s.isClosed {
		s.isClosed = true
		must(s, s.sink.Close(context.Background()))
	}
}

// record is a record for a task.
type record struct {
	topic       string // empty: the usual one
	partition   int32
	offset      int64
	time        int64
	history     string
	key, value  connectapi.Value
	header      string // the name of one; empty: it has none
	unavailable string // the value of the header __penstock.unavailable
}

// numbered gives records the offsets from first on.
func numbered(first int64, records ...record) []record {
	records = slices.Clone(records)
	for i := range records {
		records[i].offset = first + int64(i)
	}
	return records
}

func (s *sinkTask) tryWrite(records ...record) error {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)
	for _, r := range records {
		route := &connectapi.Route{Topic: r.topic, Partition: r.partition, Key: r.key.Schema(), Value: r.value.Schema(), History: r.history}
		if route.Topic == "" {
			route.Topic = topic
		}
		var headers connectapi.Headers
		if r.header != "" {
			headers = headers.AppendHeader(catalog, r.header, encode(text, "u"))
		}
		if r.unavailable != "" {
			headers = headers.AppendHeader(catalog, "__penstock.unavailable", encode(text, r.unavailable))
		}
		batch.AppendConsumed(route, r.time, r.offset, r.key.Encoded(), r.value.Encoded(), headers)
	}

	schemas, routes := catalog.Announce()
	for _, schema := range schemas {
		must(s, directory.AddSchema(schema.ID, schema.Schema))
	}
	for _, route := range routes {
		must(s, directory.AddRoute(route.ID, route.Route))
	}

	defer clear(batch.Encoded()) // so that it shows if the task keeps the batch's memory
	return s.sink.Write(s.Context(), connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), directory,
		func(_ *connectapi.Record, err error) { s.failures = append(s.failures, err) }))
}

// write writes records, none of which may fail.
func (s *sinkTask) write(records ...record) {
	s.Helper()
	must(s, s.tryWrite(records...))
	if len(s.failures) > 0 {
		s.Fatal("records have failed: ", s.failures)
	}
}

// refuse writes a record that must fail with an error that has the words.
func (s *sinkTask) refuse(r record, words ...string) {
	s.Helper()
	must(s, s.tryWrite(r))
	if len(s.failures) != 1 {
		s.Fatal("want one failed record, got ", s.failures)
	}
	wantError(s, s.failures[0], words...)
	s.failures = nil
}

// commit writes records, and commits everything.
func (s *sinkTask) commit(records ...record) connectapi.Offsets {
	s.Helper()
	s.write(records...)
	offsets, err := s.Commit(s.Context(), true)
	must(s, err)
	return offsets
}

func (s *sinkTask) wantResolved(code string) {
	s.Helper()
	if !slices.Contains(s.worker.status.Resolved, connectapi.Resolution{Code: code, Subject: connectapi.Subject{Table: tableName}}) {
		s.Fatalf("the task has resolved %v, want %s", s.worker.status.Resolved, code)
	}
}

func (s *sinkTask) wantWarning(words string) {
	s.Helper()
	if len(s.worker.status.Conditions) == 0 || !strings.Contains(s.worker.activity, words) {
		s.Fatalf("the task's activity is %q, want a warning with %q", s.worker.activity, words)
	}
}

var (
	integer = connectapi.Int32Schema
	long    = connectapi.Int64Schema
	text    = connectapi.OptionalStringSchema
)

// structOf returns a struct schema. fields are pairs of a name and a schema.
func structOf(name string, fields ...any) *connectapi.Schema {
	builder := connectapi.NewStruct(name)
	for pair := range slices.Chunk(fields, 2) {
		builder.Field(pair[0].(string), pair[1].(*connectapi.Schema))
	}
	return builder.MustBuild()
}

// valueOf returns a struct with the values of its fields.
func valueOf(schema *connectapi.Schema, values ...any) connectapi.Value {
	return encode(schema, namedValues(schema, values))
}

func namedValues(schema *connectapi.Schema, values []any) map[string]any {
	named := map[string]any{}
	for i, field := range schema.Fields() {
		named[field.Name] = values[i]
	}
	return named
}

func encode(schema *connectapi.Schema, value any) connectapi.Value {
	encoded, err := connectapi.Encode(schema, value)
	if err != nil {
		panic(err)
	}
	return encoded
}

func jsonRecord(text string) record {
	return record{value: connectapi.NewValue(nil, []byte(text))}
}

// source makes the change events of a table, as Debezium does.
type source struct {
	row, key, envelope *connectapi.Schema
	table              string
}

// newSource returns a source whose key is the first keyFields of its fields.
func newSource(keyFields int, fields ...any) source {
	s := source{row: structOf("fruit.Value", fields...).AsOptional(), table: "fruit"}
	if keyFields > 0 {
		s.key = structOf("fruit.Key", fields[:2*keyFields]...)
	}
	s.envelope = structOf("fruit.Envelope", "before", s.row, "after", s.row,
		"source", structOf("source", "ts_ms", long, "db", text, "table", text, "file", text, "pos", long), "op", connectapi.StringSchema)
	return s
}

// fruit is the table of most tests.
var fruit = newSource(1, "id", integer, "name", text)

// logPosition grows with each event that is made, so events are in the log in the order in which a test makes them.
var logPosition atomic.Int64

func (s source) event(op string, before, after []any) (r record) {
	place := map[string]any{"ts_ms": 1700000000000, "file": "log.000001", "pos": logPosition.Add(1)}
	place["db"], place["table"] = "shop", s.table
	envelope := map[string]any{"op": op, "source": place}
	for name, image := range map[string][]any{"before": before, "after": after} {
		if image != nil {
			envelope[name] = namedValues(s.row, image)
		}
	}
	r.value = encode(s.envelope, envelope)

	if after == nil {
		after = before
	}
	if s.key != nil && after != nil {
		r.key = valueOf(s.key, after...)
	}
	return r
}

func (s source) insert(row ...any) record { return s.event("c", nil, row) }
func (s source) update(row ...any) record { return s.event("u", nil, row) }
func (s source) delete(row ...any) record { return s.event("d", row, nil) }

func (s source) tombstone(key ...any) record {
	return record{key: valueOf(s.key, key...)}
}

// at returns the record at another place. Its time is that many milliseconds after 1970.
func (r record) at(partition int32, offset, time int64) record {
	r.partition, r.offset, r.time = partition, offset, time
	return r
}

func (r record) in(topic string) record {
	r.topic = topic
	return r
}

func (r record) lacking(names string) record {
	r.unavailable = names
	return r
}

// Setting has the task replace the values that its target can't hold, so that tests can look at the replacements.
func (*worker) Setting(string) string { return "warn" }
