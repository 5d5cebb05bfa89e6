package store

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
)

// model writes random records into the queues of a store, and knows what should be in them.
type model struct {
	t         testing.TB
	rng       *rand.Rand
	store     *Store
	queues    map[queue.ID]*modelQueue
	nextQueue queue.ID
}

// modelQueue is what a queue should hold.
type modelQueue struct {
	policy    Policy
	records   []modelRecord // by offset, also of those that may be deleted
	logStart  int64
	producers map[int64]*modelProducer // transactional ones, by id
}

// record is a record as a consumer gets it. A tombstone has the value "".
type record struct {
	key, value string
	time       int64
}

type modelRecord struct {
	record
	state recordState
}

// recordState is what transactions have made of a record.
type recordState int

const (
	stateCommitted recordState = iota // or it is outside of transactions
	stateOpen
	stateAborted
	stateMarker // the end of a transaction
)

// modelProducer is a transactional producer of a queue.
type modelProducer struct {
	id       int64
	sequence int32
	open     []int64 // offsets of its open transaction
}

func newModel(t testing.TB, rng *rand.Rand, s *Store) *model {
	return &model{t: t, rng: rng, store: s, queues: map[queue.ID]*modelQueue{}, nextQueue: 1}
}

func (m *model) openQueue(p Policy) queue.ID {
	m.t.Helper()
	q := m.nextQueue
	m.nextQueue += index.QueuesPerSegmentKey/2 - 1 // so that only some share a key
	open(m.t, m.store, p, q)
	m.queues[q] = &modelQueue{policy: p, producers: map[int64]*modelProducer{}}
	return q
}

func (m *model) anyQueue() queue.ID {
	ids := slices.Sorted(maps.Keys(m.queues))
	return ids[m.rng.IntN(len(ids))]
}

// append appends a batch of random records to a queue, or ends a transaction there.
func (m *model) append(q queue.ID) {
	m.t.Helper()
	mq := m.queues[q]
	builder := batch.Builder{Codec: batch.Codec(m.rng.IntN(5))}
	var producer *modelProducer
	if m.rng.IntN(5) == 0 {
		producer = mq.producer(int64(1000 + m.rng.IntN(2)))
		if len(producer.open) > 0 && m.rng.IntN(2) == 0 {
			m.endTransaction(q, producer)
			return
		}
		builder.Transactional = true
		builder.Producer(producer.id, 0, producer.sequence)
	}

	for range 1 + m.rng.IntN(5) {
		r := modelRecord{record: m.randomRecord()}
		if producer != nil {
			r.state = stateOpen
			producer.sequence++
			producer.open = append(producer.open, int64(len(mq.records)))
		}
		mq.records = append(mq.records, r)

		sent := batch.Record{
			Time:    r.time,
			Key:     []byte(r.key),
			Value:   []byte(r.value),
			Headers: []batch.Header{{Key: "h", Value: []byte("x")}},
		}
		if r.value == "" {
			sent.Value = nil
		}
		builder.Add(sent)
	}
	put(m.t, m.store, q, build(m.t, &builder))
}

func (mq *modelQueue) producer(id int64) *modelProducer {
	if mq.producers[id] == nil {
		mq.producers[id] = &modelProducer{id: id}
	}
	return mq.producers[id]
}

// randomRecord returns a record with one of 40 keys. One in eight is a tombstone.
func (m *model) randomRecord() record {
	r := record{
		key:   fmt.Sprintf("key%d", m.rng.IntN(40)),
		value: strings.Repeat(fmt.Sprint(m.rng.IntN(1000)), 1+m.rng.IntN(500)),
		time:  1000 + m.rng.Int64N(100000),
	}
	if m.rng.IntN(8) == 0 {
		r.value = ""
	}
	return r
}

// endTransaction commits or aborts.
func (m *model) endTransaction(q queue.ID, p *modelProducer) {
	m.t.Helper()
	mq, isCommit := m.queues[q], m.rng.IntN(2) == 0
	offset := put(m.t, m.store, q, newMarker(p.id, 0, isCommit))
	if offset != int64(len(mq.records)) {
		m.t.Fatalf("queue %d: a marker is at offset %d, want %d", q, offset, len(mq.records))
	}
	mq.records = append(mq.records, modelRecord{state: stateMarker})

	for _, o := range p.open {
		mq.records[o].state = stateAborted
		if isCommit {
			mq.records[o].state = stateCommitted
		}
	}
	p.open = nil
}

// check compares every queue with the model, and the counts of the index with its entries.
func (m *model) check() {
	m.t.Helper()
	for q, mq := range m.queues {
		bounds, err := m.store.Bounds(q)
		if err != nil {
			m.t.Fatal(err)
		}
		mayHaveMoved := mq.policy.Delete && bounds.LogStart > mq.logStart
		isRightStart := bounds.LogStart == mq.logStart || mayHaveMoved
		if !isRightStart || bounds.HighWatermark != int64(len(mq.records)) {
			m.t.Fatalf("queue %d is %+v, the model has %d records from %d", q, bounds, len(mq.records), mq.logStart)
		}
		mq.logStart = bounds.LogStart

		got := consume(m.t, m.store, q, bounds.LogStart)
		m.checkRecords(q, bounds, got)
		if n := bounds.HighWatermark - bounds.LogStart; n > 0 {
			from := bounds.LogStart + m.rng.Int64N(n)
			for offset, r := range consume(m.t, m.store, q, from) {
				if got[offset] != r {
					m.t.Fatalf("queue %d: a reader from %d gets another record at %d", q, from, offset)
				}
			}
		}
		m.checkTimestamps(q, got)
	}
	checkUsage(m.t, m.store)
}

// checkRecords checks what consumers of uncommitted and of committed records get of a queue.
func (m *model) checkRecords(q queue.ID, bounds Bounds, got map[int64]record) {
	m.t.Helper()
	mq := m.queues[q]
	committed := committedOffsets(m.t, m.store, q, bounds.LogStart)
	for offset := range committed {
		if offset >= bounds.LogStart && mq.records[offset].state != stateCommitted {
			m.t.Fatalf("queue %d: a reader of committed records gets offset %d", q, offset)
		}
	}

	lastOfKey := map[string]int64{}
	for offset := bounds.LogStart; offset < bounds.HighWatermark; offset++ {
		if r := &mq.records[offset]; r.state == stateCommitted {
			lastOfKey[r.key] = offset
		}
	}
	for offset := bounds.LogStart; offset < bounds.HighWatermark; offset++ {
		want := &mq.records[offset]
		r, isThere := got[offset]
		if isThere && want.state != stateMarker && r != want.record {
			m.t.Fatalf("queue %d has %.60v at offset %d, want %.60v", q, r, offset, want.record)
		}

		isNewest := want.state == stateCommitted && lastOfKey[want.key] == offset && want.value != ""
		mustBeThere := !mq.policy.Compact || want.state == stateOpen || isNewest
		mustBeCommitted := mustBeThere && want.state == stateCommitted && offset < bounds.LastStable
		if mustBeThere && !isThere || mustBeCommitted && !committed[offset] {
			m.t.Fatalf("queue %d (%+v): offset %d is lost", q, bounds, offset)
		}
	}
}

// checkTimestamps looks up times, and compares with the records that are there.
func (m *model) checkTimestamps(q queue.ID, got map[int64]record) {
	m.t.Helper()
	offsets := slices.Sorted(maps.Keys(got))
	for range 3 {
		ms := 1000 + m.rng.Int64N(101000)
		want := int64(-1)
		if i := slices.IndexFunc(offsets, func(o int64) bool { return got[o].time >= ms }); i >= 0 {
			want = offsets[i]
		}
		if offset, _, err := m.store.OffsetForTime(context.Background(), q, ms); err != nil || offset != want {
			m.t.Fatalf("queue %d: the first record at or after %d is at offset %d, want %d: %v", q, ms, offset, want, err)
		}
	}

	highest := int64(-1)
	for _, r := range got {
		highest = max(highest, r.time)
	}
	if _, ms, err := m.store.MaxTimestamp(context.Background(), q); err != nil || ms != highest {
		m.t.Fatalf("queue %d: the highest timestamp is %d, want %d: %v", q, ms, highest, err)
	}
}

// consume reads a queue from an offset as a consumer does. It fails when the consumer would get stuck, or a
// first batch without a record that it asked for.
func consume(t testing.TB, s *Store, q queue.ID, from int64) map[int64]record {
	t.Helper()
	all := map[int64]record{}
	for {
		result, err := s.Read(context.Background(), 64<<10, Cursor{Queue: q, Offset: from, MaxBytes: 64 << 10})
		if err != nil {
			t.Fatal(err)
		}
		part := result.Parts[0]
		if part.Err != nil {
			t.Fatalf("reading queue %d at %d: %v", q, from, part.Err)
		}
		if len(part.Batches) == 0 {
			if from != part.HighWatermark {
				t.Fatalf("queue %d: a reader is stuck at %d, the end is %d", q, from, part.HighWatermark)
			}
			result.Release()
			return all
		}

		asked := from
		for i, b := range splitBatches(part.Batches) {
			records := batchRecords(t, b)
			for offset, r := range records {
				if offset >= asked {
					all[offset] = r
				}
			}
			if i == 0 && slices.Max(slices.Collect(maps.Keys(records))) < asked {
				t.Fatalf("queue %d: the first batch read at %d has no record at or above it", q, asked)
			}
			from = b.LastOffset() + 1
		}
		result.Release()
	}
}

// batchRecords returns the records of a batch, which must have some, by offset.
func batchRecords(t testing.TB, b batch.Batch) map[int64]record {
	t.Helper()
	if b.SumCRC() != b.CRC() {
		t.Fatalf("the CRC of the batch at offset %d does not hold", b.BaseOffset())
	}
	records := map[int64]record{}
	err := b.EachRaw(16<<20, func(r batch.Raw) error {
		records[b.BaseOffset()+int64(r.Delta)] = record{string(r.Key), string(r.Value), r.Time}
		return nil
	})
	if err != nil || len(records) == 0 {
		t.Fatalf("the batch at offset %d has %d records: %v", b.BaseOffset(), len(records), err)
	}
	return records
}

// committedOffsets returns the offsets that a consumer of committed records gets.
func committedOffsets(t testing.TB, s *Store, q queue.ID, from int64) map[int64]bool {
	t.Helper()
	all := map[int64]bool{}
	for {
		cursor := Cursor{Queue: q, Offset: from, MaxBytes: 64 << 10, ReadCommitted: true}
		result, err := s.Read(context.Background(), 64<<10, cursor)
		if err != nil {
			t.Fatal(err)
		}
		part := &result.Parts[0]
		if part.Err != nil {
			t.Fatal(part.Err)
		}
		if len(part.Batches) == 0 {
			result.Release()
			return all
		}

		for _, b := range withoutAborted(t, part) {
			for offset := range batchRecords(t, b) {
				all[offset] = true
			}
		}
		read := splitBatches(part.Batches)
		from = read[len(read)-1].LastOffset() + 1
		result.Release()
	}
}

// checkUsage checks that what the index counts for each segment and queue is what its entries add up to.
func checkUsage(t testing.TB, s *Store) {
	t.Helper()
	type queueInSegment struct {
		segment batches.Segment
		queue   queue.ID
	}
	type sum struct{ batches, bytes int64 }
	want, queueBytes := map[queueInSegment]sum{}, map[queue.ID]int64{}
	it, err := s.batches.Index.Iter(index.PrefixRange(index.PrefixBatch))
	if err != nil {
		t.Fatal(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		id, last := index.BatchLast(it.Key())
		e, err := index.DecodeEntry(last, it.Value())
		if err != nil {
			t.Fatal(err)
		}
		segment, ok := s.batches.LogOf(e.Store).SegmentOf(e.Position)
		if !ok {
			t.Fatalf("the batch at offset %d of queue %d is in no segment", e.Base, id)
		}
		k := queueInSegment{batches.Segment{Store: e.Store, First: segment.First}, queue.ID(id)}
		want[k] = sum{want[k].batches + 1, want[k].bytes + int64(e.Size)}
		queueBytes[queue.ID(id)] += int64(e.Size)
	}
	if err := it.Close(); err != nil {
		t.Fatal(err)
	}

	if err := (maintainedStore{s}).WriteUsage(t.Context()); err != nil {
		t.Fatal(err)
	}
	counted, live := map[queueInSegment]sum{}, map[batches.Segment]int64{}
	for segment := range s.usage.Live() {
		err := s.usage.EachQueue(segment, func(q queue.ID, u index.SegmentUsage) bool {
			counted[queueInSegment{segment, q}] = sum{u.Batches, u.Bytes}
			live[segment] += u.Bytes
			return true
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if !maps.Equal(counted, want) || !maps.Equal(live, s.usage.Live()) {
		t.Fatalf("the index counts %v, in all %v; its entries are %v", counted, s.usage.Live(), want)
	}
	for q, want := range queueBytes {
		if got, err := s.Size(q); err != nil || got != want {
			t.Fatalf("queue %d has %d bytes, the store says %d: %v", q, want, got, err)
		}
	}
}

// withoutHints returns a dump of an index without what may differ after a rebuild from fewer segments: the highest
// timestamps in entries, and the first and last offsets in the usage of segments.
func withoutHints(t testing.TB, dump map[string]string) map[string]string {
	t.Helper()
	plain := maps.Clone(dump)
	for k, v := range dump {
		key, _ := hex.DecodeString(k)
		value, _ := hex.DecodeString(v)
		switch index.Prefix(key[0]) {
		case index.PrefixBatch:
			_, last := index.BatchLast(key)
			e, err := index.DecodeEntry(last, value)
			if err != nil {
				t.Fatal(err)
			}
			e.MaxTime = 0
			plain[k] = fmt.Sprintf("%+v", e)
		case index.PrefixSegment:
			usages, err := index.DecodeSegmentUsages(0, value)
			if err != nil {
				t.Fatal(err)
			}
			plain[k] = ""
			for _, u := range usages {
				plain[k] += fmt.Sprintf("%d: %d batches, %d bytes; ", u.Queue, u.Batches, u.Bytes)
			}
		}
	}
	return plain
}

// randomName returns a metadata record for the state machine names.
func (m *model) randomName() Entry {
	return Entry{Kind: commitlog.KindTopic, Payload: fmt.Appendf(nil, "name%d", m.rng.IntN(50))}
}
