package sharegroup

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

func TestMapsGiveTheirMemoryBack(t *testing.T) {
	const count, largest = 100, 10_000
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}
	all, before := make([]map[int]int, count), heap()

	for i := range all {
		for key := range largest {
			put(&all[i], key, key)
		}
		for key := range all[i] {
			if key != 7 {
				remove(&all[i], key)
			}
		}
	}

	const bytesOfOneLargest = 30 * largest // by chance, a map stays large once in thousands of times
	if grown := heap() - before; grown > 10*bytesOfOneLargest || len(all[0]) != 1 || all[0][7] != 7 {
		t.Errorf("%d maps like %v take %d bytes", count, all[0], grown)
	}
}

func TestIdleGroupTakesLessThanAKibibyte(t *testing.T) {
	const groups = 10_000
	m := newMachine(t, nil)
	for i := range groups {
		g, err := m.lockOrCreateGroup(fmt.Sprint("group-", i), "")
		must(t, err)
		must(t, g.create())
		_, err = g.openPartitionOf(Subscription{Topic: m.jobs}, 0)
		must(t, err)
		g.unlock()
	}
	m.produce(0)
	m.stop()
	m.start()
	heap := func() int64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // empties the pools
		runtime.ReadMemStats(&stats)
		return int64(stats.HeapAlloc)
	}

	count, with := len(m.List()), heap()
	m.mu.Lock()
	m.groups, m.byQueue = nil, nil
	m.mu.Unlock()
	each := (with - heap()) / groups

	t.Logf("%d bytes for each group", each)
	if count != groups || each < 100 || each >= 1024 {
		t.Errorf("%d groups take %d bytes each", count, each)
	}
}

func TestOneUserCanTakeHalfOfTheMemoryAndGivesAllBack(t *testing.T) {
	m := newMachine(t, func(cfg *Config) { cfg.MaxMemory = 20_000 })
	heartbeat := func(user string, i int, epoch int32) error {
		_, err := m.Heartbeat(user, user, Member{ID: fmt.Sprint(i), Epoch: epoch, Topics: []string{"jobs"}})
		return err
	}

	joined := 0
	for heartbeat("greedy", joined, JoiningEpoch) == nil {
		joined++
	}

	if err := heartbeat("greedy", joined, JoiningEpoch); !errors.Is(err, ErrLimit) || joined < 10 || joined > 20 {
		t.Errorf("after %d members came %v", joined, err)
	}
	must(t, heartbeat("other", 0, JoiningEpoch))
	for i := range joined {
		must(t, heartbeat("greedy", i, LeavingEpoch))
	}
	must(t, m.Delete("greedy"))
	if used, _ := m.memory.add("greedy", 0); used != 0 {
		t.Errorf("%d bytes are left", used)
	}
}

func TestOneUserHasTheDeadLettersOfFourGroups(t *testing.T) {
	m := newMachine(t, func(cfg *Config) { cfg.MaxDeadLetters = 3 })
	giveUpThree := func(id, user string) int64 {
		g, err := m.lockOrCreateGroup(id, user)
		must(t, err)
		defer g.unlock()
		must(t, g.create())
		p, err := g.openPartitionOf(Subscription{Topic: m.jobs}, 0)
		must(t, err)
		c := p.beginChange()
		c.giveUp(run{first: 0, last: 2}, Rejected)
		must(t, c.commit())
		return g.deadLetters
	}

	kept := []int64{
		giveUpThree("a", "eve"), giveUpThree("b", "eve"), giveUpThree("c", "eve"), giveUpThree("d", "eve"),
		giveUpThree("e", "eve"), giveUpThree("f", "bob"),
	}
	must(t, m.Delete("a"))
	kept = append(kept, giveUpThree("e", "eve"))

	if want := []int64{3, 3, 3, 3, 0, 3, 3}; !slices.Equal(kept, want) {
		t.Errorf("the groups keep %v dead letters, want %v", kept, want)
	}
}

func TestResetRemovesFewReferencesOneByOneAndManyAsRanges(t *testing.T) {
	for _, count := range []int64{2, maxAtOnce} {
		m := newMachine(t, nil)
		m.create("g", map[string]string{"share.partition.max.record.locks": "10000"})
		m.produce(0)
		m.expect(Range{0, 0, 1})
		must(t, m.acknowledge(0, 0, AckReject))
		m.produce(append(make([]time.Duration, count), time.Hour)...)
		m.expect(Range{1, count, 1})
		must(t, m.acknowledge(1, count, AckReject))
		m.expect()

		g := m.lockGroup("g")
		c := g.partitions[PartitionID{Topic: m.jobs.ID}].beginChange()
		err := c.removeReferences(1)
		g.unlock()
		if err != nil || c.record.isCleared != (count == maxAtOnce) {
			t.Errorf("%d dead letters are removed as a range: %v (%v)", count, c.record.isCleared, err)
		}

		errs, err := m.Reset("g", "", []Start{{Topic: m.jobs, Offset: 1}, {Topic: m.jobs, Offset: 0}})
		if err != nil || errs[0] != nil || !errors.Is(errs[1], kerr.InvalidRequest) {
			t.Errorf("a reset that names the partition twice gets %v, %v", errs, err)
		}
		m.stop()
		m.cfg.WasRepaired = true // which compares the counts with the index
		m.start()
		m.expect(Range{1, count, 1})
		if got := m.deadOffsets(); !slices.Equal(got, []int64{0}) {
			t.Errorf("the dead letters are %v", got)
		}

		must(t, m.Delete("g"))
		must(t, m.AlterSettings("g", "", topic.Apply, func(own map[string]string) error {
			clear(own)
			return nil
		}))
		must(t, scan(m.index, kindKey(0), kindKey(0xff), func(value []byte) (bool, error) {
			return false, fmt.Errorf("the index still has %x", value)
		}))
	}
}

func TestResetKeepsTheDelayedMessagesBelowItsOffset(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(time.Hour, 0, time.Hour)
	m.expect(Range{1, 1, 1})
	resetTo := func(offset int64) error {
		errs, err := m.Reset("g", "", []Start{{Topic: m.jobs, Offset: offset}})
		return errors.Join(append(errs, err)...)
	}

	must(t, resetTo(1))
	m.expect(Range{1, 1, 1})
	m.produce(slices.Repeat([]time.Duration{3 * time.Hour}, maxAtOnce)...)
	m.expect()
	if err := resetTo(1); !errors.Is(err, kerr.InvalidRequest) {
		t.Errorf("a reset between many delayed messages gets %v", err)
	}
	must(t, resetTo(3+maxAtOnce))

	m.clockOffset.Store(int64(2 * time.Hour))
	m.expect(Range{0, 0, 1}, Range{2, 2, 1})
}

func TestLossInAnAddedPartitionIsCounted(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	must(t, m.topics.CreatePartitions(t.Context(), "jobs", 2, topic.Apply))
	m.jobs, m.partition = m.topics.Get("jobs"), 1
	m.produce(0, 0, 0)
	q, _ := m.jobs.Queue(1)
	_, err := m.store.DeleteRecords(q, 2)
	must(t, err)

	m.expect(Range{2, 2, 1})

	m.expectDeleted(2)
}

func TestFetchLetsGoOfTheLockWhenItsTimeIsUp(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(time.Hour)
	m.produce(time.Hour)

	g := m.lockGroup("g")
	defer g.unlock()
	_, err := g.partitions[PartitionID{Topic: m.jobs.ID}].acquire(&taker{member: "a"}, &allowance{Limits: exactly(1), walkTime: maxWalkTime})

	if err != nil || g.delayed != 1 {
		t.Errorf("the fetch has read %d batches (%v), want one", g.delayed, err)
	}
}

func TestAcknowledgementsCannotSplitRunsBeyondTheMemory(t *testing.T) {
	m := newMachine(t, func(cfg *Config) { cfg.MaxMemory = 20_000 })
	m.create("g", nil)
	m.produce(make([]time.Duration, 2000)...)
	m.expect(Range{0, 1999, 1})

	err := m.acknowledge(0, 1999, slices.Repeat([]int8{AckAccept, AckRelease}, 1000)...)

	if !errors.Is(err, ErrLimit) {
		t.Errorf("got %v", err)
	}
	must(t, m.acknowledge(0, 1999, AckAccept))
}

func TestHugeBatchIsAcquiredInParts(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(make([]time.Duration, 2*maxAtOnce+1)...)

	for _, want := range []Range{{0, maxAtOnce - 1, 1}, {maxAtOnce, 2*maxAtOnce - 1, 1}, {2 * maxAtOnce, 2 * maxAtOnce, 1}} {
		if got := m.call("a", Limits{Messages: 500, Bytes: 1}).Acquired; !slices.Equal(got, []Range{want}) {
			t.Fatalf("got %v, want %v", got, want)
		}
		must(t, m.acknowledge(want.First, want.Last, AckAccept))
	}
}

func TestGroupWithTooManyDelayedMessagesWaitsAndLosesNone(t *testing.T) {
	m := newMachine(t, func(cfg *Config) { cfg.MaxDelayed = 2 })
	m.create("g", map[string]string{"penstock.share.retry.delays": "1h"})
	m.produce(time.Hour, time.Hour, 0, 2*time.Hour, 0)

	m.expect(Range{2, 2, 1})
	must(t, m.acknowledge(2, 2, AckRelease))
	m.expect(Range{2, 2, 2})
	m.clockOffset.Add(int64(time.Hour))
	m.expect(Range{0, 1, 1}, Range{4, 4, 1})
	m.clockOffset.Add(int64(time.Hour))
	m.expect(Range{3, 3, 1})
}

func TestGroupKeepsOnlySoManyDeadLetters(t *testing.T) {
	m := newMachine(t, func(cfg *Config) { cfg.MaxDeadLetters = 2 })
	m.create("g", nil)
	m.produce(0, 0, 0)
	m.expect(Range{0, 2, 1})

	must(t, m.acknowledge(0, 2, AckReject))

	m.expect()
	if got := m.deadOffsets(); !slices.Equal(got, []int64{0, 1}) {
		t.Errorf("the dead letters are %v", got)
	}
}

func TestClockThatJumpsExpiresNoLockAndNoDeadLetter(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(0, 0, time.Hour)
	m.expect(Range{0, 1, 1})
	must(t, m.acknowledge(1, 1, AckReject))
	q, _ := m.jobs.Queue(0)

	m.clockOffset.Store(int64(-year))
	m.expect()
	m.clockOffset.Store(int64(year))
	m.Clean()
	m.expect(Range{2, 2, 1})

	must(t, m.acknowledge(0, 0, AckAccept))
	if held, _ := m.heldFrom(q); held != 1 || len(m.deadOffsets()) != 1 {
		t.Errorf("records are held from %d, and the dead letters are %v", held, m.deadOffsets())
	}
}

func TestGroupThatNobodyUsesHoldsNothingForEver(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(0, 0, 30*24*time.Hour)
	m.expect(Range{0, 1, 1})
	must(t, m.acknowledge(0, 1, AckAccept, AckReject))
	q, _ := m.jobs.Queue(0)

	for _, step := range []struct{ day, held int64 }{{6, 1}, {8, 2}, {36, 2}, {38, math.MaxInt64}} {
		m.stop()
		m.clockOffset.Store(step.day * int64(24*time.Hour))
		m.start()
		m.Clean()

		if held, err := m.heldFrom(q); held != step.held || err != nil {
			t.Errorf("on day %d records are held from %d, %v; want %d", step.day, held, err, step.held)
		}
	}
}

// refusingStore refuses all appends while it is told to, as a full disk does.
type refusingStore struct {
	store.API
	refuses bool
}

func (s *refusingStore) Append(d store.Durability, entries ...store.Entry) *store.PendingAppend {
	if s.refuses {
		entries = []store.Entry{{Kind: 0x7f}}
	}
	return s.API.Append(d, entries...)
}

func TestChangeThatTheLogRefusesDoesNotHappen(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(0, 0)
	m.expect(Range{0, 1, 1})
	m.produce(time.Hour, 0)
	refusing := &refusingStore{API: m.store, refuses: true}
	m.Coordinator.store = refusing

	result := m.call("a", exactly(10), Acknowledgement{0, 1, []int8{AckAccept, AckReject}})

	if result.AcknowledgeErr == nil || result.FetchErr == nil || len(result.Acquired) > 0 {
		t.Fatalf("got %+v", result)
	}
	refusing.refuses = false
	must(t, m.acknowledge(0, 1, AckRelease))
	m.clockOffset.Add(int64(time.Hour))
	m.expect(Range{0, 1, 2}, Range{2, 3, 1})
}

func TestGroupForgetsADeletedTopic(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(0, time.Hour)
	m.expect(Range{0, 0, 1})
	must(t, m.acknowledge(0, 0, AckReject))

	must(t, m.topics.Delete(t.Context(), []topic.ID{m.jobs.ID})[0])
	m.Clean()

	m.stop()
	m.start()
	keys := 0
	must(t, newStateMachine(m.Coordinator).Each(m.index, func(_, _ []byte) error { keys++; return nil }))
	if keys != 1 {
		t.Errorf("the index has %d keys, want only that of the group", keys)
	}
}

func TestAFetchThatOnlyFindsDelaysGetsTheAppendToWaitFor(t *testing.T) {
	m := newMachine(t, nil)
	m.create("g", nil)
	m.produce(time.Hour)
	call, err := m.Begin(&Request{
		Group:      "g",
		Member:     "a",
		IsFetch:    true,
		Partitions: []PartitionRequest{{ID: PartitionID{Topic: m.jobs.ID}}},
		CheckTopic: func(*topic.Topic) error { return nil },
	})
	must(t, err)

	first, second := call.Acquire(exactly(1)), call.Acquire(exactly(1))

	if first.Delaying == nil || second.Delaying != nil {
		t.Errorf("the tries have returned %+v and %+v", first, second)
	}
}
