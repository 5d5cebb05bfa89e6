package replica_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/replica/replicatest"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/internal/test/tier"
)

// groupingMemory is a memory that takes groups, and counts its round trips.
type groupingMemory struct {
	indexingMemory
	trips atomic.Int64

	// declines reports whether a group leaves a call undone, and may set its Err. It may be nil.
	declines func(context.Context, *replica.Call) bool
}

var _ interface {
	replica.Loader
	replica.Indexer
	replica.Grouper
	replica.TableIdentifier
	replica.CutoverMarker
} = (*groupingMemory)(nil)

type inGroup struct{}

// newGroupingMemory returns a memory with groups. Its delay only counts for the steps that are made alone.
func newGroupingMemory(m *memory) *groupingMemory {
	g, delay := &groupingMemory{indexingMemory: indexingMemory{loadingMemory{m}}}, m.delay
	m.traits.Concurrency = 4
	m.delay = func(ctx context.Context) error {
		if ctx.Value(inGroup{}) != nil {
			return nil
		}
		if g.trips.Add(1); delay == nil {
			return nil
		}
		return delay(ctx)
	}
	return g
}

func (g *groupingMemory) Inspect(ctx context.Context, name replica.Name) (bool, replica.State, error) {
	g.trips.Add(1)
	return g.memory.Inspect(ctx, name)
}

func (g *groupingMemory) Identify(context.Context, replica.Name) (string, error) {
	g.trips.Add(1)
	return "", nil
}

func (g *groupingMemory) FindCutoverMark(context.Context, replica.Name) (*replica.CutoverMark, error) {
	g.trips.Add(1)
	return nil, nil
}

func (*groupingMemory) FindEmpty(context.Context, []*replica.Table) ([]bool, error) {
	return nil, errors.ErrUnsupported // it is no RowChecker
}

func (g *groupingMemory) InspectGroup(ctx context.Context, names []replica.Name) ([]replica.Inspection, error) {
	g.trips.Add(1)
	found := make([]replica.Inspection, len(names))
	for i, name := range names {
		found[i].Exists, found[i].State, _ = g.memory.Inspect(ctx, name)
	}
	return found, nil
}

func (g *groupingMemory) RunGroup(ctx context.Context, calls []*replica.Call) error {
	g.trips.Add(1)
	ctx = context.WithValue(ctx, inGroup{}, true)
	for i, c := range calls {
		switch {
		case i >= replica.MaxGroupTables || i > 0 && calls[i-1].Step.Table.Name.Table >= c.Step.Table.Name.Table:
			panic("the group is too large, or out of order")
		case g.declines != nil && g.declines(ctx, c):
			continue
		case c.Kind == replica.CallFind:
			c.Found, c.Err = g.Find(ctx, c.Step.Table, c.Wanted)
		case c.Kind == replica.CallCreate:
			c.Err = g.Create(ctx, c.Step)
		default:
			c.Err = g.Write(ctx, c.Step, c.Batches)
		}
		c.IsDone = c.Err == nil
	}
	return nil
}

var errLocked = errors.New("the table is locked")

// withRandomLocks makes the groups decline some calls, and fail at a few.
func (g *groupingMemory) withRandomLocks(seed uint64) *groupingMemory {
	random := rand.New(rand.NewPCG(seed, 4))
	g.declines = func(ctx context.Context, c *replica.Call) bool {
		g.mu.Lock()
		defer g.mu.Unlock()

		n := random.IntN(100)
		if n == 0 || n < 10 && replica.TransactionOf(ctx) == nil {
			c.Err = errLocked
		}
		return n < 20
	}
	return g
}

//tier:slowrace It takes a minute with the race detector.
func TestReplicasWrittenTogetherEqualTheirSources(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	for _, kind := range []string{"groups", "outages", "concurrent", "receipts"} {
		for seed := range *seeds / 2 {
			t.Run(fmt.Sprint(kind, "/", seed), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					m := newMemory(kind != "concurrent")
					m.traits.Concurrency, m.traits.BatchBytes = 2, []int{0, 0, 3000, 300}[seed%4]
					system := replicatest.System{Read: m.read, Pause: func() { time.Sleep(70 * time.Millisecond) }}
					system.Mode = []string{replica.Mirror, replica.SoftDelete, replica.History}[seed%3]
					if kind == "outages" {
						system.ReadAll = m.readAll
					} else if seed%2 == 1 {
						m.delay = randomDelays(seed)
					}

					var target replica.Target = loadingMemory{m}
					if kind == "receipts" {
						target = &committingMemory{spoolingMemory: spoolingMemory{m}}
					} else if kind != "concurrent" {
						target = newGroupingMemory(m).withRandomLocks(seed)
					}
					system.Open = func(*testing.T) replica.Target { return target }
					replicatest.Run(t, seed, system)
				})
			})
		}
	}
}

func TestGroupsKeepTransactionsWhole(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				system := transactionalMemory(seed)
				m, isPlain := system.Open(t).(*memory)
				if !isPlain {
					m = system.Open(t).(indexingMemory).memory
				}

				target := newGroupingMemory(m).withRandomLocks(seed)
				system.Open = func(*testing.T) replica.Target { return target }
				replicatest.Run(t, seed, system)
			})
		})
	}
}

// forEachTable sends records for some tables, and lets the task take them.
func (p *pipeline) forEachTable(count int, send func(topic string)) {
	for i := range count {
		send(fmt.Sprint("t", i))
	}
	p.run()
}

func (p *pipeline) sendEmptyLoad(topic string) {
	p.mark(topic, 1, streamformat.RangeMark{Step: streamformat.StepBegin})
	p.mark(topic, 1, streamformat.RangeMark{Step: streamformat.StepEnd})
}

func TestAHundredTablesTakeNoMoreRoundTripsThanTen(t *testing.T) {
	trips := map[int]int64{}
	for _, count := range []int{10, 100} {
		synctest.Test(t, func(t *testing.T) {
			m := newGroupingMemory(newMemory(true))
			p := newPipeline(t, m)

			p.forEachTable(count, p.sendEmptyLoad)
			p.forEachTable(count, func(topic string) { p.insert(topic, 1) })
			p.restart()
			p.forEachTable(count, func(topic string) { p.send(topic, streamformat.Header{Kind: streamformat.Describe, Barrier: 1}, nil) })
			time.Sleep(time.Minute) // the idle tables are inspected
			p.run()

			if rows, status := m.readAll(t), p.statusOf("t9"); len(rows) != count || status.Barrier != 1 {
				t.Errorf("%d tables have %d rows, and one has the status %+v", count, len(rows), status)
			}
			trips[count] = m.trips.Load()
		})
	}

	if trips[100] != trips[10] {
		t.Errorf("10 tables take %d round trips, and 100 take %d", trips[10], trips[100])
	}
}

func (p *pipeline) sendCommit() {
	const topic = "p" + streamformat.CommitsTopicSuffix
	c := p.nextCommit
	c.Millis = time.Now().UnixMilli()
	p.topics[topic] = append(p.topics[topic], c.Append(nil))
	p.nextCommit = &streamformat.Commit{Number: c.Number + 1, Previous: c.Number}
}

func TestWholeTransactionsOfAHundredTablesTakeNoMoreRoundTripsThanOfTen(t *testing.T) {
	trips := map[int]int64{}
	for _, count := range []int{10, 100} {
		synctest.Test(t, func(t *testing.T) {
			m := newGroupingMemory(newMemory(true))
			m.traits.KeepsTransactions, m.commitFaults = true, rand.New(rand.NewPCG(1, 1))
			p := newPipeline(t, m)
			p.nextCommit, p.position = &streamformat.Commit{Number: 1}, 1

			p.forEachTable(count, p.sendEmptyLoad)
			p.sendCommit()
			p.run()
			p.restart()
			p.forEachTable(count, func(topic string) {
				p.insert(topic, 1)
				p.sendCommit()
			})

			if rows := m.readAll(t); len(rows) != count {
				t.Errorf("%d tables have %d rows", count, len(rows))
			}
			trips[count] = m.trips.Load()
		})
	}

	if trips[100] != trips[10] {
		t.Errorf("10 tables take %d round trips, and 100 take %d", trips[10], trips[100])
	}
}

func TestALockedTableDoesNotHoldItsGroupBack(t *testing.T) { testLockedTable(t, errLocked) }

func TestALockedTableWithoutAGroupHoldsNoOtherBack(t *testing.T) { testLockedTable(t, nil) }

func testLockedTable(t *testing.T, errInGroup error) {
	synctest.Test(t, func(t *testing.T) {
		unlocked, plain := make(chan struct{}), newMemory(true)
		plain.delay = func(context.Context) error { <-unlocked; return nil }
		m := newGroupingMemory(plain)
		p := newPipeline(t, m)
		p.forEachTable(3, p.sendEmptyLoad)
		m.declines = func(_ context.Context, c *replica.Call) bool {
			isLocked := c.Step.Table.Name.Table == "t1"
			if isLocked {
				c.Err = errInGroup
			}
			return isLocked
		}

		for id := range int64(2) {
			p.forEachTable(3, func(topic string) { p.insert(topic, id) })
		}
		whileLocked := len(m.readAll(t))
		close(unlocked)
		p.run()

		if after := len(m.readAll(t)); whileLocked != 4 || after != 6 {
			t.Errorf("the tables have %d rows during the lock and %d after it, want 4 and 6", whileLocked, after)
		}
	})
}

func TestAsManyStepsAreInFlightAsTheTargetAllows(t *testing.T) {
	for concurrency, want := range map[int]int{0: 1, 10: 10} {
		synctest.Test(t, func(t *testing.T) {
			m, inFlight, most := newMemory(true), 0, 0
			count := func(change int) {
				m.mu.Lock()
				defer m.mu.Unlock()
				inFlight += change
				most = max(most, inFlight)
			}
			m.traits.Concurrency = concurrency
			m.delay = func(context.Context) error {
				count(1)
				defer count(-1)
				time.Sleep(20 * time.Millisecond)
				return nil
			}
			p := newPipeline(t, loadingMemory{m})

			p.forEachTable(30, func(topic string) { p.mark(topic, 1, streamformat.RangeMark{Step: streamformat.StepBegin}) })
			creating := most
			most = 0
			p.forEachTable(30, func(topic string) { p.mark(topic, 1, streamformat.RangeMark{Step: streamformat.StepEnd}) })

			if creating != want || most != want {
				t.Errorf("%d tables are created at once and %d written, want %d", creating, most, want)
			}
		})
	}
}
