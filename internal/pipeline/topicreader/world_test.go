package topicreader

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/follow"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/pipeline/topicreader/topictables"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/pause"
)

const orders = "shop.orders"

// world is a fake cluster with the topic orders, and a task whose steps the test takes itself.
type world struct {
	*Task
	t       *testing.T
	cfg     Config
	own     topicspec.Config
	cluster *kfake.Cluster
	writer  *kgo.Client
	adm     *kadm.Client

	signalCount int64
	sent        time.Time // the timestamp of new messages; zero: now
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newWorld(t *testing.T, partitions int32, rules string) *world {
	t.Parallel()
	cluster, clients := kafkatest.NewCluster(t)
	writer, err := clients.Internal("test", kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(10*time.Millisecond))
	must(t, err)
	t.Cleanup(writer.Close)

	w := &world{t: t, cluster: cluster, writer: writer, adm: kadm.NewClient(writer)}
	w.own = topicspec.Config{
		Patterns:    []string{"*"},
		MaxColumns:  5,
		Placeholder: table.DefaultPlaceholder,
		Rules:       rules,
		Secret:      "s",
	}
	w.cfg = Config{
		Spec:            topicspec.Spec{Prefix: "p.abcdefghij"},
		Clients:         clients,
		Log:             slog.New(slog.DiscardHandler),
		IsInternal:      func(string) bool { return false },
		MayRead:         func(string) bool { return true },
		TransactionalID: "task",
		Pause:           pause.NewSwitch(),
		EnsureTopic: func(ctx context.Context, topic string, _ map[string]string) error {
			_, err := kafka.EnsureTopic(ctx, w.adm, kafka.TopicSpec{Name: topic, Partitions: 1})
			return err
		},
	}
	w.cfg.Keys, _ = convert.NewDetector(convert.Options{Kind: convert.Key}, nil)
	w.cfg.Values, _ = convert.NewDetector(convert.Options{Kind: convert.Value}, nil)

	_, err = w.adm.CreateTopic(t.Context(), partitions, 1, nil, orders)
	must(t, err)
	w.restart()
	t.Cleanup(func() { w.Close() })
	return w
}

// restart replaces the task without letting it finish.
func (w *world) restart() {
	if w.Task != nil {
		w.Close()
	}

	var err error
	w.cfg.Settings, err = topictables.NewSettings(w.own)
	must(w.t, err)
	w.Task, err = Open(w.t.Context(), w.cfg)
	must(w.t, err)
}

// put writes messages. An empty key or value is null.
func (w *world) put(partition int32, key string, values ...string) {
	w.t.Helper()
	for _, value := range values {
		r := &kgo.Record{
			Topic:     orders,
			Partition: partition,
			Timestamp: w.sent,
			Key:       append([]byte(nil), key...),
			Value:     append([]byte(nil), value...),
		}
		must(w.t, w.writer.ProduceSync(w.t.Context(), r).FirstErr())
	}
}

// expire deletes the messages of partition 0 before an offset.
func (w *world) expire(before int64) {
	_, err := w.adm.DeleteRecords(w.t.Context(), kadm.Offsets{orders: {0: {Topic: orders, At: before}}})
	must(w.t, err)
}

// catchUp sends signals and a barrier, and runs the task until each table has that barrier or is paused.
func (w *world) catchUp(signals ...streamformat.Signal) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
	defer cancel()

	queue := make(chan signal, len(signals)+1)
	for _, s := range append(signals, streamformat.Signal{Action: streamformat.ActionBarrier, Barrier: w.signalCount + 1}) {
		queue <- signal{s, w.signalCount}
		w.signalCount++
	}
	isBehind := func(s *stream) bool { return s.obstacle == nil && s.barrier < w.barrier }
	for len(queue) > 0 || slices.ContainsFunc(w.streams, isBehind) {
		must(w.t, w.step(ctx, queue))
	}
	must(w.t, w.store.flush(ctx))
	must(w.t, w.store.await(ctx))
}

func (w *world) read(topic string) (records []*kgo.Record) {
	must(w.t, w.Clients.ReadTopic(w.t.Context(), w.adm, topic, kafka.ReadOptions{}, func(r *kgo.Record) error {
		if r != nil {
			records = append(records, r)
		}
		return nil
	}))
	return records
}

// replica is the table that a target has after some records. A row has the texts of the values that are not null.
type replica struct {
	rows    []map[string]string
	changes int
}

func (w *world) replicaOf(target string) (live replica) {
	state, current := follow.State{Target: target}, &live
	for _, stored := range w.read(w.streams[0].topic) {
		r, err := streamformat.Decode(stored.Value, nil)
		must(w.t, err)

		var actions []follow.Action // the records of two tasks never overlap, so Apply means all changes
		state, actions = state.Next(stored.Offset, r)
		for _, action := range actions {
			switch action.Kind {
			case follow.BeginLoad:
				if current = new(replica); r.Partial != "" && live.changes > 0 {
					state, current = state.EndLoad(), &live
				}
			case follow.EndLoad:
				live, current = *current, &live
			case follow.Truncate:
				current.rows = nil
			case follow.Apply:
				for c, err := range r.All() {
					must(w.t, err)
					count := len(current.rows)
					if current.apply(r.Definition, c); r.HasNewRows && len(current.rows) != count+1 {
						w.t.Fatalf("the row %q is not new", c.Row)
					}
				}
			}
		}
	}
	return live
}

func (r *replica) apply(d *tablestream.Definition, c *streamformat.Change) {
	schema, row, in := d.RowSchema(), map[string]string{}, connectapi.NewReader(c.Row)
	if r.changes++; c.Op == streamformat.Delete && len(d.Key) > 0 {
		schema = d.KeySchema()
	}
	for _, f := range schema.Fields() {
		if v := in.Value(f.Schema); !v.IsNull() {
			text, _ := table.TypeOf(f.Schema).AppendText(nil, v)
			row[f.Name] = string(text)
		}
	}

	old := slices.IndexFunc(r.rows, func(other map[string]string) bool {
		if len(d.Key) == 0 {
			return c.Op == streamformat.Delete && maps.Equal(row, other)
		}
		return !slices.ContainsFunc(d.KeySchema().Fields(), func(f connectapi.Field) bool { return row[f.Name] != other[f.Name] })
	})
	if old >= 0 {
		for _, i := range c.Unavailable {
			row[d.Columns[i].Name] = r.rows[old][d.Columns[i].Name]
		}
		r.rows = slices.Delete(r.rows, old, old+1)
	}
	if c.Op != streamformat.Delete {
		r.rows = append(r.rows, row)
	}
}

// expect catches up, and compares the rows of the target "a" without the columns that begin with _.
func (w *world) expect(want ...string) {
	w.t.Helper()
	w.catchUp()

	var got []string
	for _, row := range w.replicaOf("a").rows {
		maps.DeleteFunc(row, func(name, _ string) bool { return name[0] == '_' })
		got = append(got, strings.TrimSuffix(strings.TrimPrefix(fmt.Sprint(row), "map["), "]"))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		w.t.Fatalf("got the rows %q, want %q. The status is %+v", got, want, w.Report().Status)
	}
}

func (w *world) expectStatus(text string) {
	w.t.Helper()
	if status := fmt.Sprintf("%+v", w.Report().Status); !strings.Contains(status, text) {
		w.t.Fatalf("the status lacks %q: %s", text, status)
	}
}

// event returns an envelope without a schema, as Debezium makes it for a position in the binlog.
func event(pos int, op, before, after string) string {
	return fmt.Sprintf(`{"before":%s,"after":%s,"op":%q,"source":{"connector":"mysql","db":"shop","table":"orders","ts_ms":%d,`+
		`"file":"bin.000001","pos":%d,"row":0}}`, before, after, op, 1000*(1+pos/5), pos)
}

func (w *world) expectCondition(code string, isWanted bool) {
	w.t.Helper()
	conditions := w.status.Conditions()
	if slices.ContainsFunc(conditions, func(c connectapi.Condition) bool { return c.Code == code }) != isWanted {
		w.t.Fatalf("the condition %s is wanted: %t. The conditions are %+v", code, isWanted, conditions)
	}
}
