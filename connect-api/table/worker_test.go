package table_test

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
)

// worker plays the worker for one task, whose topics have one partition each.
type worker struct {
	t             *testing.T
	task          connectapi.SinkTask
	endsAtFailure bool
	unfitValues   string // the value of table.UnfitValuesKey

	log       map[string][]record // by topic
	next      connectapi.Offsets
	committed connectapi.Offsets
	failed    map[connectapi.Origin]error

	mu      sync.Mutex
	status  connectapi.StatusReport
	metrics map[string]float64
	seeks   connectapi.Offsets
}

type record struct {
	key, value  connectapi.Value
	unavailable string // as the header has it
}

func newWorker(t *testing.T) *worker {
	return &worker{
		t:         t,
		log:       map[string][]record{},
		committed: connectapi.Offsets{},
		failed:    map[connectapi.Origin]error{},
		metrics:   map[string]float64{},
	}
}

func (*worker) Log() *slog.Logger     { return slog.New(slog.DiscardHandler) }
func (*worker) ReportActivity(string) {}
func (*worker) RequestCommit()        {}
func (*worker) AwaitFailures() error  { return nil }
func (w *worker) EndsAtFailure() bool { return w.endsAtFailure }

func (w *worker) Report(_ string, metrics map[string]float64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.Copy(w.metrics, metrics)
}

func (w *worker) ReportStatus(r connectapi.StatusReport) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.status = r
}

func (w *worker) Seek(to connectapi.Offsets) { maps.Copy(w.seeks, to) }

// start opens a new task at the committed offsets, as after a crash.
func (w *worker) start(target table.Target, options table.TargetOptions) {
	w.t.Helper()
	if w.task != nil { // its flush must not overtake those of the next
		must(w.t, w.task.Close(w.t.Context()))
	}
	task, err := table.OpenTarget(w.t.Context(), w, target, options)
	must(w.t, err)
	w.t.Cleanup(func() { task.Close(context.Background()) })
	w.task, w.next, w.seeks = task, maps.Clone(w.committed), connectapi.Offsets{}
}

func (w *worker) produce(topic string, records ...record) {
	w.log[topic] = append(w.log[topic], records...)
}

// deliver sends up to so many records of each topic in one batch, and repeats that after transient errors.
func (w *worker) deliver(limit int) error {
	catalog, directory := connectapi.NewCatalog(), connectapi.NewDirectory()
	batch := connectapi.NewBatch(catalog)
	for _, topic := range slices.Sorted(maps.Keys(w.log)) {
		tp := connectapi.TopicPartition{Topic: topic}
		for end := min(w.next[tp]+int64(limit), int64(len(w.log[topic]))); w.next[tp] < end; w.next[tp]++ {
			r := w.log[topic][w.next[tp]]
			var headers connectapi.Headers
			if r.unavailable != "" {
				names := connectapi.NewValue(connectapi.StringSchema, []byte(r.unavailable))
				headers = headers.AppendHeader(catalog, "__penstock.unavailable", names)
			}
			route := &connectapi.Route{Topic: topic, Key: r.key.Schema(), Value: r.value.Schema()}
			batch.AppendConsumed(route, 1, w.next[tp], r.key.Encoded(), r.value.Encoded(), headers)
		}
	}

	schemas, routes := catalog.Announce()
	for _, s := range schemas {
		must(w.t, directory.AddSchema(s.ID, s.Schema))
	}
	for _, route := range routes {
		must(w.t, directory.AddRoute(route.ID, route.Route))
	}

	onFail := func(r *connectapi.Record, err error) { w.failed[r.Original] = err }
	records := connectapi.NewRecords(batch.Encoded(), batch.Len(), batch.Base(), directory, onFail)
	return retry(func() error { return w.task.Write(w.t.Context(), records) })
}

func retry(call func() error) (err error) {
	for err = call(); err != nil && connectapi.KindOf(err) == connectapi.Transient; {
		err = call()
	}
	return err
}

// commit commits what is durable, and carries out the task's seeks.
func (w *worker) commit(all bool) error {
	err := retry(func() error {
		durable, err := w.task.(connectapi.Committer).Commit(w.t.Context(), all)
		maps.Copy(w.committed, durable)
		return err
	})
	if err == nil && len(w.seeks) > 0 {
		maps.Copy(w.next, w.seeks)
		_, err = w.task.(connectapi.Assigner).Assigned(w.t.Context(), w.seeks)
		w.seeks = connectapi.Offsets{}
	}
	return err
}

// drain delivers and commits all records.
func (w *worker) drain() {
	w.t.Helper()
	must(w.t, w.deliver(1<<30))
	must(w.t, w.commit(true))
}

// condition returns the condition with a code, or the zero value.
func (w *worker) condition(code string) connectapi.Condition {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, c := range w.status.Conditions {
		if c.Code == code {
			return c
		}
	}
	return connectapi.Condition{}
}

// memory is a target that keeps the texts of values. It rejects the text "bad".
type memory struct {
	tables  map[string]*memoryTable
	applied int                      // rows
	fault   func(table string) error // is asked before each Apply; may be nil
}

type memoryTable struct {
	table.Definition
	rows     map[string]map[string]string // by key
	appended []map[string]string
}

func newMemory() *memory { return &memory{tables: map[string]*memoryTable{}} }

func (m *memory) Describe(_ context.Context, name string) (*table.Definition, error) {
	t := m.tables[name]
	if t == nil {
		return nil, nil
	}
	return &table.Definition{Name: name, Columns: slices.Clone(t.Columns), Key: t.Key}, nil
}

func (*memory) NativeType(t *table.Type, existing string) (string, error) {
	switch {
	case existing == "" || existing == t.Kind.String():
		return t.Kind.String(), nil
	case t.Kind.IsInteger() && strings.HasPrefix(existing, "int"):
		return max(existing, t.Kind.String()), nil
	}
	return "", errors.New("no type holds both")
}

func (m *memory) Create(_ context.Context, d *table.Definition) error {
	m.tables[d.Name] = &memoryTable{Definition: *d, rows: map[string]map[string]string{}}
	return nil
}

func (m *memory) Alter(_ context.Context, name string, a table.Alteration) error {
	t := m.tables[name]
	t.Columns = append(slices.DeleteFunc(t.Columns, func(c table.Column) bool { return c.Name == a.Name }), a.Column)
	return nil
}

func (m *memory) Apply(_ context.Context, b *table.Batch) error {
	if m.fault != nil {
		if err := m.fault(b.Table); err != nil {
			return err
		}
	}

	keys, rows := []string{}, []map[string]string{}
	for _, values := range b.Rows {
		key, row := "", map[string]string{}
		for i, column := range b.Columns {
			text := []byte("null")
			if !values[i].IsNull() {
				var err error
				if text, err = column.Type.AppendText(nil, values[i]); err != nil || string(text) == "bad" {
					return table.Reject(errors.New("a bad value"))
				}
			}
			if row[column.Name] = string(text); i < b.KeyColumns {
				key += string(text)
			}
		}
		if b.Op != table.Append && slices.Contains(keys, key) {
			return errors.New("a batch has a key twice")
		}
		keys, rows = append(keys, key), append(rows, row)
	}

	t := m.tables[b.Table]
	m.applied += len(rows)
	for i, row := range rows {
		switch {
		case b.Op == table.Append:
			t.appended = append(t.appended, row)
		case b.Op == table.Delete:
			delete(t.rows, keys[i])
		case t.rows[keys[i]] == nil:
			t.rows[keys[i]] = row
		default:
			maps.Copy(t.rows[keys[i]], row)
		}
	}
	return nil
}

func (m *memory) Truncate(_ context.Context, name string) error {
	clear(m.tables[name].rows)
	return nil
}

func (*memory) Close(context.Context) error { return nil }

// encodingMemory is a memory that is a table.Encoder. Its transactions are atomic, and take no partial rows.
type encodingMemory struct {
	*memory
	commits int
}

func (m *encodingMemory) Begin(string) table.Transaction { return &memoryTransaction{target: m} }

type memoryTransaction struct {
	target  *encodingMemory
	batches []*table.Batch // of one row each
	hasBad  bool
}

func (t *memoryTransaction) Prepare(b *table.Batch) func([]connectapi.Value) error {
	if b.Unavailable != nil {
		return nil
	}

	return func(row []connectapi.Value) error {
		one := *b
		one.Rows = [][]connectapi.Value{nil}
		for _, v := range row {
			one.Rows[0] = append(one.Rows[0], connectapi.NewValue(v.Schema(), slices.Clone(v.Encoded())))
			t.hasBad = t.hasBad || string(v.Encoded()) == "bad"
		}
		t.batches = append(t.batches, &one)
		return nil
	}
}

func (t *memoryTransaction) Commit(ctx context.Context) error {
	if t.hasBad {
		return table.Reject(errors.New("a bad value"))
	}
	if fault := t.target.fault; fault != nil && len(t.batches) > 0 {
		if err := fault(t.batches[0].Table); err != nil {
			return err
		}
	}

	t.target.commits++
	withoutFaults := &memory{tables: t.target.tables}
	for _, b := range t.batches {
		if err := withoutFaults.Apply(ctx, b); err != nil {
			return err
		}
	}
	return nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func encode(t testing.TB, s *connectapi.Schema, value any) connectapi.Value {
	t.Helper()
	v, err := connectapi.Encode(s, value)
	must(t, err)
	return v
}

func jsonOf(text string) connectapi.Value { return connectapi.NewValue(nil, []byte(text)) }

func named(physical connectapi.Type, name string) *connectapi.Schema {
	return connectapi.NewSchema(physical).Name("io.debezium." + name).MustBuild()
}

var keySchema = connectapi.NewStruct("db.t.Key").Field("id", connectapi.Int32Schema).MustBuild()

// envelopeOf returns the schema of the change events of a table with the columns id and v, and any others.
func envelopeOf(v *connectapi.Schema, others ...string) *connectapi.Schema {
	row := connectapi.NewStruct("db.t.Value").Optional().Field("id", connectapi.Int32Schema).Field("v", v)
	for _, name := range others {
		row.Field(name, connectapi.OptionalStringSchema)
	}
	source := connectapi.NewStruct("source").Field("db", connectapi.OptionalStringSchema).MustBuild()
	return connectapi.NewStruct("db.t.Envelope").Field("before", row.MustBuild()).Field("after", row.MustBuild()).
		Field("source", source).Field("op", connectapi.StringSchema).MustBuild()
}

// event returns a change event. The row is nil for a delete or a truncation.
func event(t testing.TB, envelope *connectapi.Schema, op string, id int32, row map[string]any) record {
	t.Helper()
	value := map[string]any{"op": op, "source": map[string]any{}}
	if row != nil {
		row["id"], value["after"] = id, row
	}
	return record{key: encode(t, keySchema, map[string]any{"id": id}), value: encode(t, envelope, value)}
}

func (w *worker) Setting(string) string { return w.unfitValues }
