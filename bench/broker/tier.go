package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

const (
	tierBucket     = "history"
	tierPartitions = 3
	tierRate       = 10_000 // records of 1 KB a second, for the latency
)

// tierFigures collects what the rounds have measured, in the order of first use.
type tierFigures struct {
	names  []string
	values map[string][]float64
}

func (f *tierFigures) add(name string, value float64) {
	if f.values[name] == nil {
		f.names = append(f.names, name)
	}
	f.values[name] = append(f.values[name], value)
}

// benchTier measures what tiered storage costs: the latency of producers and the memory, beside a broker without it, and
// uploads and cold reads, beside a bare S3 client. MinIO runs on the same machine, but in memory and with the lowest
// priority, unless a line says otherwise. With -lines p99 it measures only the latency.
func benchTier(opts options, _ *armSet) error {
	figures := &tierFigures{values: map[string][]float64{}}

	// The latency comes first, since deleting the data of the other rounds keeps the disk busy.
	kinds := []func(options, *tierFigures) error{tierLatencyRound, tierHistoryRound}
	if opts.titleFilter == "p99" {
		kinds = kinds[:1]
	}
	for _, round := range kinds {
		for range opts.rounds {
			if err := round(opts, figures); err != nil {
				return err
			}
		}
	}

	fmt.Printf("\ntiered storage on MinIO, 1 KB records, %d partitions (median, and range)\n", tierPartitions)
	for _, name := range figures.names {
		values := figures.values[name]
		fmt.Printf("  %-58s %8.2f  (%.2f to %.2f)\n", name, stats.Median(values), slices.Min(values), slices.Max(values))
	}
	return nil
}

func tierLatencyRound(opts options, figures *tierFigures) error {
	var p99 []float64
	for _, startMinIO := range []minioStarter{nil, testenv.NewDistantMinIO, testenv.NewMinIO} {
		s, err := measureTierArm(opts, startMinIO, figures, nil)
		if err != nil {
			return err
		}
		p99 = append(p99, s.p99)
	}

	figures.add("produce p99 at 10 MB/s without the tier, ms", p99[0])
	figures.add("  with / without", p99[1]/p99[0])
	figures.add("  the same if MinIO shares the disk and the cores", p99[2]/p99[0])
	return nil
}

func tierHistoryRound(opts options, figures *tierFigures) error {
	without, err := measureTierArm(opts, nil, figures, (*tierArm).fillAndRead)
	if err != nil {
		return err
	}
	with, err := measureTierArm(opts, testenv.NewDistantMinIO, figures, (*tierArm).measureHistory)
	if err != nil {
		return err
	}

	figures.add("peak memory without the tier, MB", without.rss)
	figures.add("  more with the tier, MB", with.rss-without.rss)
	return nil
}

type minioStarter func(buckets ...string) (*testenv.MinIO, error)

// tierArm is a broker whose metrics can be read.
type tierArm struct {
	*arm
	metricsURL string
	minio      *testenv.MinIO // nil without tiered storage
}

// startTierArm starts a broker, with tiered storage unless minio is nil.
func startTierArm(minio *testenv.MinIO) (*tierArm, error) {
	dir, addr, metricsAddr := testenv.TempDir("pstier"), freeLocalAddr(), freeLocalAddr()
	settings := "listeners=http://" + metricsAddr + "\nbroker.log.cleaner.backoff.ms=1000\n"
	if minio != nil {
		settings += fmt.Sprintf("broker.tier.url=s3://%s/broker\nbroker.tier.s3.endpoint=%s\nbroker.tier.s3.region=us-east-1\n"+
			"broker.tier.s3.access.key.id=%s\nbroker.tier.s3.secret.access.key=%s\n",
			tierBucket, minio.URL, minio.AccessKey, minio.SecretKey)
	}
	config := filepath.Join(dir, "broker.properties")
	if err := os.WriteFile(config, []byte(settings), 0o600); err != nil {
		return nil, err
	}

	s, err := spawn(dir, addr, nil, penstockProgram(),
		"broker", "--config", config, "--data-dir", filepath.Join(dir, "data"), "--broker-listen", addr, "--log-level", "warn")
	if err == nil {
		s, err = s.waitReady(time.Minute)
	}
	topicConfig := map[string]*string{"remote.storage.enable": new("true"), "local.retention.bytes": new("0")}
	return &tierArm{&arm{name: penstockArm, srv: s, topicConfig: topicConfig}, "http://" + metricsAddr + "/metrics", minio}, err
}

// measureTierArm produces at a steady rate, and then does some work with a second topic, unless that is nil. It returns
// the p99 and the peak of the memory. Without startMinIO the broker has no tiered storage.
func measureTierArm(
	opts options, startMinIO minioStarter, figures *tierFigures,
	work func(a *tierArm, topic string, figures *tierFigures) error,
) (s sample, err error) {
	var minio *testenv.MinIO
	if startMinIO != nil {
		if minio, err = startMinIO(tierBucket); err != nil {
			return s, err
		}
		defer minio.Remove()
	}
	a, err := startTierArm(minio)
	if err != nil {
		return s, err
	}
	defer a.releaseServer()

	steady, history := nextTopicName(), nextTopicName()
	for _, topic := range []string{steady, history} {
		if _, err := a.createTopic(topic, tierPartitions); err != nil {
			return s, err
		}
	}
	if s.p99, err = produceP99(a.arm, steady, 4*opts.window); err != nil || work == nil {
		return s, err
	}

	if err := work(a, history, figures); err != nil {
		return s, err
	}
	s.rss, err = process.PeakResidentMB(a.srv.pid())
	return s, err
}

// produceP99 returns the 99th percentile of the time until a record is acknowledged, in ms.
func produceP99(a *arm, topic string, window time.Duration) (float64, error) {
	producer, err := kgo.NewClient(kgo.SeedBrokers(a.srv.addr), kgo.DefaultProduceTopic(topic),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		return 0, err
	}
	defer producer.Close()

	const warmUp = time.Second
	var mu sync.Mutex
	var latencies []time.Duration
	var produceErr error
	value, start := randomBytes(1000), time.Now()
	for sent := 0; time.Since(start) < warmUp+window; time.Sleep(500 * time.Microsecond) {
		for now := time.Now(); sent < int(tierRate*now.Sub(start).Seconds()); sent++ {
			producer.Produce(context.Background(), &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					produceErr = err
				} else if now.Sub(start) > warmUp {
					latencies = append(latencies, time.Since(now))
				}
			})
		}
	}
	if err := errors.Join(producer.Flush(context.Background()), produceErr); err != nil {
		return 0, err
	}

	slices.Sort(latencies)
	return float64(latencies[len(latencies)*99/100].Microseconds()) / 1000, nil
}

// fillAndRead gives a broker without tiered storage the same work as measureHistory.
func (a *tierArm) fillAndRead(topic string, figures *tierFigures) error {
	cpu := process.CPU(a.srv.pid())
	total, err := fillTopic(a.arm, topic, tierPartitions, 1000)
	if err != nil {
		return err
	}
	figures.add(produceCPUFigure, (process.CPU(a.srv.pid())-cpu).Seconds()/fillGB)

	_, err = rawConsume(a.arm, topic, tierPartitions, total)
	return err
}

const (
	fillGB           = fillMB / 1024.0
	produceCPUFigure = "broker CPU for producing without the tier, s a GB"
)

// measureHistory fills a topic, and reads it when it has left the disk.
func (a *tierArm) measureHistory(topic string, figures *tierFigures) error {
	steady, err := a.await(func(m tierMetrics) bool { return m.lagBytes == 0 })
	if err != nil {
		return err
	}
	figures.add("PUT a GB at 10 MB/s", steady.puts/steady.uploadedGB)

	cpu := process.CPU(a.srv.pid())
	total, err := fillTopic(a.arm, topic, tierPartitions, 1000)
	if err != nil {
		return err
	}
	const segmentGB = 0.25
	evictedGB := float64(int((steady.uploadedGB+fillGB)/segmentGB)) * segmentGB
	filled, err := a.await(func(m tierMetrics) bool { return m.lagBytes == 0 && m.evictedGB > evictedGB-0.01 })
	if err != nil {
		return err
	}
	produceCPU := figures.values[produceCPUFigure]
	tierCPU := (process.CPU(a.srv.pid())-cpu).Seconds()/fillGB - produceCPU[len(produceCPU)-1]
	figures.add("PUT a GB at full speed", (filled.puts-steady.puts)/fillGB)
	figures.add("GET a GB for fencing and reading back", filled.gets/filled.uploadedGB)

	// Only so many records are read as are certainly evicted.
	share := (evictedGB - steady.uploadedGB - 0.03) / fillGB
	read, err := rawConsume(a.arm, topic, tierPartitions, int64(float64(total)*share))
	if err != nil {
		return err
	}
	after, err := a.metrics()
	if err != nil {
		return err
	}
	coldRate := read.rate * fillMB / float64(total)

	bare, err := measureBareClient(a.minio)
	if err != nil {
		return err
	}
	figures.add("GET a GB of cold reads", (after.gets-filled.gets)/(share*fillGB))
	figures.add("cold reads, MB/s", coldRate)
	figures.add("range reads of a bare client, MB/s", bare.readRate)
	figures.add("  cold / bare", coldRate/bare.readRate)
	figures.add("broker CPU for uploading and reading back, s a GB", tierCPU)
	figures.add("  broker / bare client that does both", tierCPU/bare.cpuPerGB)
	return nil
}

type tierMetrics struct {
	lagBytes, evictedGB, uploadedGB float64
	puts, gets                      float64
}

func (a *tierArm) metrics() (m tierMetrics, err error) {
	response, err := http.Get(a.metricsURL)
	if err != nil {
		return m, err
	}
	defer response.Body.Close()

	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(response.Body)

	value := func(name, operation string) float64 {
		for _, x := range families["penstock_tier_"+name].GetMetric() {
			if operation == "" || x.GetLabel()[0].GetValue() == operation {
				return x.GetGauge().GetValue() + x.GetCounter().GetValue() + float64(x.GetHistogram().GetSampleCount())
			}
		}
		return 0
	}
	return tierMetrics{
		lagBytes:   value("upload_lag_bytes", ""),
		evictedGB:  value("evicted_bytes", "") / (1 << 30),
		uploadedGB: value("stored_bytes", "") / (1 << 30),
		puts:       value("request_seconds", "put"),
		gets:       value("request_seconds", "get"),
	}, err
}

func (a *tierArm) await(isDone func(tierMetrics) bool) (tierMetrics, error) {
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		m, err := a.metrics()
		if err != nil || isDone(m) {
			return m, err
		}
		if time.Now().After(deadline) {
			return m, fmt.Errorf("tiered storage has not caught up: %+v", m)
		}
	}
}
