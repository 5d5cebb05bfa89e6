package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

// stepTimeout is how long a broker gets for one step. Then the run is given up, and so are those with more queues.
const stepTimeout = time.Minute

// The figures of a run, as they are printed.
const (
	createSeconds     = "create, s"
	writeSeconds      = "write to each, s"
	readSeconds       = "read from each, s"
	metadataSeconds   = "Metadata of all, s"
	offsetsSeconds    = "ListOffsets of all, s"
	groupSeconds      = "commit and fetch offsets, s"
	plainRate         = "8 KiB batches/s"
	plainCPU          = "  broker µs/batch"
	idempotentRate    = "idempotent batches/s"
	idempotentCPU     = "  broker µs/batch "
	killedSeconds     = "ready after kill -9, s"
	restartSeconds    = "ready after a stop, s"
	deleteSeconds     = "delete, s"
	peakResidentInMiB = "peak resident, MiB"
)

var queueFigures = []string{
	createSeconds, writeSeconds, readSeconds, metadataSeconds, offsetsSeconds, groupSeconds,
	plainRate, plainCPU, idempotentRate, idempotentCPU,
	killedSeconds, restartSeconds, deleteSeconds, peakResidentInMiB,
}

// queueArm is a broker that is measured with many queues, and its results.
type queueArm struct {
	name    string
	start   func(dir string) (*server, error)
	rounds  int
	warmUp  time.Duration                // of load before it is measured
	figures map[int]map[string][]float64 // by number of queues and name, a value for each round
}

// median returns the median of a figure, or NaN if the broker did not get so far.
func (a *queueArm) median(queues int, figure string) float64 {
	return stats.Median(a.figures[queues][figure])
}

// benchQueues measures how the brokers do with more and more queues. Each run has a new broker. The numbers of queues
// take turns in each round. Kafka has only one round, because its runs take minutes.
func benchQueues(opts options, arms *armSet) error {
	var counts []int
	for field := range strings.SplitSeq(opts.queueCounts, ",") {
		n, err := strconv.Atoi(field)
		if err != nil || n < batchesPerRequest || n > partitionsPerTopic && n%partitionsPerTopic != 0 {
			return fmt.Errorf("-queues has %q: want %d to %d, or a multiple of that", field, batchesPerRequest, partitionsPerTopic)
		}
		counts = append(counts, n)
	}

	startKafka := func(dir string) (*server, error) { return startKafkaIn(dir, "KAFKA_HEAP=-Xms256m -Xmx4g") }
	selected := slices.DeleteFunc([]*queueArm{
		{name: penstockArm, start: startPenstockIn, rounds: opts.rounds},
		{name: kafkaArm, start: startKafka, rounds: 1, warmUp: 8 * time.Second},
	}, func(a *queueArm) bool {
		return !slices.ContainsFunc(arms.list, func(b *arm) bool { return b.name == a.name })
	})

	for _, a := range selected {
		err := a.measure(counts, opts.window)
		a.print(counts)
		if err != nil && a.name == penstockArm {
			return err
		}
		if err != nil {
			fmt.Printf("  given up %v\n", err)
		}
	}

	if opts.plotFile == "" {
		return nil
	}
	return os.WriteFile(opts.plotFile, plotQueues(selected, counts), 0o644)
}

// measure does all rounds. It ends at the first run that fails.
func (a *queueArm) measure(counts []int, window time.Duration) error {
	a.figures = map[int]map[string][]float64{}
	for range a.rounds {
		for _, queues := range counts {
			if a.figures[queues] == nil {
				a.figures[queues] = map[string][]float64{}
			}
			r := &queueRun{arm: a, queues: queues, window: window}
			if err := r.run(); err != nil {
				return fmt.Errorf("at %d queues: %w", queues, err)
			}
		}
	}
	return nil
}

// print prints the medians. Under each rate is its share of the rate with the fewest queues, in each round.
func (a *queueArm) print(counts []int) {
	fmt.Printf("\n%-30s", a.name+", queues:")
	for _, queues := range counts {
		fmt.Printf(" %12d", queues)
	}

	for _, figure := range queueFigures {
		fmt.Printf("\n  %-28s", figure)
		for _, queues := range counts {
			fmt.Printf(" %12s", formatFigure(a.median(queues, figure)))
		}
		if figure != plainRate && figure != idempotentRate {
			continue
		}

		fmt.Printf("\n  %-28s", "  % of the first, by round")
		for _, queues := range counts {
			var shares []string
			for round, rate := range a.figures[queues][figure] {
				shares = append(shares, fmt.Sprintf("%.0f", 100*rate/a.figures[counts[0]][figure][round]))
			}
			fmt.Printf(" %12s", strings.Join(shares, " "))
		}
	}
	fmt.Println()
}

func formatFigure(v float64) string {
	switch {
	case math.IsNaN(v):
		return "-"
	case v < 10:
		return fmt.Sprintf("%.2f", v)
	case v < 100:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.0f", v)
}

// queueRun measures one broker with a number of queues: it creates, uses and deletes them.
type queueRun struct {
	arm    *queueArm
	queues int
	window time.Duration

	server *server // nil while none is running
	client *queueClient
	peakMB float64
}

func (r *queueRun) run() (err error) {
	dir := testenv.TempDir("psqueues")
	defer os.RemoveAll(dir)

	r.client = newQueueClient(r.queues)
	if err := r.start(dir); err != nil {
		return err
	}
	defer r.end((*server).kill)

	c := r.client
	for _, step := range []struct {
		figure string
		run    func(context.Context) error
	}{
		{createSeconds, c.create},
		{writeSeconds, c.writeToEach},
		{readSeconds, c.readFromEach},
		{metadataSeconds, func(ctx context.Context) error { return c.awaitListed(ctx, r.queues) }},
		{offsetsSeconds, c.checkEnds},
		{groupSeconds, c.commitAndFetchOffsets},
	} {
		if err := r.time(step.figure, step.run); err != nil {
			return err
		}
	}

	if err := r.load(); err != nil {
		return fmt.Errorf("producing: %w", err)
	}
	if err := r.restart(killedSeconds, dir, (*server).kill); err != nil {
		return err
	}
	if err := r.restart(restartSeconds, dir, (*server).stop); err != nil {
		return err
	}
	if err := r.time(deleteSeconds, c.delete); err != nil {
		return err
	}

	r.end((*server).kill)
	r.note(peakResidentInMiB, r.peakMB)
	return nil
}

func (r *queueRun) note(figure string, value float64) {
	figures := r.arm.figures[r.queues]
	figures[figure] = append(figures[figure], value)
}

// time runs a step and notes how long it took.
func (r *queueRun) time(figure string, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), stepTimeout)
	defer cancel()

	start := time.Now()
	if err := step(ctx); err != nil {
		return fmt.Errorf("%q failed after %.0f s: %w", figure, time.Since(start).Seconds(), err)
	}
	r.note(figure, time.Since(start).Seconds())
	return nil
}

func (r *queueRun) start(dir string) (err error) {
	if r.server, err = r.arm.start(dir); err != nil {
		return err
	}
	return r.client.connect(r.server.addr)
}

// end ends the broker with stop, if it is running.
func (r *queueRun) end(stop func(*server)) {
	if r.server == nil {
		return
	}
	peak, _ := process.PeakResidentMB(r.server.pid()) // 0 if it has crashed
	r.peakMB = max(r.peakMB, peak)

	r.client.close()
	stop(r.server)
	r.server = nil
}

// restart ends the broker and measures how long it takes from its start until the last topic is served. It then checks
// that no queue has lost a record.
func (r *queueRun) restart(figure, dir string, stop func(*server)) error {
	ctx, cancel := context.WithTimeout(context.Background(), 3*stepTimeout)
	defer cancel()
	if err := r.client.checkEnds(ctx); err != nil {
		return err
	}
	r.end(stop)

	err := r.time(figure, func(ctx context.Context) error {
		if err := r.start(dir); err != nil {
			return err
		}
		return r.client.awaitLastTopic(ctx)
	})
	if err != nil {
		return err
	}
	return r.client.checkEnds(ctx)
}

// load measures the throughput of plain and of idempotent producers.
func (r *queueRun) load() error {
	if r.arm.warmUp > 0 {
		if _, err := r.produce(r.arm.warmUp, plainProducers()); err != nil {
			return err
		}
	}

	s, err := r.produce(r.window, plainProducers())
	if err != nil {
		return err
	}
	r.note(plainRate, s.rate)
	r.note(plainCPU, s.cpu)

	producers, err := r.client.idempotentProducers()
	if err != nil {
		return err
	}
	if s, err = r.produce(r.window, producers); err != nil {
		return err
	}
	r.note(idempotentRate, s.rate)
	r.note(idempotentCPU, s.cpu)
	return nil
}

// produce returns a sample that counts batches instead of records.
func (r *queueRun) produce(window time.Duration, producers []*spreadProducer) (sample, error) {
	request := func(conn, i int) []byte {
		first := conn*r.queues/len(producers) + i*batchesPerRequest
		return producers[conn].request(r.client, first, i*batchesPerRequest)
	}
	return runLoad(&arm{srv: r.server}, len(producers), window, batchesPerRequest, request, readProduceResponse)
}
