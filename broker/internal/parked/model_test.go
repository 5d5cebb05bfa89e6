package parked

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// gone is the state of a message of which the coordinator knows nothing any more.
const gone State = 0

type modelMessage struct {
	body   string
	handle Handle
	state  State
	time   int64
	checks int
}

type model struct {
	*machine
	random   *rand.Rand
	messages []*modelMessage // in the order in which they were parked
	copies   []*modelMessage // of those that were committed while the topic was closed
	want     []string        // the bodies in the partition
	isClosed bool
}

// TestAgainstModel does random things to a coordinator, and to a list of messages that says what must come of them. The
// power is cut after responses, and in the middle of the jobs.
func TestAgainstModel(t *testing.T) {
	tier.In(t, tier.Full, tier.Seeds)
	m := &model{machine: newMachine(t, reclaimingOften), random: rand.New(rand.NewPCG(testenv.Seed(t), 1))}

	for range testenv.Rounds(1500, 6000) {
		switch n := m.random.IntN(100); {
		case n < 45:
			m.parkOne()
		case n < 70:
			m.decideOne()
		case n < 88:
			m.passTime()
		case n < 91:
			m.isClosed = !m.isClosed
			m.setWritable(map[bool]int{true: 0, false: 2}[m.isClosed])
			m.pass(0)
			m.follow()
		case n < 97:
			m.hasProducer = !m.hasProducer
		case n < 98:
			m.cutPower(m.random)
		default:
			m.cutPowerWhilePublishing()
		}
	}
}

func (m *model) parkOne() {
	delays := []time.Duration{0, 0, 0, time.Minute, time.Minute, 2 * time.Minute, time.Hour, 30 * 24 * time.Hour}
	delay := delays[m.random.IntN(len(delays))]
	body := fmt.Sprint(len(m.messages), strings.Repeat(" ", m.random.IntN(4000)))

	message := &modelMessage{body: body, handle: m.park(body, delay), state: Delayed, time: m.now() + delay.Milliseconds()}
	if delay == 0 {
		message.state, message.time = Undecided, m.now()+30_000
	}
	m.messages = append(m.messages, message)
}

func (m *model) decideOne() {
	if len(m.messages) == 0 {
		return
	}
	message := m.messages[max(len(m.messages)-1-m.random.IntN(20), 0)]
	decision := Committed + State(m.random.IntN(3))

	isNew, err := m.Decide(m.orders(), message.handle, decision)

	var wantErr error
	wantNew := false
	switch {
	case message.state == gone:
		wantErr = ErrUnknown
	case message.state == decision:
	case message.state.isDecision() || message.state.isOpenTransaction() == (decision == Recalled):
		wantErr = ErrConflict
	default:
		wantNew = true
	}
	if isNew != wantNew || !errors.Is(err, wantErr) {
		m.t.Fatalf("%s of a message that is %s: %v, %v", decision, message.state, isNew, err)
	}
	if !isNew {
		return
	}

	message.state, message.time = decision, m.now()+decisionRetention.Milliseconds()
	switch {
	case decision == Committed && m.isClosed:
		m.copies = append(m.copies, &modelMessage{body: message.body, handle: message.handle, state: Blocked, time: m.now()})
	case decision == Committed:
		m.want = append(m.want, message.body)
	}
}

func (m *model) passTime() {
	steps := []time.Duration{10 * time.Second, 30 * time.Second, time.Minute, time.Minute, time.Hour, 50 * time.Hour}
	m.pass(steps[m.random.IntN(len(steps))])
	m.follow()
}

// cutPowerWhilePublishing goes on with the disk as it was at some operation of the jobs that publish and move messages.
func (m *model) cutPowerWhilePublishing() {
	var survivor atomic.Pointer[disk.Mem]
	var operations atomic.Int64
	cutAt, random, running := 1+m.random.Int64N(6), rand.New(rand.NewPCG(m.random.Uint64(), 2)), m.disk
	running.SetFault(func(op disk.Op, _ string) error {
		if op == disk.OpSync && operations.Add(1) == cutAt {
			survivor.Store(running.Crash(random))
		}
		if operations.Load() >= cutAt {
			return errors.New("the power is gone")
		}
		return nil
	})

	now := m.clock.Add(120_000)
	for range 3 {
		if m.hasQueue() {
			_, _ = m.publishDue(now) // the disk may be gone
			_, _ = m.freeSpace(now)
		}
	}
	m.stop()
	running.SetFault(nil)
	m.restartOn(cmp.Or(survivor.Load(), running))

	m.pass(0)
	m.follow()
}

// follow does in the model what the jobs have done, and compares.
func (m *model) follow() {
	m.t.Helper()
	var wantAsked []string
	byTime := slices.SortedFunc(slices.Values(slices.Concat(m.messages, m.copies)), func(a, b *modelMessage) int {
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.handle.id, b.handle.id))
	})
	wantWaiting := map[string]State{}
	for _, message := range byTime {
		if message.state != gone && message.time <= m.now() && m.advance(message) {
			wantAsked = append(wantAsked, message.body)
		}
		if message.state != gone && !message.state.isDecision() {
			wantWaiting[message.body] = message.state
		}
	}

	slices.Sort(wantAsked)
	if slices.Sort(m.asked); !slices.Equal(m.asked, wantAsked) {
		m.t.Fatalf("producers were asked about %.6q, want %.6q", m.asked, wantAsked)
	}
	m.asked = nil

	m.expectPublished(m.want...)
	if total, _ := m.tally.totals(); !maps.Equal(m.waiting(), wantWaiting) || total.messages != int64(len(wantWaiting)) {
		m.t.Fatalf("%d messages are counted, and these wait: %.12v, want %.12v", total.messages, m.waiting(), wantWaiting)
	}
}

// advance handles a message whose time has come, and reports whether a producer is asked about it.
func (m *model) advance(message *modelMessage) (isAsked bool) {
	switch {
	case message.state >= Abandoned:
		message.state = gone
	case message.state <= Delayed && m.isClosed:
		message.state = Blocked
	case message.state <= Delayed:
		message.state, m.want = gone, append(m.want, message.body)
	case message.checks == m.cfg.MaxChecks:
		message.state, message.time = Abandoned, m.now()+abandonedRetention.Milliseconds()
	case m.hasProducer:
		message.state, message.time = Undecided, m.now()+30_000<<message.checks
		message.checks++
		return true
	default:
		message.state = Orphaned
	}
	return false
}
