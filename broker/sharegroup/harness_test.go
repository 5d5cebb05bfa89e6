package sharegroup

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// machine runs a coordinator on a disk in memory. It has the topic jobs with one partition.
type machine struct {
	*Coordinator
	t     *testing.T
	cfg   Config
	disk  *disk.Mem
	store *store.Store
	jobs  *topic.Topic
	stop  func()

	partition   int32        // that produce and call use
	clockOffset atomic.Int64 // by which the wall clock was set, as a duration
}

func newMachine(t *testing.T, change func(*Config)) *machine {
	m := &machine{t: t, disk: disk.NewMem()}
	m.cfg = Config{MaxSize: 100, MaxMemory: 64 << 20, MaxDelayed: 1 << 20, MaxDeadLetters: 1 << 20, Now: m.wallClock}
	if change != nil {
		change(&m.cfg)
	}
	m.start()
	t.Cleanup(func() { m.stop() })
	return m
}

func (m *machine) wallClock() time.Time {
	return time.Now().Add(time.Duration(m.clockOffset.Load()))
}

// start starts with a new index, which is built from the log.
func (m *machine) start() {
	m.t.Helper()
	log := slog.New(slog.DiscardHandler)
	st, err := store.Open("/data", store.Options{
		Directory: datadir.Options{Disk: m.disk, IndexFS: vfs.NewMem(), SegmentBytes: 4 << 20, MaxMessageBytes: 1 << 20},
	}, log, nil)
	must(m.t, err)
	topics := topic.New(st, topic.NewDefaults(nil), log, nil)
	c := New(st, topics, m.cfg, log, nil)
	must(m.t, st.Start(m.t.Context()))
	topics.Start()
	must(m.t, c.Start())

	topics.Create(m.t.Context(), []topic.Spec{{Name: "jobs", Partitions: 1}}, topic.Apply)
	m.Coordinator, m.store, m.jobs = c, st, topics.Get("jobs")
	m.stop = sync.OnceFunc(func() {
		c.Close()
		_ = st.Close(context.Background()) // its disk may have failed
	})
}

// cutPower loses what is not synced, and starts again.
func (m *machine) cutPower(random *rand.Rand) {
	survivor := m.disk.Crash(random)
	m.stop()
	m.disk = survivor
	m.start()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// produce appends a batch with one message for each delay.
func (m *machine) produce(delays ...time.Duration) {
	m.t.Helper()
	var builder batch.Builder
	for _, delay := range delays {
		r := batch.Record{Time: time.Now().UnixMilli()}
		if delay != 0 {
			due := strconv.AppendInt(nil, m.wallClock().Add(delay).UnixMilli(), 10)
			r.Headers = []batch.Header{{Key: batch.DeliverAtHeader, Value: due}}
		}
		builder.Add(r)
	}
	b, err := builder.Build()
	must(m.t, err)
	q, _ := m.jobs.Queue(m.partition)
	must(m.t, m.store.Append(store.Durable, store.Entry{Kind: commitlog.KindData, Queue: q, Batch: b}).Wait())
}

// create creates a group that begins at offset 0.
func (m *machine) create(group string, settings map[string]string) {
	m.t.Helper()
	must(m.t, m.AlterSettings(group, "", topic.Apply, func(own map[string]string) error {
		maps.Copy(own, settings)
		return nil
	}))
	errs, err := m.Reset(group, "", []Start{{Topic: m.jobs}})
	must(m.t, errors.Join(append(errs, err)...))
}

// call serves a fetch of the group g that begins with acknowledgements. It opens a session first, which keeps the
// member's locks.
func (m *machine) call(member string, limits Limits, acks ...Acknowledgement) *PartitionResult {
	m.t.Helper()
	r := &Request{
		Group:      "g",
		Member:     member,
		IsFetch:    true,
		Partitions: []PartitionRequest{{ID: PartitionID{m.jobs.ID, m.partition}}},
		CheckTopic: func(*topic.Topic) error { return nil },
	}
	_, err := m.Begin(r)
	must(m.t, err)

	r.Epoch, r.Partitions[0].Acknowledgements = 1, acks
	call, err := m.Begin(r)
	must(m.t, err)
	call.Acquire(limits)
	return call.Finish()[0]
}

func exactly(messages int64) Limits {
	return Limits{Messages: messages, IsStrict: true, Bytes: 1 << 20}
}

func (m *machine) expect(want ...Range) {
	m.t.Helper()
	result := m.call("a", exactly(maxAtOnce))
	if result.FetchErr != nil || !slices.Equal(result.Acquired, want) {
		m.t.Fatalf("the member got %v, %v; want %v", result.Acquired, result.FetchErr, want)
	}
}

func (m *machine) acknowledge(first, last int64, types ...int8) error {
	return m.call("a", Limits{}, Acknowledgement{first, last, types}).AcknowledgeErr
}

func (m *machine) deadOffsets() (offsets []int64) {
	m.t.Helper()
	letters, err := m.DeadLetters("g", MessageID{}, 1<<20, func(string) bool { return true })
	must(m.t, err)
	for _, letter := range letters {
		offsets = append(offsets, letter.Offset)
	}
	return offsets
}
