package eventwriter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/spec/eventspec"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/convert"
	"github.com/penstockio/penstock/runtime/kafka"
	"github.com/penstockio/penstock/runtime/pause"
)

const stream = "p.id.table.shop.t"

// fixture plays the source and the copiers of the table t, with the columns id and note.
type fixture struct {
	*testing.T
	cfg        Config
	client     *kgo.Client
	definition *tablestream.Definition
	position   uint64
	hidingID   string // of the source's rules
	hasSchemas bool

	task *Task
	stop func()
}

func (f *fixture) must(err error) {
	if f.Helper(); err != nil {
		f.Fatal(err)
	}
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	_, clients := kafkatest.NewCluster(t)
	f := &fixture{T: t, cfg: Config{
		Spec:            eventspec.Spec{Pipeline: "p", Prefix: "p.id", Target: "bus", Topic: "{table}"},
		Clients:         clients,
		TransactionalID: "id",
		Group:           "writer",
		FollowerGroup:   "follower",
		NewTopic:        kafka.TopicSpec{Partitions: 1},
		MayRead:         func(string) bool { return true },
		CheckWrite:      func(string) error { return nil },
		Folder:          t.TempDir(),
		Pause:           pause.NewSwitch(),
		HideSecrets:     func(text string) string { return text },
		Log:             slog.New(slog.DiscardHandler),
	}}
	f.definition = &tablestream.Definition{Name: tablestream.Name{Namespace: "shop", Table: "t"}, Key: []int{0}, Columns: []tablestream.Column{
		{ID: "1", Name: "id", Schema: tablestream.Schema{Schema: connectapi.Int32Schema}},
		{ID: "2", Name: "note", Schema: tablestream.Schema{Schema: connectapi.StringSchema}},
	}}
	f.must(f.definition.Seal())

	var err error
	f.client, err = clients.Internal("test")
	f.must(err)
	t.Cleanup(f.client.Close)
	_, err = kafka.EnsureTopic(t.Context(), kadm.NewClient(f.client), kafka.TopicSpec{Name: stream, Partitions: 1})
	f.must(err)
	return f
}

func (f *fixture) start() {
	converter, err := convert.New("Json", convert.Options{}, map[string]string{"schemas.enable": fmt.Sprint(f.hasSchemas)})
	f.must(err)
	f.cfg.KeyConverter, f.cfg.ValueConverter = converter, converter
	task, err := Open(f.Context(), f.cfg)
	f.must(err)

	ctx, cancel := context.WithCancel(f.Context())
	var running sync.WaitGroup
	running.Go(func() { f.Log("the task has ended:", task.Run(ctx)) })
	f.task, f.stop = task, sync.OnceFunc(func() { cancel(); running.Wait(); task.Close() })
	f.Cleanup(f.stop)
}

func (f *fixture) send(h streamformat.Header, data []byte) {
	f.position++
	h.Position, h.HidingID = streamformat.Position{f.position}, f.hidingID
	r := streamformat.Record{Header: h, Definition: f.definition, Data: data}
	f.must(f.client.ProduceSync(f.Context(), &kgo.Record{Topic: stream, Value: r.Append(nil)}).FirstErr())
}

func rowOf(id int64, note string) []byte {
	return connectapi.AppendString(connectapi.AppendInt(nil, id), note)
}

func (f *fixture) update(id int64, note string) {
	c := &streamformat.Change{Op: streamformat.Update, Position: streamformat.Position{f.position + 1}, Row: rowOf(id, note)}
	f.send(streamformat.Header{Kind: streamformat.Changes}, streamformat.AppendChange(nil, c))
}

func (f *fixture) mark(step streamformat.Step, generation int64) {
	mark := &streamformat.RangeMark{Step: step}
	f.send(streamformat.Header{Kind: streamformat.Describe, Generation: generation, Targets: []string{"bus"}, Ranges: mark}, nil)
}

func (f *fixture) await(what string, isMet func() bool) {
	f.Helper()
	for deadline := time.Now().Add(30 * time.Second); !isMet(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.Fatalf("timed out until %s: %+v", what, f.task.Report())
		}
	}
}

func (f *fixture) openRange(generation int64, round int) *rangeWriter {
	w := &rangeWriter{call: func(_ context.Context, message []byte) ([]byte, error) { return f.task.Serve(message) }}
	f.await("the task takes rows", func() bool {
		return w.Open(f.Context(), load.Destination{Topic: stream, Generation: generation, Round: round}) == nil
	})
	return w
}

func (f *fixture) write(w *rangeWriter, id int64, note string) error {
	err := w.Add(f.Context(), 0, load.Rows{Data: rowOf(id, note)})
	_, commitErr := w.Commit(f.Context())
	return errors.Join(err, commitErr)
}

func (f *fixture) status() connectapi.TableStatus {
	if tables := f.task.Report().Status.Tables; len(tables) > 0 {
		return tables[0]
	}
	return connectapi.TableStatus{}
}

// expect waits for a barrier, and then compares all events. The sequence of each key must grow.
func (f *fixture) expect(want string) {
	f.Helper()
	barrier := int64(f.position)
	f.send(streamformat.Header{Kind: streamformat.Describe, Barrier: barrier}, nil)
	f.await("the barrier is reported", func() bool { return f.status().Barrier == barrier })

	var got []string
	sequences := map[string]float64{}
	f.must(f.task.readTopic(f.Context(), "t", func(r *kgo.Record) error {
		_, key, _ := strings.Cut(string(r.Key), ":")
		key = strings.Trim(key, `"}`)
		if r.Value == nil {
			got = append(got, "-"+key)
			return nil
		}

		var e struct {
			Op     string
			After  struct{ Note string }
			Source map[string]any
		}
		f.must(json.Unmarshal(r.Value, &e))
		sequence, _ := e.Source["event_sequence"].(float64)
		if sequence <= sequences[key] {
			return fmt.Errorf("the sequence does not grow in %s", r.Value)
		}
		got, sequences[key] = append(got, e.Op+key+e.After.Note), sequence
		return nil
	}))
	if text := strings.Join(got, " "); text != want {
		f.Errorf("the events are %s, want %s", text, want)
	}
}

func TestNoLoadedRowFollowsANewerChange(t *testing.T) {
	f := newFixture(t)
	f.mark(streamformat.StepBegin, 1)
	f.update(1, "new")
	f.start()

	frozen := f.openRange(1, 0)
	f.must(f.write(f.openRange(1, 0), 1, "old"))
	f.mark(streamformat.StepReplay, 1)
	f.must(f.write(f.openRange(1, 1), 2, "old"))
	if f.write(frozen, 1, "stale") == nil {
		t.Error("a copier of the first round has written in the second")
	}
	f.mark(streamformat.StepEnd, 1)

	f.expect("r1old u1new r2old")
}

func TestTheSkippedLoadOfAPolledTableRunsWithoutEvents(t *testing.T) {
	f := newFixture(t)
	f.cfg.Spec.SkipsInitialLoad, f.cfg.Spec.DiscardsInitialLoad = true, true
	f.start()

	begin := streamformat.Header{Kind: streamformat.Describe, Targets: []string{"bus"}, Reason: streamformat.FirstLoadReason}
	begin.Ranges = &streamformat.RangeMark{Step: streamformat.StepBegin}
	for begin.Generation = 1; begin.Generation <= 2; begin.Generation++ { // the first load is interrupted
		f.send(begin, nil)
		f.must(f.write(f.openRange(begin.Generation, 0), 1, "old"))
		f.stop()
		f.start()
		f.must(f.write(f.openRange(begin.Generation, 0), 2, "old"))
	}
	f.mark(streamformat.StepEnd, 2)
	f.update(1, "new")

	f.expect("u1new")
}

func TestVanishedKeysAreDeletedByATaskOnAnotherWorker(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.update(1, "a")
	f.update(2, "a")
	f.expect("u1a u2a")
	f.stop()

	f.cfg.Folder = t.TempDir()
	f.start()
	f.mark(streamformat.StepBegin, 1)
	f.must(f.write(f.openRange(1, 0), 2, "b"))
	f.update(3, "b")
	f.mark(streamformat.StepEnd, 1)
	f.send(streamformat.Header{Kind: streamformat.Truncate}, nil)
	f.update(2, "c")

	f.expect("u1a u2a r2b u3b d1 -1 d2 -2 d3 -3 u2c")
}

func TestAReplacedTaskWritesNothing(t *testing.T) {
	f := newFixture(t)
	f.mark(streamformat.StepBegin, 1)
	f.start()
	w, replaced := f.openRange(1, 0), f.task
	f.start()

	if f.write(w, 1, "lost") == nil {
		t.Error("the new task has continued a range of the old one")
	}
	w.call = func(_ context.Context, message []byte) ([]byte, error) { return replaced.Serve(message) }
	if f.write(w, 1, "stale") == nil {
		t.Error("the old task has written a row")
	}
	f.update(1, "new")
	f.mark(streamformat.StepEnd, 1)

	f.expect("u1new")
}

func TestWaitingChangesLoseNewlyHiddenValues(t *testing.T) {
	f := newFixture(t)
	f.update(1, "secret")
	f.cfg.Hiding = &streamspec.Hiding{ID: "new", Rules: []streamspec.Rule{{Match: "t", Exclude: []string{"note"}}}}

	f.start()

	f.expect("u1")
}

func TestWaitingChangesLoseTheOldValuesOfUnlistedColumns(t *testing.T) {
	f := newFixture(t)
	c := &streamformat.Change{Op: streamformat.Update, Position: streamformat.Position{1}, Row: rowOf(1, "secret")}
	details := streamformat.Details{}.Append(&streamformat.Detail{Position: c.Position, Op: c.Op, Before: rowOf(1, "old secret")})
	f.send(streamformat.Header{Kind: streamformat.Changes, Details: details}, streamformat.AppendChange(nil, c))
	f.cfg.Hiding = &streamspec.Hiding{ID: "new", Rules: []streamspec.Rule{{Match: "t", Columns: []string{"id"}}}}
	f.cfg.Spec.HasOldValues = true

	f.start()

	f.expect("u1")
	f.must(f.task.readTopic(f.Context(), "t", func(r *kgo.Record) error {
		if text := string(r.Value); strings.Contains(text, "secret") || !strings.Contains(text, `"before":{"id":1`) {
			return fmt.Errorf("the event is %s", text)
		}
		return nil
	}))
}

func TestAPausedTableKeepsItsRowsThoughItLacksItsKey(t *testing.T) {
	f := newFixture(t)
	f.update(1, "a")
	f.definition.Key, f.definition.IsProvisional = nil, true
	f.must(f.definition.Seal())
	f.send(streamformat.Header{Kind: streamformat.Invalid, IsRewrite: true}, nil)

	f.start()

	f.expect("u1a")
}

func TestALoadWaitsForTheFollower(t *testing.T) {
	f := newFixture(t)
	f.cfg.Spec.Follower, f.cfg.QueueBytes = "follower", 1
	f.mark(streamformat.StepBegin, 1)
	f.start()
	w := f.openRange(1, 0)
	f.must(f.write(w, 1, "a"))

	if w.Open(t.Context(), w.request.Table) == nil {
		t.Error("a full queue takes another range")
	}

	var offsets kadm.Offsets
	offsets.AddOffset(f.cfg.Spec.TopicOf(f.definition.Name), 0, 1, -1)
	f.must(kadm.NewClient(f.client).CommitAllOffsets(t.Context(), "follower", offsets))
	f.openRange(1, 0)
}

func TestAnEmptyQueueHasRoomAfterTheOffsetsOfItsFollowerHaveExpired(t *testing.T) {
	f := newFixture(t)
	f.cfg.Spec.Follower, f.cfg.QueueBytes = "follower", 1
	f.mark(streamformat.StepBegin, 1)
	f.start()
	f.must(f.write(f.openRange(1, 0), 1, "a"))
	var delivered kadm.Offsets
	delivered.AddOffset(f.cfg.Spec.TopicOf(f.definition.Name), 0, 1, -1)
	f.await("the queue is empty", func() bool { return f.task.deleteRecords(t.Context(), delivered) == nil })
	f.stop()

	f.start()

	f.must(f.write(f.openRange(1, 0), 2, "a"))
}

func TestNamesOutsideASCIIStayDistinct(t *testing.T) {
	text := tablestream.Schema{Schema: connectapi.StringSchema}
	d := &tablestream.Definition{
		Name:    tablestream.Name{Table: "用户$"},
		Columns: []tablestream.Column{{Name: "姓名", Schema: text}, {Name: "地址", Schema: text}},
	}

	e, err := newEnvelope(&eventspec.Spec{Topic: "my_shop.{table}", NeedsAvroNames: true}, d, nil)
	if err != nil {
		t.Fatal(err)
	}

	if field := e.row.Fields()[0].Name; e.topic != "my_shop._u7528_u6237_" || field != "_u59d3_u540d" {
		t.Errorf("the topic is %s, and the first field is %s", e.topic, field)
	}
}

// sources returns the source blocks of all events.
func (f *fixture) sources() (sources []map[string]any) {
	f.must(f.task.readTopic(f.Context(), "t", func(r *kgo.Record) error {
		var e struct{ Source map[string]any }
		err := json.Unmarshal(r.Value, &e)
		sources = append(sources, e.Source)
		return err
	}))
	return sources
}

func TestARowThatIsLoadedAgainKeepsItsIDOnlyIfItIsUnchanged(t *testing.T) {
	f := newFixture(t)
	f.mark(streamformat.StepBegin, 1)
	f.start()
	f.must(f.write(f.openRange(1, 0), 1, "a"))
	f.stop()

	f.start()
	f.must(f.write(f.openRange(1, 0), 1, "a"))
	f.must(f.write(f.openRange(1, 0), 1, "b"))

	if s := f.sources(); fmt.Sprint(s[0]) != fmt.Sprint(s[1]) || s[1]["event_id"] == s[2]["event_id"] {
		t.Errorf("the rows a, a and b have the sources %v", s)
	}
}

func TestARepeatedRangeWithoutAKeyMakesItsLoadBeginAgain(t *testing.T) {
	f := newFixture(t)
	f.definition = &tablestream.Definition{Name: f.definition.Name, Columns: f.definition.Columns}
	f.must(f.definition.Seal())
	f.mark(streamformat.StepBegin, 1)
	f.start()

	_, err := f.openRange(1, 0).EndRange(t.Context(), load.RangeEnd{IsRepeated: true})

	if failure, isFailure := errors.AsType[*load.Failure](err); !isFailure || failure.Kind != load.SnapshotLost {
		t.Errorf("the end of the range gives %v", err)
	}
}

func TestALargerRequestSizeKeepsTheLimitsOfTopics(t *testing.T) {
	f := newFixture(t)
	f.cfg.Overrides = map[string]string{"max.request.size": "8000000"}
	f.cfg.NewTopic.Settings = map[string]string{"max.message.bytes": "2000"}
	f.update(1, strings.Repeat("a", 3000))

	f.start()

	f.await("only the table fails", func() bool { return strings.Contains(f.status().Cause, "the limit is 2000") })
}

func TestAWarningNamesTheTableThatLeavesAMergedTable(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.update(1, "a")
	f.expect("u1a")

	old := f.definition
	f.definition = &tablestream.Definition{Name: old.Name, Key: old.Key, Columns: old.Columns}
	f.definition.Epoch, f.definition.Departures = "next", old.Departures.With(tablestream.Name{Table: "t_2022"})
	f.must(f.definition.Seal())
	f.update(2, "a")

	f.await("a warning names the table", func() bool {
		return strings.Contains(fmt.Sprint(f.task.Report().Status.Conditions), "has had the rows of t_2022,")
	})
}

// newFixtureWithAWiderKey sends a row, and then makes its key a bigint.
func newFixtureWithAWiderKey(t *testing.T) *fixture {
	f := newFixture(t)
	f.update(1, "a")
	f.definition.Columns[0].Schema.Schema = connectapi.Int64Schema
	f.must(f.definition.Seal())
	f.send(streamformat.Header{Kind: streamformat.Describe}, nil)
	return f
}

func TestAWiderKeyWithASchemaGetsTombstonesForItsOldBytes(t *testing.T) {
	f := newFixtureWithAWiderKey(t)
	f.hasSchemas = true

	f.start()

	f.await("the old key has a tombstone", func() (isRemoved bool) {
		_ = f.task.readTopic(f.Context(), "t", func(r *kgo.Record) error { // the topic may not exist yet
			isRemoved = r.Value == nil && strings.Contains(string(r.Key), `"int32"`)
			return nil
		})
		return isRemoved
	})
}

func TestAWiderKeyWithoutASchemaKeepsItsRows(t *testing.T) {
	f := newFixtureWithAWiderKey(t)
	f.update(2, "b")

	f.start()

	f.expect("u1a u2b")
}

func TestAnEventSaysThatItLacksTheOldRowThatWasAskedFor(t *testing.T) {
	f := newFixture(t)
	f.cfg.Spec.HasOldValues = true
	f.update(1, "a")
	c := &streamformat.Change{Op: streamformat.Update, Position: streamformat.Position{f.position + 1}, Row: rowOf(1, "b")}
	detail := &streamformat.Detail{Position: c.Position, Op: c.Op, Before: rowOf(1, "a")}
	f.send(streamformat.Header{Kind: streamformat.Changes, Details: streamformat.Details{}.Append(detail)}, streamformat.AppendChange(nil, c))

	f.start()

	f.expect("u1a u1b")
	if sources := f.sources(); fmt.Sprint(sources[0]["unavailable"]) != "[before.*]" || sources[1]["unavailable"] != nil {
		t.Errorf("the source blocks are %v", sources)
	}
}

func TestATargetThatFindsEarlierEventsReportsAGap(t *testing.T) {
	for name, hasEvents := range map[string]bool{"empty topic": false, "used topic": true} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			_, err := kafka.EnsureTopic(t.Context(), kadm.NewClient(f.client), kafka.TopicSpec{Name: "t", Partitions: 1})
			f.must(err)
			if hasEvents {
				f.must(f.client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Timestamp: time.Now().Add(-time.Minute)}).FirstErr())
			}

			mark := &streamformat.RangeMark{Step: streamformat.StepBegin}
			f.send(streamformat.Header{
				Kind: streamformat.Describe, Generation: 1, Targets: []string{"bus"}, Ranges: mark, Millis: time.Now().UnixMilli(),
			}, nil)
			f.start()
			f.must(f.write(f.openRange(1, 0), 1, "row"))

			report := fmt.Sprintf("%+v", f.task.Report().Status.Conditions)
			if strings.Contains(report, "may lack deletes") != hasEvents {
				t.Errorf("the conditions are %s", report)
			}
		})
	}
}
