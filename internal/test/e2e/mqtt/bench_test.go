package mqtt

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// arm is a server in a benchmark.
type arm struct {
	b       *testing.B
	address string
	pid     int
	figures map[string][]float64
	units   []string // in the order in which they were measured first
}

func (a *arm) note(unit string, figure float64) {
	if a.figures[unit] == nil {
		a.units = append(a.units, unit)
	}
	a.figures[unit] = append(a.figures[unit], figure)
}

func (a *arm) check(err error) {
	a.b.Helper()
	if err != nil {
		a.b.Fatal(err)
	}
}

func startBenchBroker(b *testing.B) (*arm, *testenv.Broker) {
	address := fmt.Sprint("127.0.0.1:", testenv.FreePort())
	broker := testenv.NewBroker(b, "--mqtt-listen", address, "--mqtt-topic-map", "#=>mqtt")
	broker.Start(b)
	return &arm{b: b, address: address, pid: broker.Pid(), figures: map[string][]float64{}}, broker
}

// BenchmarkBesideMosquitto runs the same clients against mosquitto, which stores nothing, and against the bundled broker twice (A/A).
// They take turns in each round, and payloads have 100 bytes.
func BenchmarkBesideMosquitto(b *testing.B) {
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	peer := testenv.StartBareMosquitto(b)
	ours, _ := startBenchBroker(b)
	again := *ours
	again.figures = map[string][]float64{}
	arms := []*arm{ours, {b: b, address: peer.Addr(), pid: peer.Pid(), figures: map[string][]float64{}}, &again}

	for _, a := range arms[:2] { // while the servers have no memory to use again
		a.note("kB for an idle connection", a.storm())
	}
	for b.Loop() {
		for _, a := range arms {
			a.stream("QoS 0, 1 to 1", 1, 300_000, 5000)
			a.stream("QoS 0, 1 to 1,000", 1000, 200, 10)
			a.acknowledged(1)
			a.acknowledged(20)
			a.storm()
			a.besideDeafClients()
		}
	}

	for _, unit := range ours.units {
		figures := []float64{stats.Median(ours.figures[unit]), stats.Median(arms[1].figures[unit]), 0}
		if again.figures[unit] != nil {
			figures[2] = stats.Median(again.figures[unit])
		}
		fmt.Printf("Benchmark %-58s penstock %10.2f  mosquitto %10.2f  penstock-again %10.2f  ratio %.2f\n",
			unit, figures[0], figures[1], figures[2], figures[0]/figures[1])
	}
}

// dialAll connects so many clients, 500 at a time. It also returns how long each CONNACK has taken.
func (a *arm) dialAll(count int, s loadSession) ([]*loadClient, []time.Duration) {
	clients, times := make([]*loadClient, count), make([]time.Duration, count)
	var dialers errgroup.Group
	dialers.SetLimit(500)
	for i := range clients {
		dialers.Go(func() (err error) {
			own := s
			own.id = fmt.Sprint(s.id, i)
			clients[i], times[i], err = dialLoad(a.address, own)
			return err
		})
	}
	a.check(dialers.Wait())
	return clients, times
}

func closeAll(clients []*loadClient) {
	for _, c := range clients {
		_ = c.Conn.(*net.TCPConn).SetLinger(0) // so that their ports are free at once
		c.Close()
	}
	time.Sleep(time.Duration(len(clients)) * 50 * time.Microsecond) // the server's work for that is not measured
}

// stream sends messages of QoS 0 to subscribers, with up to so many on their way.
func (a *arm) stream(title string, subscribers, count, window int) {
	readers, _ := a.dialAll(subscribers, loadSession{id: "reader", filter: "stream/+", bufferBytes: min(window*200, 64<<10)})
	writers, _ := a.dialAll(1, loadSession{id: "writer"})
	defer closeAll(append(readers, writers...))

	atOnce := max(window/10, 1)
	room, packets := semaphore.NewWeighted(int64(window*subscribers)), bytes.Repeat(loadPublish("stream/1", 0), atOnce)
	all, ctx := errgroup.WithContext(a.b.Context())
	cpu, began := process.CPU(a.pid), time.Now()
	for _, c := range readers {
		all.Go(func() error { return c.receive(count, func(n int) { room.Release(int64(n)) }) })
	}
	for sent := 0; sent < count && room.Acquire(ctx, int64(atOnce*subscribers)) == nil; sent += atOnce {
		_, err := writers[0].Write(packets)
		a.check(err)
	}
	a.check(all.Wait())

	deliveries := float64(count * subscribers)
	a.note(title+": deliveries/s", deliveries/time.Since(began).Seconds())
	a.note(title+": µs of CPU for one", float64((process.CPU(a.pid)-cpu).Microseconds())/deliveries)
}

// acknowledged lets 100 clients publish with QoS 1 to one subscriber, each with so many messages in flight.
func (a *arm) acknowledged(atOnce int) {
	const publishers, each = 100, 400
	readers, _ := a.dialAll(1, loadSession{id: "reader", filter: "acknowledged/+", qos: 1, bufferBytes: 64 << 10})
	writers, _ := a.dialAll(publishers, loadSession{id: "writer"})
	defer closeAll(append(readers, writers...))

	var all errgroup.Group
	began := time.Now()
	all.Go(func() error { return readers[0].receive(publishers*each, func(int) {}) })
	for i, c := range writers {
		all.Go(func() error {
			_, err := c.publishAcknowledged(fmt.Sprint("acknowledged/", i), each/atOnce, atOnce)
			return err
		})
	}
	a.check(all.Wait())
	a.note(fmt.Sprintf("QoS 1, 100 to 1, %d in flight: messages/s", atOnce), publishers*each/time.Since(began).Seconds())
}

func p99(times []time.Duration) float64 {
	slices.Sort(times)
	return times[(len(times)-1)*99/100].Seconds() * 1000
}

// storm connects 5,000 clients with a subscription, and returns by how many kB each makes the server grow.
func (a *arm) storm() float64 {
	const count = 5000
	before, err := process.ResidentMB(a.pid)
	a.check(err)
	began := time.Now()
	clients, times := a.dialAll(count, loadSession{id: "storm", filter: "storm/+", qos: 1})
	defer closeAll(clients)

	a.note("connects/s, each with a subscription", count/time.Since(began).Seconds())
	a.note("ms to CONNACK, p99", p99(times))
	after, err := process.ResidentMB(a.pid)
	a.check(err)
	return (after - before) * 1024 / count
}

// besideDeafClients measures a publisher without subscribers, and with 1,000 that never read.
func (a *arm) besideDeafClients() {
	writers, _ := a.dialAll(1, loadSession{id: "writer"})
	defer closeAll(writers)
	alone, err := writers[0].publishAcknowledged("deaf", 500, 1)
	a.check(err)

	deaf, _ := a.dialAll(1000, loadSession{id: "deaf", filter: "deaf", qos: 1})
	defer closeAll(deaf)
	_, err = writers[0].publishAcknowledged("deaf", 3, 100) // fills their windows
	a.check(err)
	time.Sleep(100 * time.Millisecond)
	beside, err := writers[0].publishAcknowledged("deaf", 500, 1)
	a.check(err)

	a.note("ms to PUBACK, p99", p99(alone))
	a.note("ms to PUBACK, p99, beside 1,000 that never read", p99(beside))
}

// BenchmarkMillionSessions stores a million sessions with a filter each, sends a message to a tenth of them, and kills the broker.
func BenchmarkMillionSessions(b *testing.B) {
	const sessions, addressed = 1_000_000, 100_000
	a, broker := startBenchBroker(b)
	nameOf := func(i int64) string { return fmt.Sprint("devices/", i, "/commands") }
	each := func(count int64, f func(i int64) error) {
		var next atomic.Int64
		var all errgroup.Group
		for range 500 {
			all.Go(func() (err error) {
				for i := next.Add(1); i <= count && err == nil; i = next.Add(1) {
					err = f(i)
				}
				return err
			})
		}
		a.check(all.Wait())
	}
	visit := func(s loadSession, messages int) error {
		c, _, err := dialLoad(a.address, s)
		if err != nil {
			return err
		}
		defer c.Close()
		if err = c.receive(messages, func(int) {}); err == nil {
			_, _ = c.Write([]byte{0xe0, 0})
			_, _ = io.Copy(io.Discard, c)
		}
		return err
	}

	for b.Loop() {
		each(sessions, func(i int64) error {
			return storeSession(a.address, fmt.Sprint("device-", i), nameOf(i))
		})
		writers, _ := a.dialAll(1, loadSession{id: "writer"})
		for i := int64(1); i <= addressed; i++ {
			_, err := writers[0].Write(loadPublish(nameOf(i), 1))
			if i%1000 == 0 && err == nil {
				_, err = writers[0].reader.Discard(1000 * 4)
			}
			a.check(err)
		}
		peak, err := process.PeakResidentMB(a.pid)
		a.check(err)

		broker.Kill()
		began := time.Now()
		broker.Start(b)
		a.check(visit(loadSession{id: "first"}, 0))
		restart := time.Since(began)
		each(addressed/10, func(i int64) error { return visit(loadSession{id: fmt.Sprint("device-", i*10), isPersistent: true}, 1) })
		resident, err := process.ResidentMB(broker.Pid())
		a.check(err)

		b.ReportMetric(peak, "peak-MB")
		b.ReportMetric(restart.Seconds(), "restart-s")
		b.ReportMetric(resident, "MB-after-restart")
	}
}
