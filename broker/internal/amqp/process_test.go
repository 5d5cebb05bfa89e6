package amqp_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rabbitmq/amqp091-go"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// newProcess returns a broker in a process of its own, and its AMQP address.
func newProcess(t testing.TB) (*testenv.Broker, string) {
	address := fmt.Sprint("127.0.0.1:", testenv.FreePort())
	return testenv.NewBroker(t, "--amqp-listen", address), address
}

// startProcess also waits for the AMQP listener, which the broker binds after its others.
func startProcess(t testing.TB, b *testenv.Broker, address string) {
	b.Start(t)
	testenv.Eventually(t, patience, "the broker serves AMQP", func() bool {
		c, err := amqp091.Dial(urlOf(address))
		return err == nil && c.Close() == nil
	})
}

// Each message goes to two queues. One is only read in the end. From the other, each message is rejected into a third.
func TestKillsLoseNoConfirmedMessage(t *testing.T) {
	tier.In(t, tier.Chaos)
	b, address := newProcess(t)
	startProcess(t, b, address)
	c, r := connect(t, urlOf(address)), rand.New(rand.NewPCG(testenv.Seed(t), 0))
	untouched, dead := c.bound("amq.fanout", "", nil), c.declare("dead", nil)
	must(t, c.QueueBind(c.declare("work", deadLettersTo(dead, args{})), "", "amq.fanout", false, nil))
	rejectAll := func(from deliveries) {
		for d := range from {
			d.Reject(false)
		}
	}

	var confirmed sync.Map
	var sent atomic.Int64
	for range 100 {
		go rejectAll(c.another().consume("work", nil))
		var publishers sync.WaitGroup
		enough := sent.Load() + 50 + r.Int64N(500)
		for range 8 {
			publishers.Go(func() {
				for {
					body := fmt.Sprint(sent.Add(1))
					if !c.publish("amq.fanout", "", message{Body: []byte(body), DeliveryMode: amqp091.Persistent}) {
						return
					}
					confirmed.Store(body, true)
				}
			})
		}
		testenv.Eventually(t, patience, "messages are confirmed", func() bool { return sent.Load() > enough })
		b.Kill()
		publishers.Wait()
		startProcess(t, b, address)
		c = c.another()
	}

	go rejectAll(c.another().consume("work", nil))
	for _, q := range []string{untouched, dead} {
		missing := maps.Collect(confirmed.Range)
		t.Logf("looking for %d confirmed messages in %s", len(missing), q)
		for from := c.consume(q, nil); len(missing) > 0; {
			d := receive(t, from)
			must(t, d.Ack(false))
			delete(missing, string(d.Body))
		}
	}
}

// BenchmarkDurableQueue sends persistent messages of 1 KiB with confirms to a consumer that acknowledges each.
func BenchmarkDurableQueue(b *testing.B) {
	b.Run("penstock", func(b *testing.B) {
		server, address := newProcess(b)
		startProcess(b, server, address)
		measure(b, address, server.Pid())
	})
	b.Run("rabbitmq", func(b *testing.B) {
		server := testenv.StartRabbitMQ(b)
		pid, err := strconv.Atoi(strings.Trim(server.Admin(b, "eval", "os:getpid()."), "\"\n "))
		must(b, err)
		measure(b, server.Addr(), pid)
	})
}

func measure(b *testing.B, address string, pid int) {
	idle, err := process.ResidentMB(pid)
	must(b, err)
	for _, queueType := range []string{"classic", "quorum"} {
		for _, window := range []int{1, 256} {
			b.Run(fmt.Sprintf("%s/unconfirmed=%d", queueType, window), func(b *testing.B) {
				c := connect(b, urlOf(address))
				pump(b, c, c.declare(queueType, args{"x-queue-type": queueType}), window)

				peak, err := process.PeakResidentMB(pid)
				must(b, err)
				b.ReportMetric(float64(b.N)/b.Elapsed().Seconds(), "messages/s")
				b.ReportMetric(idle, "idle-MB")
				b.ReportMetric(peak, "peak-MB")
			})
		}
	}
}

func pump(b *testing.B, c *client, q string, window int) {
	worker := c.another()
	must(b, worker.Qos(256, 0, false))
	from, confirms := worker.consume(q, nil), c.NotifyPublish(make(chan amqp091.Confirmation, window))
	m := message{Body: make([]byte, 1024), DeliveryMode: amqp091.Persistent}

	b.ResetTimer()
	var consuming sync.WaitGroup
	consuming.Go(func() {
		for range b.N {
			if err := (<-from).Ack(false); err != nil {
				b.Error(err)
				return
			}
		}
	})
	for i := range b.N + window {
		if i >= window && !(<-confirms).Ack {
			b.Fatal("a message was not confirmed")
		}
		if i < b.N {
			must(b, c.Publish("", q, false, false, m))
		}
	}
	consuming.Wait()
	b.StopTimer()
}
