package rocketmq

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	v2 "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// arm is a server in the benchmark, with the figures of its rounds.
type arm struct {
	name     string
	pid      int
	messages *loadClient // of a topic that is consumed
	backlog  *loadClient // of one that is not
	figures  map[string][]float64
}

// BenchmarkBesideRocketMQ runs the same client against RocketMQ with its default, which answers before it syncs, and against
// the bundled broker twice (A/A). They take turns in each round, and bodies have 1 KB.
func BenchmarkBesideRocketMQ(b *testing.B) {
	if !testenv.InLoopbackNamespace(b, "rocketmq") {
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(1000)) // the client shares its cores with the servers

	peer, ours := testenv.StartRocketMQ(b), startPenstock(b)
	for _, name := range []string{"flow", "backlog"} {
		peer.Admin(b, "updateTopic", "-b", fmt.Sprint("127.0.0.1:", peer.Port+1), "-t", name, "-a", "+message.type=MIXED")
		ours.run(b, "", "topic create --partitions 8 "+name)
	}
	arms := []*arm{
		newArm(b, "penstock", ours.endpoint(), ours.Pid()),
		newArm(b, "rocketmq", peer.Addr(), peer.Pid()),
	}
	again := *arms[0]
	again.name, again.figures = "penstock-again", map[string][]float64{}
	arms = append(arms, &again)

	const warmUpMessages = 50_000
	for _, a := range arms[:2] {
		must(b, a.flow(warmUpMessages))
	}
	for b.Loop() {
		for range sendTurns {
			for _, a := range arms {
				a.measureSends(b)
			}
		}
		for _, a := range arms {
			a.measure(b)
		}
	}

	for _, unit := range units {
		fmt.Printf("Benchmark %-40s", unit)
		for _, a := range arms {
			fmt.Printf("  %s %9.2f", a.name, stats.Median(a.figures[unit]))
		}
		fmt.Printf("  ratio %.2f\n", stats.Median(arms[0].figures[unit])/stats.Median(arms[1].figures[unit]))
	}
}

var units = []string{
	"sends/s, 256 in flight",
	"µs of CPU a send",
	"µs of CPU a message sent, received, acked",
	"ms for one send, p50",
	"ms to a waiting consumer, p50",
	"ms to a waiting consumer, p99",
	"ms that a timer is late, p99",
	"MB resident",
}

func newArm(b *testing.B, name, endpoint string, pid int) *arm {
	a := &arm{name: name, pid: pid, figures: map[string][]float64{}}
	a.messages = newLoadClient(b, b.Context(), endpoint, "flow", "g")
	a.backlog = newLoadClient(b, b.Context(), endpoint, "backlog", "")
	testenv.Eventually(b, patience, "the topics are there", func() bool {
		_, err := a.backlog.send(a.backlog.newMessage(body))
		return err == nil
	})

	must(b, a.messages.subscribe())
	_, err := a.messages.receive(0, rand.Text()) // so that the group begins at the start
	must(b, err)
	return a
}

var body = make([]byte, 1024)

// sendTurns is how often sends are measured in a round. They take only a second or two, and machines are noisy.
const sendTurns = 5

func (a *arm) measureSends(b *testing.B) {
	const sends = 30_000
	time.Sleep(time.Second) // so that the arm before has flushed its log

	cpu, start := process.CPU(a.pid), time.Now()
	must(b, sendMany(a.backlog, sends, 256))
	a.note(units[:2], sends/time.Since(start).Seconds(), float64((process.CPU(a.pid)-cpu).Microseconds())/sends)
}

func (a *arm) note(units []string, figures ...float64) {
	for i, figure := range figures {
		a.figures[units[i]] = append(a.figures[units[i]], figure)
	}
}

func (a *arm) measure(b *testing.B) {
	const flowing = 10_000
	_, err := a.messages.Heartbeat(b.Context(), &v2.HeartbeatRequest{Group: a.messages.group, ClientType: v2.ClientType_SIMPLE_CONSUMER})
	must(b, errors.Join(err, a.messages.subscribe())) // RocketMQ forgets a client after two minutes without a heartbeat

	cpu := process.CPU(a.pid)
	must(b, a.flow(flowing))
	cpuOfFlow := process.CPU(a.pid) - cpu

	sendTimes, wakeTimes := a.trickle(b, 0)
	_, lateness := a.trickle(b, time.Second)
	resident, err := process.ResidentMB(a.pid)
	must(b, err)

	a.note(units[2:],
		float64(cpuOfFlow.Microseconds())/flowing,
		percentile(sendTimes, 50),
		percentile(wakeTimes, 50),
		percentile(wakeTimes, 99),
		percentile(lateness, 99),
		resident)
}

// percentile returns a percentile in milliseconds.
func percentile(times []time.Duration, percent int) float64 {
	slices.Sort(times)
	return times[(len(times)-1)*percent/100].Seconds() * 1000
}

// sendMany sends messages, each in a request of its own. It repeats those that the server is too busy for.
func sendMany(c *loadClient, count int64, inFlight int) error {
	var started atomic.Int64
	var senders errgroup.Group
	for range inFlight {
		senders.Go(func() (err error) {
			for err == nil && started.Add(1) <= count {
				for range 10 {
					if _, err = c.send(c.newMessage(body)); err == nil {
						break
					}
				}
			}
			return err
		})
	}
	return senders.Wait()
}

// flow sends messages with 32 in flight, while four consumers receive them.
func (a *arm) flow(count int64) error {
	var sender errgroup.Group
	sender.Go(func() error { return sendMany(a.messages, count, 32) })
	if err := a.consume(count, 4, func(*v2.Message) {}); err != nil {
		return err
	}
	return sender.Wait()
}

// consume returns when it has got so many messages. It acknowledges each in a request of its own, as the official clients do.
func (a *arm) consume(count int64, consumers int, got func(*v2.Message)) error {
	var done atomic.Int64
	all, ctx := errgroup.WithContext(a.messages.ctx)
	ctx, cancel := context.WithTimeout(ctx, 5*patience)
	defer cancel()
	receiver := *a.messages
	receiver.ctx = ctx

	for range consumers {
		all.Go(func() error {
			for done.Load() < count {
				messages, err := receiver.receive(5*time.Second, rand.Text())
				var acks errgroup.Group
				for _, m := range messages {
					got(m)
					acks.Go(func() error { return a.messages.ack(m) })
				}
				if err == nil {
					err = acks.Wait()
				}
				if done.Add(int64(len(messages))) < count && err != nil {
					return err
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// trickle sends 200 messages one by one to a consumer that waits. It returns how long each send has taken, and how long after
// its send had begun, or its delay had ended, each message has come.
func (a *arm) trickle(b *testing.B, delay time.Duration) (sendTimes, arrivals []time.Duration) {
	const count = 200
	var consumer sync.WaitGroup
	consumer.Go(func() {
		err := a.consume(count, 1, func(m *v2.Message) {
			if due, err := time.Parse(time.RFC3339Nano, m.UserProperties["due"]); err == nil {
				arrivals = append(arrivals, time.Since(due))
			}
		})
		if err != nil {
			b.Error(err)
		}
	})

	for range count {
		time.Sleep(10 * time.Millisecond)
		m, start := a.messages.newMessage(body), time.Now()
		m.UserProperties = map[string]string{"due": start.Add(delay).Format(time.RFC3339Nano)}
		if delay > 0 {
			m.SystemProperties.MessageType, m.SystemProperties.DeliveryTimestamp = v2.MessageType_DELAY, timestamppb.New(start.Add(delay))
		}
		_, err := a.messages.send(m)
		must(b, err)
		sendTimes = append(sendTimes, time.Since(start))
	}
	consumer.Wait()
	return sendTimes, arrivals
}
