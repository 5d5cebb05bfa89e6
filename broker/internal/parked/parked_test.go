package parked

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/internal/store/snapshot"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/test/golden"
	"github.com/penstockio/penstock/internal/test/testenv"
)

func TestStoredBytes(t *testing.T) {
	open := entry{
		Handle:    Handle{id: 7, nonce: 1 << 60},
		state:     Orphaned,
		time:      1_800_000_000_000,
		topic:     topic.ID{1, 2},
		partition: 3,
		offset:    900,
		size:      1100,
		checks:    2,
		sender:    SenderOf("producer"),
	}
	r := record{
		removed:   []entry{open},
		added:     []entry{open.with(Delayed, 1_800_000_000_001), open.decided(Committed, 1_800_086_400_000)},
		staleKeys: [][]byte{numberKey(keyByOffset, 7)},
	}

	golden.Compare(t, "record.bin", r.encode())
	var keys strings.Builder
	for _, e := range append(r.removed, r.added...) {
		fmt.Fprintf(&keys, "%s %s %x\n", e.Handle, e.state, e.keys())
		if decoded, err := decodeEntry(e.appendTo(nil)); decoded != e {
			t.Errorf("%+v was decoded as %+v, %v", e, decoded, err)
		}
	}
	golden.Compare(t, "keys.txt", []byte(keys.String()))
}

func FuzzDecodeEntry(f *testing.F) {
	f.Add((&entry{state: Delayed}).appendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := decodeEntry(b)
		if again, _ := decodeEntry(e.appendTo(nil)); err == nil && again != e {
			t.Errorf("%+v became %+v", e, again)
		}
	})
}

func TestUnusedCoordinatorLeavesNoTrace(t *testing.T) {
	m := newMachine(t)
	must(t, m.Start())
	at := m.index.Snapshot()
	defer at.Close()

	var header snapshot.Header
	owners := []snapshot.Owner{{Prefix: index.PrefixParked, StateMachine: newStateMachine(m.Coordinator)}}
	_, err := snapshot.Write(at, 1, owners, func(_ commitlog.Kind, begin []byte) (err error) {
		header, err = snapshot.DecodeHeader(begin)
		return err
	})

	if err != nil || len(header.Sections) > 0 || m.hasQueue() {
		t.Errorf("a snapshot has %v, %v; there is a hidden queue: %v", header.Sections, err, m.hasQueue())
	}
}

func TestRefusedCopyLeavesTheMessageParked(t *testing.T) {
	m := newMachine(t)
	m.park("delayed", time.Second)
	transaction := m.park("committed", 0)
	q, _ := m.orders().Queue(0)
	m.store.CloseForWriting(q) // the topic does not know yet

	_, err := m.publishDue(m.clock.Add(1000))
	must(t, err)
	m.decide(transaction, Committed)

	if want := (map[string]State{"delayed": Blocked, "committed": Blocked}); !maps.Equal(m.waiting(), want) {
		t.Fatalf("these wait: %v", m.waiting())
	}
	m.cutPower(rand.New(rand.NewPCG(1, 2)))
	m.pass(0)
	m.expectPublished("delayed", "committed")
}

func TestCommittedMessageIsNotRecalledAfterItsDecisionIsForgotten(t *testing.T) {
	m := newMachine(t)
	transaction := m.park("committed", 0)
	m.setWritable(0)
	m.decide(transaction, Committed)
	m.pass(decisionRetention + time.Minute)

	if _, err := m.Decide(m.orders(), transaction, Recalled); !errors.Is(err, ErrUnknown) {
		t.Errorf("the recall gives %v", err)
	}
	m.setWritable(2)
	m.pass(0)
	m.expectPublished("committed")
}

func TestMessageOfAClosedPartitionGoesToAnOpenOne(t *testing.T) {
	m := newMachine(t)
	r := m.request("moved", time.Second)
	r.Partition = 1
	_, err := m.Park(m.orders(), r)
	must(t, err)

	m.setWritable(1)
	m.pass(time.Second)

	m.expectPublished("moved")
}

func TestDeletedTopicTakesItsMessagesAlong(t *testing.T) {
	m := newMachine(t)
	m.park("soon", time.Second)
	m.park("next year", 365*24*time.Hour)
	transaction := m.park("undecided", 0)

	must(t, m.topics.Delete(t.Context(), []topic.ID{m.orders().ID})[0])
	m.create("orders")
	m.pass(time.Second)

	_, err := m.Decide(m.orders(), transaction, Committed)
	size, _ := m.store.Size(queue.Parked)
	if total, _ := m.tally.totals(); total != (amount{}) || size > 0 || !errors.Is(err, ErrUnknown) {
		t.Errorf("%+v are left in %d bytes, and a commit returns %v", total, size, err)
	}
	m.expectPublished()
}

func TestDistantMessagePinsNothing(t *testing.T) {
	m := newMachine(t, reclaimingOften)
	m.park("distant", 400*24*time.Hour)
	recalled := m.park("recalled", 400*24*time.Hour)

	for range 100 {
		m.decide(m.park(strings.Repeat("x", 100<<10), 0), RolledBack)
		m.pass(0)
	}

	testenv.Eventually(t, time.Minute, "the log has few of its ten segments left", func() bool {
		segments, err := m.disk.List("/data/log")
		return err == nil && len(segments) > 0 && len(segments) <= 3
	})
	m.cutPower(rand.New(rand.NewPCG(1, 2))) // the index is rebuilt from a snapshot
	m.decide(recalled, Recalled)
	m.pass(400 * 24 * time.Hour)
	m.expectPublished("distant")
}

func TestLimitsHoldAtTheirEdges(t *testing.T) {
	m := newMachine(t, func(m *machine) { m.cfg.MaxMessages, m.cfg.MaxBytes = 2, 1000 })
	expectRefusal := func(r Request, want error) {
		t.Helper()
		if _, err := m.Park(m.orders(), r); !errors.Is(err, want) {
			t.Errorf("parking returned %v, want %v", err, want)
		}
	}

	expectRefusal(m.request("", m.cfg.MaxDelay+time.Millisecond), ErrTooDistant)
	expectRefusal(m.request(strings.Repeat("x", 256<<10), time.Second), store.ErrTooLarge)
	first := m.park(strings.Repeat("x", 800), m.cfg.MaxDelay)
	expectRefusal(m.request(strings.Repeat("x", 100), time.Second), ErrLimit)
	m.park("second", 0)
	m.decide(first, Recalled)
	m.park("third", 0)
	expectRefusal(m.request("fourth", 0), ErrLimit)
}

func TestOnlyTheNewestDecisionsAreRemembered(t *testing.T) {
	m := newMachine(t)
	m.maxDecisions = 2
	var handles []Handle
	for i := range 3 {
		handles = append(handles, m.park("", 0))
		m.decide(handles[i], RolledBack)
	}

	m.pass(0)

	for i, want := range []error{ErrUnknown, nil, nil} {
		if _, err := m.Decide(m.orders(), handles[i], RolledBack); !errors.Is(err, want) {
			t.Errorf("repeating decision %d returned %v, want %v", i, err, want)
		}
	}
}

func TestFullDiskPostponesPublishing(t *testing.T) {
	m := newMachine(t)
	body := strings.Repeat("x", 100<<10)
	m.park(body, time.Second)
	transaction := m.park("undecided", 0)
	m.disk.SetSize(1)
	var err error
	for err == nil {
		_, err = m.Park(m.orders(), m.request(body, time.Hour))
	}

	if _, err := m.publishDue(m.clock.Add(1000)); !errors.Is(err, store.ErrStorage) {
		t.Fatalf("publishing on a full disk returned %v", err)
	}
	m.decide(transaction, RolledBack)
	m.disk.SetSize(1 << 30)
	testenv.Eventually(t, time.Minute, "the log grows again", func() bool {
		_, err := m.publishDue(m.now())
		return err == nil
	})

	m.expectPublished(body)
}

// TestRepairedLogStartsWithoutStaleKeys writes what is left if a repair takes out the record of a check, or the batch of the
// last message in the hidden queue.
func TestRepairedLogStartsWithoutStaleKeys(t *testing.T) {
	m := newMachine(t)
	checked, err := m.find(m.orders().ID, m.park("checked", 0))
	must(t, err)
	lost, err := m.find(m.orders().ID, m.park("fine", time.Second))
	must(t, err)
	lost.id, lost.offset = 2, 2

	r := record{added: []entry{lost}}
	r.replace(checked.with(Undecided, checked.time+1), checked.with(Undecided, checked.time+2))
	must(t, m.store.Append(store.Durable, store.Entry{Kind: commitlog.KindParked, Payload: r.encode()}).Wait())

	m.cfg.WasRepaired, m.hasProducer = true, true
	m.restartOn(m.disk)
	m.park("new", time.Hour)
	m.pass(time.Minute)

	m.expectPublished("fine")
	if !slices.Equal(m.asked, []string{"checked"}) || len(m.waiting()) != 2 {
		t.Errorf("producers were asked about %q, and these wait: %v", m.asked, m.waiting())
	}
}

func TestLargeOrphansOfAbsentProducersHoldUpNoOther(t *testing.T) {
	m := newMachine(t)
	m.unwanted = strings.Repeat("x", 100<<10)
	for range 5 { // a page has room for two
		m.park(m.unwanted, 0)
	}
	m.park("wanted", 0)
	m.pass(time.Minute)

	m.hasProducer = true
	for range 5 {
		m.pass(time.Second)
	}

	if !slices.Equal(m.asked, []string{"wanted"}) {
		t.Errorf("producers were asked about %q", m.asked)
	}
}

func TestLostMessageHoldsUpNoOther(t *testing.T) {
	m := newMachine(t)
	m.park("lost", time.Second)
	m.park("fine", time.Second)
	_, err := m.store.DeleteRecords(queue.Parked, 1)
	must(t, err)

	m.pass(time.Second)

	m.expectPublished("fine")
	if total, _ := m.tally.totals(); total != (amount{}) {
		t.Errorf("%+v are left", total)
	}
}

func TestRecallAndPublishingRaceToOneOutcome(t *testing.T) {
	m := newMachine(t, func(m *machine) { m.cfg.Now = nil })
	must(t, m.Start())

	var mu sync.Mutex
	var want []string
	var clients sync.WaitGroup
	for client := range 8 {
		clients.Go(func() {
			for i := range 40 {
				body := fmt.Sprint(client, "/", i)
				handles, err := m.Park(m.orders(), m.request(body, time.Millisecond))
				if err == nil {
					time.Sleep(rand.N(time.Millisecond))
					_, err = m.Decide(m.orders(), handles[0], Recalled)
				}

				mu.Lock()
				if errors.Is(err, ErrUnknown) {
					want = append(want, body)
				} else if err != nil {
					t.Error(err)
				}
				mu.Unlock()
			}
		})
	}
	clients.Wait()

	got := m.published(0)
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) || len(m.waiting()) > 0 {
		t.Errorf("%q were published, %q could not be recalled, and %v wait", got, want, m.waiting())
	}
}
