package broker

import (
	"context"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

const killedDeliveryLimit = 3

// TestShareGroupSurvivesKills kills the broker while members accept, release and reject messages, some of them delayed.
// No message may be delivered after its acceptance was confirmed, none may be lost, and none may be delivered more
// often than its limit, plus once for each kill during its life.
func TestShareGroupSurvivesKills(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	dir, random := t.TempDir(), rand.New(rand.NewPCG(testenv.Seed(t), 1))
	b, _ := startShareGroup(t, dir, "share.delivery.count.limit="+strconv.Itoa(killedDeliveryLimit),
		"penstock.share.retry.delays=0s,5ms")
	stopBroker(t, b)
	ledger := &deliveryLedger{t: t, messages: map[int64]*messageHistory{}}

	for range crashCount() {
		p := startProcess(t, dir, "127.0.0.1:0")
		var clients sync.WaitGroup
		for _, name := range []string{"a", "b", "c"} {
			member, seed := joinShareGroup(t, p.addr, "workers", name, "jobs"), random.Uint64()
			clients.Go(func() { ledger.work(context.Background(), member, seed) })
		}
		producer := dialAddr(t, p.addr)
		clients.Go(func() { produceUntilKilled(t, producer) })

		time.Sleep(time.Duration(10+random.IntN(60)) * time.Millisecond)
		p.kill()
		clients.Wait()
		ledger.kills++
	}

	b = startBroker(t, dir, nil)
	m := joinWorkers(t, b, "watcher")
	ctx, stop := context.WithCancel(t.Context())
	var last sync.WaitGroup
	member := joinWorkers(t, b, "a")
	last.Go(func() { ledger.work(ctx, member, 1) })
	waitFor(t, "all messages are done", func() bool { _, lag := m.position(); return lag == 0 })
	stop()
	last.Wait()

	end, _ := m.position()
	letters, err := b.shareGroups.DeadLetters("workers", sharegroup.MessageID{}, int(end), func(string) bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	ledger.check(end, letters)
}

// produceUntilKilled produces batches in which one message is delayed a little.
func produceUntilKilled(t *testing.T, c *wireClient) {
	for {
		records := delayedBatch(t, batch.None, "", "", unixMs(time.Now().Add(20*time.Millisecond)), "", "")
		if _, err := c.request(newProduceRequest(9, -1, "jobs", records)); err != nil {
			return
		}
	}
}

// deliveryLedger has what the members have seen of each message.
type deliveryLedger struct {
	t     *testing.T
	kills int // changes only while no member runs

	mu       sync.Mutex
	messages map[int64]*messageHistory
}

type messageHistory struct {
	killsBefore   int // its first delivery
	deliveries    int
	mayBeAccepted bool // a member has sent that
	isAccepted    bool // the broker has confirmed it
	mayBeDead     bool
}

// work fetches and acknowledges until the connection or ctx ends.
func (l *deliveryLedger) work(ctx context.Context, m *shareMember, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 2))
	for ctx.Err() == nil {
		req := m.newFetch(1 + random.Int32N(20))
		req.MaxWaitMillis, req.ShareAcquireMode = 50, int8(random.IntN(2))
		deliveries, err := m.tryFetch(req)
		if err == nil && len(deliveries) > 0 {
			ranges := l.decide(deliveries, random)
			if err = m.tryAcknowledge(m.newAcknowledge(ranges...)); err == nil {
				l.confirm(ranges)
			}
		}

		if _, isRefusal := err.(*kerr.Error); isRefusal { //nolint:errorlint // it is not wrapped
			l.t.Error(err)
		}
		if err != nil {
			return
		}
	}
}

func (l *deliveryLedger) decide(deliveries []delivery, random *rand.Rand) (ranges []ackRange) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, d := range deliveries {
		h := l.messages[d.Offset]
		if h == nil {
			h = &messageHistory{killsBefore: l.kills}
			l.messages[d.Offset] = h
		}
		h.deliveries++
		if h.isAccepted || d.Count > killedDeliveryLimit || h.deliveries > killedDeliveryLimit+l.kills-h.killsBefore {
			l.t.Errorf("offset %d was delivered with count %d after %d kills: %+v", d.Offset, d.Count, l.kills, *h)
		}

		ackType := []int8{accept, accept, accept, release, release, release, release, reject}[random.IntN(8)]
		h.mayBeAccepted = ackType == accept
		h.mayBeDead = ackType == reject || ackType == release && d.Count == killedDeliveryLimit
		ranges = append(ranges, ack(d.Offset, d.Offset, ackType))
	}
	return ranges
}

func (l *deliveryLedger) confirm(ranges []ackRange) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, r := range ranges {
		if r.AcknowledgeTypes[0] == accept {
			l.messages[r.FirstOffset].isAccepted = true
		}
	}
}

// check checks that each message has ended as its last holder has asked.
func (l *deliveryLedger) check(end int64, letters []sharegroup.DeadLetter) {
	isDead := map[int64]bool{}
	for _, letter := range letters {
		isDead[letter.Offset] = true
	}

	beyondLimit := 0
	for offset := range end {
		h := l.messages[offset]
		if h == nil || isDead[offset] != h.mayBeDead || !h.mayBeDead && !h.mayBeAccepted {
			l.t.Fatalf("offset %d has the history %+v; it is a dead letter: %t", offset, h, isDead[offset])
		}
		if h.deliveries > killedDeliveryLimit {
			beyondLimit++
		}
	}
	if len(letters) == 0 {
		l.t.Error("the test has made no dead letter")
	}
	l.t.Logf("%d kills, %d messages, %d dead letters, %d delivered more often than the limit",
		l.kills, end, len(letters), beyondLimit)
}
