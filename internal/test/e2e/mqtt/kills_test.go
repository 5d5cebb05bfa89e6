package mqtt

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/eclipse/paho.golang/packets"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestKills kills the broker while devices with persistent sessions publish and subscribe, and now and then lose their
// connections. No acknowledged message may be lost, none of QoS 2 may come twice, and each topic must keep its order. Before
// each kill a message is retained, and a device that does not come back leaves a will.
func TestKills(t *testing.T) {
	tier.In(t, tier.Full, tier.Chaos)
	settings := filepath.Join(t.TempDir(), "broker.properties")
	must(t, os.WriteFile(settings, []byte("broker.num.partitions=3\nbroker.mqtt.will.restart.grace.ms=20\n"), 0o600))
	f := &killedFleet{
		t:            t,
		broker:       startPenstock(t, "data/#=>data,state=>state", "--config", settings),
		random:       rand.New(rand.NewPCG(testenv.Seed(t), 1)),
		acknowledged: map[string]int{},
	}
	var stop context.CancelFunc
	f.ctx, stop = context.WithCancel(t.Context())
	defer f.running.Wait()
	defer stop()

	f.addAudience("data/#", 1, 1)
	f.addAudience("data/#", 2, 1)
	f.addAudience("data/+", 2, 1)
	f.addAudience("$share/one/data/#", 1, 2)
	f.addAudience("$share/two/data/#", 2, 3)
	for i := range 6 {
		p := &numberingDevice{fleet: f, topic: fmt.Sprint("data/", i), qos: byte(1 + i%2)}
		f.publishers = append(f.publishers, p)
		f.add(fmt.Sprint("publisher-", i), p, func(*wire) {})
	}

	kills := tier.Kills(5, 100)
	for round := range kills {
		f.awaitTraffic()
		f.killWithWillAndRetained(round)
	}
	f.awaitEnd()

	f.await("only the persistent sessions are left", func() bool {
		return strings.Count(f.broker.run(t, "", "mqtt list"), "ANONYMOUS") == f.sessions
	})
	t.Logf("%d kills; messages: %d", kills, f.total())
}

// killedFleet is the devices of TestKills, and what they know.
type killedFleet struct {
	t        *testing.T
	ctx      context.Context
	broker   *penstock
	running  sync.WaitGroup
	sessions int

	mu           sync.Mutex // also guards the publishers and the audiences
	random       *rand.Rand
	publishers   []*numberingDevice
	audiences    []*audience
	acknowledged map[string]int // how many messages of each topic must arrive; they are numbered from 0
	isEnding     bool
}

func (f *killedFleet) dial(request *packets.Connect) *wire {
	var w *wire
	f.await("the broker takes a connection", func() bool {
		w, _ = dialWire(f.ctx, f.broker.endpoint(), request)
		return w != nil
	})
	return w
}

// add begins a session, and keeps it connected.
func (f *killedFleet) add(id string, half sessionHalf, begin func(*wire)) {
	w := f.dial(persistentConnect(id))
	begin(w)
	w.Close()

	f.sessions++
	f.running.Go(func() {
		if err := stayConnected(f.ctx, f.broker.endpoint(), id, half); err != nil {
			f.t.Errorf("%s: %v", id, err)
		}
	})
}

func (f *killedFleet) addAudience(filter string, qos byte, members int) {
	a := &audience{filter: filter, qos: qos, got: map[string]map[int]bool{}}
	f.audiences = append(f.audiences, a)
	for range members {
		d := &checkingDevice{fleet: f, audience: a, unreleased: map[uint16]string{}}
		f.add(fmt.Sprint("subscriber-", f.sessions), d, func(w *wire) { w.mustSubscribe(f.t, filter, qos) })
	}
}

// await waits for a condition, and ends the test as soon as a device has found a fault.
func (f *killedFleet) await(what string, holds func() bool) {
	f.t.Helper()
	testenv.Eventually(f.t, patience, what, func() bool { return f.t.Failed() || holds() })
	if f.t.Failed() {
		f.t.FailNow()
	}
}

// total returns how many messages the audience that is furthest behind has got.
func (f *killedFleet) total() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.MinFunc(f.audiences, func(a, b *audience) int { return a.total - b.total }).total
}

// awaitTraffic returns at a random moment after all audiences have got new messages.
func (f *killedFleet) awaitTraffic() {
	before := f.total()
	f.await("messages flow", func() bool { return f.total() > before+100 })

	f.mu.Lock()
	pause := time.Duration(f.random.IntN(50_000)) * time.Microsecond
	f.mu.Unlock()
	time.Sleep(pause)
}

func (f *killedFleet) killWithWillAndRetained(round int) {
	will, state := fmt.Sprint("data/will-", round), strconv.Itoa(round)
	w := f.dial(&packets.Connect{CleanStart: true, WillFlag: true, WillQOS: 2, WillTopic: will, WillMessage: []byte("0")})
	defer w.Close()
	w.send(&packets.Publish{Topic: "state", QoS: 1, PacketID: 1, Retain: true, Payload: []byte(state)})
	answer, err := w.next()
	if ack, isAck := answer.(*packets.Puback); !isAck || ack.ReasonCode != 0 {
		f.t.Fatalf("the retained message has got %v, %v", answer, err)
	}

	f.broker.Kill()
	f.mu.Lock()
	f.acknowledged[will] = 1
	f.mu.Unlock()
	f.broker.Start(f.t)

	newcomer := f.dial(&packets.Connect{CleanStart: true})
	defer newcomer.Close()
	newcomer.mustSubscribe(f.t, "state", 1)
	answer, err = newcomer.next()
	if p, isMessage := answer.(*packets.Publish); !isMessage || !p.Retain || string(p.Payload) != state {
		f.t.Fatalf("got %v, %v; want the retained message %s", answer, err, state)
	}
}

// awaitEnd stops the publishers, and waits until all that they have sent has arrived everywhere.
func (f *killedFleet) awaitEnd() {
	missing := ""
	defer func() {
		if missing != "" {
			f.t.Log(missing)
		}
	}()

	f.await("all messages have arrived", func() bool {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.isEnding, missing = true, f.findMissing()
		return missing == ""
	})
}

func (f *killedFleet) findMissing() string {
	for _, p := range f.publishers {
		if len(p.open) > 0 {
			return fmt.Sprintf("message %d of %s is not completed", p.open[0].number, p.topic)
		}
	}
	for _, a := range f.audiences {
		for topic, count := range f.acknowledged {
			if got := len(a.got[topic]); got != count {
				return fmt.Sprintf("%s with QoS %d has got %d of the %d messages of %s", a.filter, a.qos, got, count, topic)
			}
		}
	}
	return ""
}

// mayDrop closes a connection now and then.
func (f *killedFleet) mayDrop(w *wire) {
	if !f.isEnding && f.random.IntN(1000) == 0 {
		w.Close()
	}
}
