package parked

import (
	"context"
	"log/slog"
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
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
	"github.com/penstockio/penstock/broker/topic"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// machine runs a coordinator on a disk in memory. It has the topic orders with two partitions. The clock stands still and
// the jobs don't run, unless a test moves them. The machine is also the producers.
type machine struct {
	*Coordinator
	t       testing.TB
	cfg     Config
	options store.Options
	disk    *disk.Mem
	store   *store.Store
	stop    func()

	clock       atomic.Int64 // Unix ms
	hasProducer bool
	asked       []string // the bodies of the messages
	unwanted    string   // no producer takes a message with this body
}

func newMachine(t testing.TB, changes ...func(*machine)) *machine {
	m := &machine{t: t, disk: disk.NewMem()}
	m.clock.Store(time.Now().UnixMilli())
	m.options.Directory = datadir.Options{
		SegmentBytes:    1 << 20,
		MaxMessageBytes: 128 << 10,
		MemTableBytes:   1 << 20,
		CacheBytes:      1 << 20,
		ReserveBytes:    -1,
	}
	m.options.Maintenance = maintenance.Options{CompactionInterval: time.Hour, MaintenanceRate: -1, ScrubRate: -1}
	m.cfg = Config{
		MaxMessages:    1 << 20,
		MaxBytes:       1 << 30,
		MaxDelay:       400 * 24 * time.Hour,
		MaxAppendBytes: 256 << 10,
		CheckInterval:  30 * time.Second,
		MaxChecks:      3,
		Now:            func() time.Time { return time.UnixMilli(m.clock.Load()) },
	}
	for _, change := range changes {
		change(m)
	}

	m.start()
	t.Cleanup(func() { m.stop() })
	m.create("orders")
	return m
}

// reclaimingOften makes the store relocate batches, write snapshots and delete segments while a test runs.
func reclaimingOften(m *machine) { m.options.Maintenance.CompactionInterval = 10 * time.Millisecond }

// start starts with a new index, which is built from the log.
func (m *machine) start() {
	m.t.Helper()
	log := slog.New(slog.DiscardHandler)
	m.options.Directory.Disk, m.options.Directory.IndexFS = m.disk, vfs.NewMem()
	st, err := store.Open("/data", m.options, log, nil)
	must(m.t, err)
	topics := topic.New(st, topic.NewDefaults(nil), log, nil)
	c := New(st, topics, m.cfg, log, nil)
	c.AddProducers(m)
	c.spareBytes = 16 << 10

	must(m.t, st.Start(m.t.Context()))
	topics.Start()
	must(m.t, c.load())

	m.Coordinator, m.store = c, st
	m.stop = sync.OnceFunc(func() {
		c.Close()
		_ = st.Close(context.Background()) // its disk may have failed
	})
}

// restartOn stops, and starts on another disk.
func (m *machine) restartOn(survivor *disk.Mem) {
	m.stop()
	m.disk = survivor
	m.start()
}

func (m *machine) cutPower(random *rand.Rand) { m.restartOn(m.disk.Crash(random)) }

func (m *machine) CanAsk(*topic.Topic) bool { return m.hasProducer }

func (m *machine) Ask(message *Message) bool {
	if m.unwanted != "" && string(message.Record.Value) == m.unwanted {
		return false
	}
	m.asked = append(m.asked, string(message.Record.Value))
	return true
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *machine) create(name string) {
	m.t.Helper()
	must(m.t, m.topics.Create(m.t.Context(), []topic.Spec{{Name: name, Partitions: 2}}, topic.Apply)[0].Err)
}

func (m *machine) orders() *topic.Topic { return m.topics.Get("orders") }

// setWritable leaves so many partitions of orders open for writing.
func (m *machine) setWritable(partitions int) {
	m.t.Helper()
	must(m.t, m.topics.AlterSettings(m.t.Context(), "orders", topic.Apply, func(own map[string]string) error {
		own[topic.WritePartitions] = strconv.Itoa(partitions)
		return nil
	}))
}

// request returns the request for a delayed message, or for a transactional one if the delay is 0.
func (m *machine) request(body string, delay time.Duration) Request {
	record := batch.Record{Value: []byte(body), Headers: []batch.Header{{Key: "TAGS", Value: []byte("a")}}}
	r := Request{Batch: batch.Encode(nil, m.now(), record)}
	if delay > 0 {
		r.DeliverAt = m.now() + delay.Milliseconds()
	}
	return r
}

func (m *machine) park(body string, delay time.Duration) Handle {
	m.t.Helper()
	handles, err := m.Park(m.orders(), m.request(body, delay))
	must(m.t, err)
	return handles[0]
}

func (m *machine) decide(h Handle, decision State) {
	m.t.Helper()
	_, err := m.Decide(m.orders(), h, decision)
	must(m.t, err)
}

// pass moves the clock, and runs the jobs until they have nothing to do.
func (m *machine) pass(d time.Duration) {
	m.t.Helper()
	now := m.clock.Add(d.Milliseconds())
	if !m.hasQueue() {
		return
	}

	for _, step := range []func(int64) (int64, error){m.publishDue, m.checkDue, m.freeSpace} {
		for next := now; next <= now+movePause; {
			var err error
			next, err = step(now)
			must(m.t, err)
		}
	}
}

// published returns the bodies in a partition of orders.
func (m *machine) published(partition int32) (bodies []string) {
	m.t.Helper()
	const limit = 256 << 20
	q, _ := m.orders().Queue(partition)
	result, err := m.store.Read(m.t.Context(), limit, store.Cursor{Queue: q, MaxBytes: limit})
	must(m.t, err)
	defer result.Release()

	for rest := batch.Batch(result.Parts[0].Batches); len(rest) > 0; rest = rest[rest.Size():] {
		rest.SetBaseOffset(0) // as Check wants it
		b, err := batch.Check(rest[:rest.Size()], batch.Rules{MaxBytes: limit, AppendTime: true})
		must(m.t, err)
		must(m.t, b.EachRaw(limit, func(r batch.Raw) error {
			if tag, _ := r.Header("TAGS"); string(tag) != "a" {
				m.t.Errorf("a copy has the tag %q", tag)
			}
			bodies = append(bodies, string(r.Value))
			return nil
		}))
	}
	return bodies
}

func (m *machine) expectPublished(want ...string) {
	m.t.Helper()
	if got := m.published(0); !slices.Equal(got, want) {
		m.t.Fatalf("the partition has %.40q, want %.40q", got, want)
	}
}

// waiting returns the states of the parked messages by their bodies. It lists them in small pages.
func (m *machine) waiting() map[string]State {
	m.t.Helper()
	states := map[string]State{}
	listing := Listing{First: Blocked, Last: Abandoned, IsWanted: func(*topic.Topic) bool { return true }, Limit: 7}
	for isFirst := true; isFirst || listing.Cursor != ""; isFirst = false {
		var err error
		listing.Cursor, err = m.List(listing, func(message *Message) { states[string(message.Record.Value)] = message.State })
		must(m.t, err)
	}
	return states
}
