package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/testenv"
)

const stringConverter = "org.apache.kafka.connect.storage.StringConverter"

func newFlowTable(title string) *table {
	return newTable(title, "records/s", "worker µs/record", "resident MB")
}

// benchSource measures one source task that writes to a single partition as fast as it can. Each run has its own
// broker.
func benchSource(opts options, arms []*arm) error {
	for _, size := range opts.sizes() {
		results := newFlowTable(fmt.Sprintf("source to topic, %d B, one task, one partition, StringConverter", size))
		err := runRounds(opts, arms, results, func(a *arm) ([]float64, error) {
			return withBroker(func(dir, addr string, adm *kadm.Client) ([]float64, error) {
				return measureFlow(opts, a.group(dir, addr), func(g *group) map[string]string {
					return map[string]string{
						"connector.class": g.source,
						"topic":           "flow",
						"size":            strconv.Itoa(size),
						"keys":            "false",
					}
				}, "flow", func() (int64, error) {
					offsets, err := adm.ListEndOffsets(context.Background(), "flow")
					at, _ := offsets.Lookup("flow", 0)
					return at.Offset, err
				})
			})
		})
		if err != nil {
			return err
		}
		results.print()
	}
	return nil
}

// benchSink measures one sink task that reads a single partition as fast as it can. All runs with the same record
// size read the same topic.
func benchSink(opts options, arms []*arm) error {
	for _, size := range opts.sizes() {
		results := newFlowTable(fmt.Sprintf("topic to sink, %d B, one task, one partition, StringConverter", size))
		_, err := withBroker(func(dir, addr string, adm *kadm.Client) ([]float64, error) {
			if err := fillTopic(addr, size, (opts.warmUp + opts.window).Seconds()); err != nil {
				return nil, err
			}

			run := 0
			return nil, runRounds(opts, arms, results, func(a *arm) ([]float64, error) {
				run++
				name := "sink-" + strconv.Itoa(run)
				return measureFlow(opts, a.group(filepath.Join(dir, name), addr), func(g *group) map[string]string {
					return map[string]string{"connector.class": g.sink, "topics": "flow"}
				}, name, func() (int64, error) {
					offsets, err := adm.FetchOffsets(context.Background(), "connect-"+name)
					at, _ := offsets.Lookup("flow", 0)
					return at.At, err
				})
			})
		})
		if err != nil {
			return err
		}
		results.print()
	}
	return nil
}

// runRounds runs every arm once per round and adds the results to the table.
func runRounds(opts options, arms []*arm, results *table, run func(*arm) ([]float64, error)) error {
	for range opts.rounds {
		for _, a := range arms {
			v, err := run(a)
			if err != nil {
				return fmt.Errorf("%s: %w", a.name, err)
			}
			results.add(a.name, v)
		}
	}
	return nil
}

// withBroker starts a broker, creates the topic "flow" and calls use. It then stops the broker and deletes its data.
func withBroker(use func(dir, addr string, adm *kadm.Client) ([]float64, error)) ([]float64, error) {
	dir := testenv.TempDir("psflow")
	defer os.RemoveAll(dir)

	broker, addr, err := startBroker(dir)
	if err != nil {
		return nil, err
	}
	defer broker.stop()

	cl, err := kgo.NewClient(kgo.SeedBrokers(addr))
	if err != nil {
		return nil, err
	}
	defer cl.Close()

	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(context.Background(), 1, 1, nil, "flow"); err != nil {
		return nil, err
	}

	return use(dir, addr, adm)
}

// measureFlow runs a connector on one worker and returns the values for the columns of newFlowTable. The count
// function must return how many records the connector has processed so far.
func measureFlow(
	opts options, g *group, config func(*group) map[string]string, name string, count func() (int64, error),
) ([]float64, error) {
	defer g.stop()

	w, err := g.start()
	if err != nil {
		return nil, err
	}

	if err := w.waitReady(); err != nil {
		return nil, err
	}

	cfg := config(g)
	cfg["tasks.max"], cfg["key.converter"], cfg["value.converter"] = "1", stringConverter, stringConverter
	if err := w.createConnector(name, cfg); err != nil {
		return nil, err
	}

	first, err := g.nextSample(count, time.Minute)
	if err != nil {
		return nil, fmt.Errorf("%w: see %s", err, w.logPath)
	}

	samples := []sample{first}
	for time.Since(first.at) < opts.warmUp+opts.window {
		s, err := g.nextSample(count, 3*time.Second)
		if err != nil {
			break // This usually means that a sink has reached the end of its topic.
		}
		samples = append(samples, s)
	}

	resident := g.residentMB()

	// Sink runs share a broker, so delete the connector to keep it from resuming in the next run.
	w.do("DELETE", "/connectors/"+name, nil) //nolint:errcheck // This is best-effort cleanup.
	from, to := measuredRange(samples, opts.warmUp)
	n := float64(to.records - from.records)
	if n <= 0 {
		return nil, fmt.Errorf("%d records moved in one step: too few to be measured", to.records)
	}

	return []float64{n / to.at.Sub(from.at).Seconds(), float64((to.cpu - from.cpu).Microseconds()) / n, resident}, nil
}

// sample holds the number of records processed and the CPU time used up to a point in time.
type sample struct {
	records int64
	at      time.Time
	cpu     time.Duration
}

// measuredRange returns the first and last sample of the period to report. The period starts after the warm-up if
// that leaves at least three seconds. Otherwise, as when a sink finishes early, it starts after the first third of
// the records.
func measuredRange(samples []sample, warmUp time.Duration) (from, to sample) {
	to = samples[len(samples)-1]
	for _, s := range samples {
		if s.at.Sub(samples[0].at) >= warmUp && to.at.Sub(s.at) >= 3*time.Second {
			return s, to
		}
	}

	for _, s := range samples {
		if s.records >= to.records/3 {
			return s, to
		}
	}

	return to, to
}

// nextSample waits until the count grows and takes a sample at that moment. A sink's count grows only when it
// commits, so it is out of date at any other time.
func (g *group) nextSample(count func() (int64, error), timeout time.Duration) (sample, error) {
	initial, err := count()
	for start := time.Now(); err == nil && time.Since(start) < timeout; time.Sleep(2 * time.Millisecond) {
		var n int64
		if n, err = count(); err == nil && n > max(initial, 0) {
			return sample{n, time.Now(), g.cpu()}, nil
		}
	}

	if err == nil {
		err = fmt.Errorf("nothing moved within %v, behind record %d", timeout, initial)
	}

	return sample{}, err
}

// fillTopic writes enough records to keep a sink busy for roughly the given number of seconds.
func fillTopic(broker string, size int, seconds float64) error {
	perSecond := 1_200_000.0
	if size > 500 {
		perSecond = 400_000
	}

	count := int(perSecond * seconds)

	cl, err := kgo.NewClient(
		kgo.SeedBrokers(broker),
		kgo.DefaultProduceTopic("flow"),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(100_000),
		kgo.ProducerLinger(5*time.Millisecond),
	)
	if err != nil {
		return err
	}
	defer cl.Close()

	value := []byte("0 0 " + strings.Repeat(".", size-4))
	for range count {
		cl.Produce(context.Background(), &kgo.Record{Value: value}, nil)
	}

	return cl.Flush(context.Background())
}
