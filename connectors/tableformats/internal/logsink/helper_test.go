package logsink_test

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/delta"
	"github.com/penstockio/penstock/connectors/tableformats/hudi"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/test/testenv"
)

//tier:slowrace Compiling this module a second time takes minutes.

func TestMain(m *testing.M) { testenv.Main(m) }

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t testing.TB, err error, words string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), words) {
		t.Fatalf("got %v, want an error with %q", err, words)
	}
}

type config = map[string]string

// variant is a connector with some settings.
type variant struct {
	name, connector string
	format          logtables.Format
	locationKey     string
	config          config
}

var (
	plainDelta   = variant{"delta", "delta", delta.Format(time.Hour, false), "delta.warehouse", nil}
	deltaVectors = variant{"vectors", "delta", delta.Format(time.Hour, true), "delta.warehouse", config{"delta.deletion.vectors": "true"}}
	plainHudi    = variant{"hudi", "hudi", hudi.Format("", time.Hour), "hoodie.base.path", nil}

	variants = []variant{plainDelta, deltaVectors, plainHudi}
)

// lake is a folder with the configuration of a connector that writes into it.
type lake struct {
	testing.TB
	variant
	folder string
	root   filestore.Store // the folder, or a bucket in its place

	tableCacheBytes, fileCacheBytes int64
}

func newLake(t testing.TB, v variant, more ...config) *lake {
	l := &lake{TB: t, variant: v, folder: t.TempDir()}
	l.root = filestore.Local(l.folder)
	l.config = config{"name": "lake", v.locationKey: l.folder, "index.dir": t.TempDir()}
	for _, settings := range append(more, v.config) {
		maps.Copy(l.config, settings)
	}
	return l
}

func forEachVariant(t *testing.T, test func(l *lake)) {
	for _, v := range variants {
		t.Run(v.name, func(t *testing.T) {
			t.Parallel()
			test(newLake(t, v))
		})
	}
}

func (l *lake) warehouse() *logtables.Warehouse {
	return logtables.Open(logtables.Options{
		Format: l.format, Root: l.root, Log: slog.Default(), IndexFolder: l.config["index.dir"],
		TableCacheBytes: l.tableCacheBytes, FileCacheBytes: l.fileCacheBytes,
	})
}

// read returns the rows of a table as a new process finds them.
func (l *lake) read(folder string) (all []map[string]string) {
	l.Helper()
	stored := l.warehouse().Table(folder)
	v, err := stored.Load(l.Context())
	must(l, err)

	must(l, stored.Scan(l.Context(), v.Files, v.Columns, func(_ *logtables.File, _ uint32, fields rows.Row) error {
		row := map[string]string{}
		for i, c := range v.Columns {
			decimal, isDecimal := c.Type.(iceberg.DecimalType)
			switch value := fields.Field(i); {
			case value == nil:
			case isDecimal:
				row[c.Name] = string(table.AppendDecimal(nil, value, decimal.Scale()))
			case c.Type == iceberg.PrimitiveTypes.String:
				row[c.Name] = string(value)
			case c.Type == iceberg.PrimitiveTypes.Bool:
				row[c.Name] = fmt.Sprint(value[0])
			case c.Type == iceberg.PrimitiveTypes.Int32, c.Type == iceberg.PrimitiveTypes.Int64, c.Type == iceberg.PrimitiveTypes.TimestampTz:
				row[c.Name] = strconv.FormatInt(rows.Int(value), 10)
			default:
				l.Fatalf("column %s has the type %s", c.Name, c.Type)
			}
		}
		all = append(all, row)
		return nil
	}))
	return all
}

// readWithPython returns the rows of a table as the format's own package finds them.
func (l *lake) readWithPython(folder string) (all []map[string]string) {
	l.Helper()
	result, err := testenv.ReadLakeTable(l.connector, filepath.Join(l.folder, folder), nil)
	must(l, err)
	for _, values := range result.Rows {
		row := map[string]string{}
		for i, value := range values {
			if value != "NULL" {
				row[result.Columns[i]] = value
			}
		}
		all = append(all, row)
	}
	return all
}

// wantRows checks rows, each of which is given as its members, such as "id:1 name:a".
func (l *lake) wantRows(all []map[string]string, want ...string) {
	l.Helper()
	var got []string
	for _, row := range all {
		got = append(got, strings.TrimSuffix(strings.TrimPrefix(fmt.Sprint(row), "map["), "]"))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		l.Fatalf("the rows are %q, want %q", got, want)
	}
}

func decode[C any](l *lake) C {
	definition, err := connectapi.ConfigOf[C]()
	must(l, err)
	cfg, err := connectapi.DecodeConfig[C](definition, l.config)
	must(l, err)
	return cfg
}

func (l *lake) validate() error {
	if l.connector == "hudi" {
		return hudi.Sink.Validate(l.Context(), decode[hudi.Config](l))
	}
	return delta.Sink.Validate(l.Context(), decode[delta.Config](l))
}

// task is a task in this process, and its worker.
type task struct {
	*lake
	sink       connectapi.SinkTask
	close      func()
	offset     int64
	failures   []error
	conditions []connectapi.Condition
}

func (s *task) ReportStatus(r connectapi.StatusReport) { s.conditions = r.Conditions }
func (s *task) Report(string, map[string]float64)      {}
func (s *task) ReportActivity(string)                  {}
func (s *task) Seek(connectapi.Offsets)                {}
func (s *task) AwaitFailures() error                   { return nil }
func (s *task) RequestCommit()                         {}
func (s *task) EndsAtFailure() bool                    { return false }
func (s *task) Withhold(connectapi.Origin)             {}

// worker wraps a task to replace the Log method of testing.TB by the one that a sink expects.
type worker struct{ *task }

func (worker) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }

func (l *lake) start() *task {
	s := &task{lake: l}
	var err error
	if l.connector == "hudi" {
		s.sink, err = hudi.Sink.Open(l.Context(), decode[hudi.Config](l), worker{s})
	} else {
		s.sink, err = delta.Sink.Open(l.Context(), decode[delta.Config](l), worker{s})
	}
	must(l, err)
	s.close = sync.OnceFunc(func() { must(l, s.sink.Close(context.Background())) })
	l.Cleanup(s.close)
	return s
}

const topic = "fruit"

type record struct{ key, value connectapi.Value }

// valueOf returns a struct. Each of its fields is given as a name, a schema and a value.
func valueOf(fields ...any) connectapi.Value {
	builder, values := connectapi.NewStruct("row"), map[string]any{}
	for field := range slices.Chunk(fields, 3) {
		builder.Field(field[0].(string), field[1].(*connectapi.Schema))
		values[field[0].(string)] = field[2]
	}
	value, err := connectapi.Encode(builder.MustBuild(), values)
	if err != nil {
		panic(err)
	}
	return value
}

var text, integer, long = connectapi.OptionalStringSchema, connectapi.OptionalInt32Schema, connectapi.OptionalInt64Schema

func tombstone(id int) record { return record{key: valueOf("id", integer, id)} }

func upsert(id int, fields ...any) record {
	return record{tombstone(id).key, valueOf(append([]any{"id", integer, id}, fields...)...)}
}

func named(id int, name string) record { return upsert(id, "name", text, name) }

// batchOf returns records as the worker passes them.
func (s *task) batchOf(records []record) func() *connectapi.Records {
	return s.batchIn(records, slices.Clone)
}

// batchIn is like batchOf, with the encoded records where keep puts them.
func (s *task) batchIn(records []record, keep func([]byte) []byte) func() *connectapi.Records {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch, route := connectapi.NewBatch(catalog), &connectapi.Route{}
	for _, r := range records {
		if route.Topic == "" || route.Key != r.key.Schema() || route.Value != r.value.Schema() {
			route = &connectapi.Route{Topic: topic, Key: r.key.Schema(), Value: r.value.Schema()}
		}
		batch.AppendConsumed(route, 0, s.offset, r.key.Encoded(), r.value.Encoded(), connectapi.Headers{})
		s.offset++
	}

	schemas, routes := catalog.Announce()
	for _, schema := range schemas {
		must(s, directory.AddSchema(schema.ID, schema.Schema))
	}
	for _, route := range routes {
		must(s, directory.AddRoute(route.ID, route.Route))
	}

	encoded, count, base := keep(batch.Encoded()), batch.Len(), batch.Base()
	return func() *connectapi.Records {
		fail := func(_ *connectapi.Record, err error) { s.failures = append(s.failures, err) }
		return connectapi.NewRecords(encoded, count, base, directory, fail)
	}
}

func (s *task) tryCommit(records ...record) error {
	if len(records) > 0 {
		if err := s.sink.Write(s.Context(), s.batchOf(records)()); err != nil {
			return err
		}
	}
	_, err := s.sink.(connectapi.Committer).Commit(s.Context(), true)
	return err
}

// commit writes and commits records, of which none may fail or cause a condition.
func (s *task) commit(records ...record) {
	s.Helper()
	must(s, s.tryCommit(records...))
	if len(s.failures) > 0 || len(s.conditions) > 0 {
		s.Fatalf("the failures are %v, and the conditions %v", s.failures, s.conditions)
	}
}

func (s *task) wantCondition(words string) {
	s.Helper()
	if !slices.ContainsFunc(s.conditions, func(c connectapi.Condition) bool { return strings.Contains(c.Message, words) }) {
		s.Fatalf("the conditions are %v, want one with %q", s.conditions, words)
	}
}

// Setting has the task replace the values that its target can't hold, so that tests can look at the replacements.
func (*task) Setting(string) string { return "warn" }
