package store

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/statemachine"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// names is a state machine that keeps the log position of the last record with each name.
type names struct {
	version     uint8
	state       map[string]int64
	snapshotErr error // returned by Snapshot
}

var nameKeys = statemachine.Keys{FormatVersion: 1, Prefixes: []index.Prefix{index.PrefixTopic}}

func (n *names) Version() uint8 { return max(n.version, 1) }

func (n *names) Load(db *index.DB) error {
	n.state = map[string]int64{}
	return nameKeys.Each(db, func(k, v []byte) error {
		var position int64
		_, err := fmt.Sscan(string(v), &position)
		n.state[string(k[1:])] = position
		return err
	})
}

func (n *names) Apply(f commitlog.Frame, b *index.Batch) error {
	n.state[string(f.Payload)] = f.Position
	key := append([]byte{byte(index.PrefixTopic)}, f.Payload...)
	return b.Set(key, fmt.Append(nil, f.Position))
}

func (n *names) Snapshot(at *index.Snapshot, w io.Writer) error {
	if n.snapshotErr != nil {
		return n.snapshotErr
	}
	return nameKeys.Snapshot(at, w)
}

func (n *names) Restore(version uint8, r io.Reader, newBatch func() *index.Batch) error {
	return nameKeys.Restore(version, r, newBatch)
}

// startWith starts a store with a state machine.
func startWith(t testing.TB, o Options, m *names) *Store {
	t.Helper()
	s, err := Open("/data", o, quiet(), nil)
	if err != nil {
		t.Fatal(err)
	}
	s.Register(m, index.PrefixTopic, commitlog.KindTopic)
	if err := s.Start(context.Background()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close(context.Background()) })
	return s
}

// dumpIndex returns all keys and values in hexadecimal, without the checkpoint, which also changes with each start.
func dumpIndex(t testing.TB, s *Store) map[string]string {
	t.Helper()
	complete, err := s.applier.completeIndex(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer complete.Close()
	it, err := complete.Iter([]byte{0}, nil)
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	for ok := it.First(); ok; ok = it.Next() {
		if it.Key()[0] != byte(index.PrefixCheckpoint) {
			all[hex.EncodeToString(it.Key())] = hex.EncodeToString(it.Value())
		}
	}
	if err := it.Close(); err != nil {
		t.Fatal(err)
	}
	return all
}

// checkSameKeys compares two dumps of an index.
func checkSameKeys(t testing.TB, old, rebuilt map[string]string) {
	t.Helper()
	for k, v := range old {
		if rebuilt[k] != v {
			t.Errorf("%s = %s, rebuilt %q", k, v, rebuilt[k])
		}
	}
	for k, v := range rebuilt {
		if _, ok := old[k]; !ok {
			t.Errorf("rebuilt %s = %s, which was not there", k, v)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
}

// TestRebuiltIndexIsEqual writes everything that a log can hold, at random and over restarts. Then the index is
// deleted, and the one built from the log equals it key by key.
func TestRebuiltIndexIsEqual(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	o := memOptions(disk.NewMem(), vfs.NewMem())
	o.FlushLogBytes = 64 << 10
	w := &randomWriter{
		rng:          rand.New(rand.NewPCG(testenv.Seed(t), 2)),
		store:        startWith(t, o, &names{}),
		queues:       map[queue.ID]bool{},
		nextQueue:    1,
		sequences:    map[queue.ID]int32{},
		transactions: map[producerKey]producerPosition{},
	}
	for range 1500 {
		if w.rng.IntN(100) == 0 {
			stop(t, w.store)
			w.store = startWith(t, o, &names{})
		}
		w.step(t)
	}
	stop(t, w.store)

	before := &names{}
	s := startWith(t, o, before)
	old, oldState := dumpIndex(t, s), maps.Clone(before.state)
	stop(t, s)
	o.Directory.IndexFS = vfs.NewMem()
	rebuilt := &names{}
	s = startWith(t, o, rebuilt)

	checkSameKeys(t, old, dumpIndex(t, s))
	if !maps.Equal(rebuilt.state, oldState) {
		t.Errorf("the state machine has %v, rebuilt %v", oldState, rebuilt.state)
	}
	prefixes := map[string]bool{}
	for k := range old {
		prefix, _ := hex.DecodeString(k[:2])
		prefixes[string(prefix)] = true
	}
	if got := strings.Join(slices.Sorted(maps.Keys(prefixes)), ""); got != "ehmpqsxy" {
		t.Errorf("the load made only keys under %q", got)
	}
}

// randomWriter makes random changes of all kinds.
type randomWriter struct {
	rng       *rand.Rand
	store     *Store
	queues    map[queue.ID]bool
	nextQueue queue.ID

	sequences    map[queue.ID]int32 // of each queue's idempotent producer
	transactions map[producerKey]producerPosition
}

// producerPosition is the epoch and the next sequence of a transactional producer.
type producerPosition struct {
	epoch    int16
	sequence int32
}

func (w *randomWriter) step(t *testing.T) {
	t.Helper()
	q := queue.ID(w.rng.IntN(int(w.nextQueue)))
	isOpen := w.queues[q]
	var err error
	switch k := w.rng.IntN(100); {
	case k < 5:
		policy := Policy{
			LogAppendTime:  w.rng.IntN(2) == 0,
			RetentionMs:    -1,
			RetentionBytes: w.rng.Int64N(1 << 30),
			Compact:        k == 1,
		}
		open(t, w.store, policy, w.nextQueue)
		w.queues[w.nextQueue] = true
		w.nextQueue++
	case k < 7 && isOpen:
		err = w.store.DropQueue(q)
		delete(w.queues, q)
	case k < 12 && isOpen:
		_, err = w.store.DeleteRecords(q, w.rng.Int64N(highWatermark(t, w.store, q)+1))
	case k < 20:
		name := fmt.Appendf(nil, "name%d", w.rng.IntN(50))
		err = w.store.Append(Written, Entry{Kind: commitlog.KindTopic, Payload: name}).Wait()
	case k < 35 && isOpen:
		w.endTransaction(t, q)
	case k == 35:
		_, err = w.store.ExpireProducers(t.Context(), time.Now().UnixMilli()-w.rng.Int64N(30))
		for key, p := range w.transactions { // a producer that was forgotten begins a new epoch
			w.transactions[key] = producerPosition{epoch: p.epoch + 1}
		}
	case isOpen:
		w.appendBatch(t, q)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// transactionalProducer chooses one of three transactional producers of a queue.
func (w *randomWriter) transactionalProducer(q queue.ID) producerKey {
	return producerKey{q, int64(q)*10 + 1 + w.rng.Int64N(3)}
}

func (w *randomWriter) endTransaction(t *testing.T, q queue.ID) {
	t.Helper()
	key := w.transactionalProducer(q)
	if w.rng.IntN(4) == 0 { // the producer is fenced
		w.transactions[key] = producerPosition{epoch: w.transactions[key].epoch + 1}
	}
	put(t, w.store, q, newMarker(key.id, w.transactions[key].epoch, w.rng.IntN(2) == 0))
}

// appendBatch appends a batch of an idempotent producer, of a transactional one, or of neither, in some cases with a
// metadata record.
func (w *randomWriter) appendBatch(t *testing.T, q queue.ID) {
	t.Helper()
	var builder batch.Builder
	count := 1 + w.rng.IntN(4)
	for range count {
		builder.Add(batch.Record{
			Time:  w.rng.Int64N(1e6),
			Key:   []byte("k"),
			Value: make([]byte, w.rng.IntN(400)),
		})
	}
	switch w.rng.IntN(4) {
	case 0, 1:
		builder.Producer(int64(q)*10, 0, w.sequences[q])
		w.sequences[q] += int32(count)
	case 2:
		key := w.transactionalProducer(q)
		p := w.transactions[key]
		builder.Transactional = true
		builder.Producer(key.id, p.epoch, p.sequence)
		w.transactions[key] = producerPosition{p.epoch, p.sequence + int32(count)}
	}

	entries := []Entry{batchEntry(q, build(t, &builder))}
	if w.rng.IntN(3) == 0 {
		entries = append(entries, Entry{Kind: commitlog.KindTopic, Payload: []byte("with data")})
	}
	pending := w.store.Append(Durability(w.rng.IntN(3)), entries...)
	if err := pending.Wait(); err != nil {
		t.Fatal(err)
	}
	if err := pending.Results()[0].Err; err != nil {
		t.Fatal(err)
	}
}

func TestNewVersionOfAStateMachineRebuildsTheIndex(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := startWith(t, o, &names{})
	if err := s.Append(Durable, Entry{Kind: commitlog.KindTopic, Payload: []byte("a")}).Wait(); err != nil {
		t.Fatal(err)
	}
	stop(t, s)

	newer := &names{version: 2}
	stop(t, startWith(t, o, newer))

	if len(newer.state) != 1 {
		t.Fatalf("the machine has %v", newer.state)
	}
}

func TestRecordsOfAMissingStateMachineRefuseTheStart(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := startWith(t, o, &names{})
	if err := s.Append(Durable, Entry{Kind: commitlog.KindTopic, Payload: []byte("a")}).Wait(); err != nil {
		t.Fatal(err)
	}
	stop(t, s)

	o.Directory.IndexFS = vfs.NewMem() // so that the record is applied again
	s, err := Open("/data", o, quiet(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "kind 0x10") {
		t.Fatalf("the start returned %v", err)
	}
}

// TestTruncatedIndexFiles: whatever kind of file of the index is cut, the index is rebuilt, and nothing is missing.
func TestTruncatedIndexFiles(t *testing.T) {
	o := memOptions(disk.NewMem(), vfs.NewMem())
	s := start(t, "/data", o)
	open(t, s, forever, 1)
	for i := range 50 {
		put(t, s, 1, newBatch(t, int64(i), fmt.Sprint(i)))
	}
	want := values(t, s, 1, 0)
	stop(t, s)

	for _, kind := range []string{".sst", "MANIFEST-", "OPTIONS-"} {
		truncateFiles(t, o.Directory.IndexFS, "/data/index", kind)

		s := start(t, "/data", o)
		if got := values(t, s, 1, 0); !slices.Equal(got, want) {
			t.Fatalf("without files of kind %s there are %d records, want %d", kind, len(got), len(want))
		}
		put(t, s, 1, newBatch(t, 100, kind))
		want = values(t, s, 1, 0)
		stop(t, s)
	}
}

func truncateFiles(t *testing.T, fsys vfs.FS, dir, namePart string) {
	t.Helper()
	files, err := fsys.List(dir)
	if err != nil {
		t.Fatal(err)
	}
	truncated := 0
	for _, name := range files {
		if !strings.Contains(name, namePart) {
			continue
		}
		f, err := fsys.Create(fsys.PathJoin(dir, name), vfs.WriteCategoryUnspecified)
		if err != nil {
			t.Fatal(err)
		}
		_, err = f.Write([]byte("cut"))
		if err := errors.Join(err, f.Close()); err != nil {
			t.Fatal(err)
		}
		truncated++
	}
	if truncated == 0 {
		t.Fatalf("no file is named like %s: %v", namePart, files)
	}
}

func TestIndexOfAnotherLogIsNotUsed(t *testing.T) {
	indexFS := vfs.NewMem()
	s := start(t, "/data", memOptions(disk.NewMem(), indexFS))
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "of another log"))
	stop(t, s)

	s = start(t, "/data", memOptions(disk.NewMem(), indexFS))

	if _, err := s.Bounds(1); !errors.Is(err, ErrNoQueue) {
		t.Fatalf("the queue of the other log: %v", err)
	}
}

// TestLogShorterThanTheIndex: storage lost synced bytes that the index knows. The store starts, health says so, and a
// new history begins.
func TestLogShorterThanTheIndex(t *testing.T) {
	d, indexFS := disk.NewMem(), vfs.NewMem()
	s := start(t, "/data", memOptions(d, indexFS))
	open(t, s, forever, 1)
	put(t, s, 1, newBatch(t, 1, "a"))
	older := d.Clone()
	put(t, s, 1, newBatch(t, 2, "lost"))
	stop(t, s)

	s = start(t, "/data", memOptions(older, indexFS))

	var problem *StorageError
	if err := s.Health(); !errors.As(err, &problem) || problem.Reason != Truncated {
		t.Errorf("health is %v", err)
	}
	if h := s.Meta().History; h != 1 {
		t.Errorf("the history is %d, want 1", h)
	}
	if got := values(t, s, 1, 0); !slices.Equal(got, []string{"0=a"}) {
		t.Errorf("read %v", got)
	}
	if offset := put(t, s, 1, newBatch(t, 3, "c")); offset != 1 {
		t.Errorf("the next record is at offset %d, want 1", offset)
	}
}
