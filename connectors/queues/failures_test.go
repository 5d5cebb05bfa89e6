package queues

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/bench/process"
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
	"github.com/penstockio/penstock/internal/wait"
)

func (b *broker) testFailures(t *testing.T) {
	t.Run("Hang", func(t *testing.T) { b.testOutage(t, "hang", func() { b.Hang(t) }, b.Continue) })
	t.Run("Restart", func(t *testing.T) { b.testOutage(t, "restart", b.Stop, func() { b.Start(t) }) })
	t.Run("StalledWorker", b.testStalledWorker)
	t.Run("Kills", b.testKills)
}

// testOutage checks that both tasks report an outage, and go on after it with what they had.
func (b *broker) testOutage(t *testing.T, destination string, begin, end func()) {
	b.create(t, destination)
	sink := b.openSink(t, with(b.sink(destination), b.impatience...))
	source := b.openSource(t, with(b.source(destination), b.impatience...))
	sink.write(record{value: "before"})
	unacknowledged, err := source.Recv(patientContext(t))
	must(t, err)
	unacknowledged.Release()

	begin()
	sink.send(record{value: "meanwhile"})
	awaitCondition(t, sink, queue.CodeUnreachable, "unavailable since")
	awaitCondition(t, source, queue.CodeUnreachable, "unavailable since")
	end()

	sink.awaitDurable()
	hasCome := map[string]bool{}
	source.read(func(row *connectapi.RawRow) bool {
		hasCome[string(row.Value.Encoded())] = true
		return !hasCome["before"] || !hasCome["meanwhile"]
	})
	sink.expectFailures(nil)
	awaitCondition(t, sink, "", "")
	awaitCondition(t, source, "", "")
}

// testStalledWorker checks that a source stays small while nothing becomes durable, however much the broker has for it.
func (b *broker) testStalledWorker(t *testing.T) {
	const messages, size, stall = 400, 500_000, 5 * time.Second
	b.create(t, "stalled")
	body := make([]byte, size)
	b.publish(t, "stalled", messages, func(i int) []byte { return append(fmt.Appendf(nil, "%04d", i), body...) })

	source := b.openSource(t, b.source("stalled"))
	time.Sleep(stall)
	hasCome := map[string]bool{}
	source.read(func(row *connectapi.RawRow) bool {
		hasCome[string(row.Value.Encoded()[:4])] = true
		return len(hasCome) < messages
	})

	peak, err := process.PeakResidentMB(source.process.PID())
	must(t, err)
	t.Logf("the plugin has taken %.0f MB", peak)
	if peak > 100 {
		t.Error("that is more than 100 MB")
	}
}

// testKills lets a worker copy a topic to the broker and back, and kills it or its plugins while records flow.
func (b *broker) testKills(t *testing.T) {
	b.create(t, "kills")
	worker := testenv.NewPenstock(t, []string{b.plugin})
	worker.Start(t)
	common := []string{
		"key.converter", "StringConverter", "value.converter", "ByteArrayConverter",
		"errors.restart.delay.ms", "100", "errors.restart.delay.max.ms", "100", "errors.restart.max.attempts", "1000",
	}
	source, sink := with(b.source("kills"), common...), with(b.sink("kills"), common...)
	worker.Create(t, source["name"], with(source, "connector.class", b.protocol+"-source"))
	worker.Create(t, sink["name"], with(sink, "connector.class", b.protocol+"-sink", "topics", "in"))
	flow := startFlow(t, worker.Broker, "in", "kills")

	random := rand.New(rand.NewPCG(testenv.Seed(t), 0))
	kills := tier.Kills(4, 50)
	for i := range kills {
		before := flow.distinct()
		testenv.Eventually(t, patience, "records flow", func() bool { return flow.distinct() > before })
		time.Sleep(time.Duration(random.IntN(200)) * time.Millisecond)

		if i%2 == 1 {
			worker.Kill()
			worker.Start(t)
		} else {
			killChildren(worker.PID())
		}
	}

	produced := flow.stop()
	testenv.CatchesUp(t, patience, "all records have come back", func() (string, bool) {
		return fmt.Sprint(flow.distinct(), " of ", produced), flow.distinct() == produced
	})
	t.Logf("%d kills, %d records, %d duplicates", kills, produced, flow.received.Load()-int64(produced))
}

func killChildren(parent int) {
	lists, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", parent))
	for _, list := range lists {
		children, _ := os.ReadFile(list)
		for child := range strings.FieldsSeq(string(children)) {
			if pid, err := strconv.Atoi(child); err == nil {
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	}
}

// flow writes numbered records to one topic, and counts those in another.
type flow struct {
	stop     func() (produced int)
	received atomic.Int64

	mu      sync.Mutex
	hasCome map[string]bool
}

func startFlow(t *testing.T, address, in, out string) *flow {
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.AllowAutoTopicCreation(), kgo.ConsumeTopics(out),
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(200*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))
	must(t, err)
	t.Cleanup(client.Close)

	f := &flow{hasCome: map[string]bool{}}
	go func() {
		for t.Context().Err() == nil {
			client.PollFetches(t.Context()).EachRecord(f.count)
		}
	}()

	var isStopping atomic.Bool
	total := make(chan int, 1)
	go func() {
		produced := 0
		for !isStopping.Load() && wait.Sleep(t.Context(), 10*time.Millisecond) {
			for range 5 {
				client.Produce(t.Context(), &kgo.Record{Topic: in, Value: numbered(produced)}, nil)
				produced++
			}
		}
		total <- produced
	}()
	f.stop = func() int { isStopping.Store(true); return <-total }
	return f
}

func (f *flow) count(r *kgo.Record) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hasCome[string(r.Value)] = true
	f.received.Add(1)
}

func (f *flow) distinct() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.hasCome)
}
