package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// replicatorSection copies a topic from one Penstock broker to another, with our worker and with MirrorMaker 2 on Kafka Connect.
func replicatorSection(rows, rounds int) error {
	source, err := startServer("replicator")
	if err != nil {
		return err
	}
	defer source.stop()

	fmt.Printf("\n%d records of 1 KB between two brokers, after one round to warm up; CPU and memory without the brokers\n", rows)
	for _, codec := range []string{"none", "lz4"} {
		if err := fillTopic(source.broker, codec, rows); err != nil {
			return err
		}

		var rates []float64
		for _, name := range []string{native, kafkaConnect} {
			rate, err := measureReplication(name, source.broker, codec, rows, rounds)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			rates = append(rates, rate)
		}
		fmt.Printf("  records per CPU second, ours divided by theirs: %.1f\n", rates[0]/rates[1])
	}
	return nil
}

// fillTopic writes JSON into a topic that has the name of its codec.
func fillTopic(broker, codec string, rows int) error {
	compression := kgo.NoCompression()
	if codec == "lz4" {
		compression = kgo.Lz4Compression()
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(broker), kgo.DefaultProduceTopic(codec), kgo.ProducerBatchCompression(compression))
	if err != nil {
		return err
	}
	defer client.Close()

	ctx := context.Background()
	if _, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, nil, codec); err != nil {
		return err
	}
	var produced kgo.FirstErrPromise
	for i := range rows {
		value := append(make([]byte, 0, 1100), '[')
		for len(value) < 970 {
			value = fmt.Appendf(value, `{"product":%d,"status":"shipped","price":%d},`, rand.IntN(100_000), rand.IntN(10_000))
		}
		client.Produce(ctx, &kgo.Record{Key: strconv.AppendInt(nil, int64(i), 10), Value: append(value, "{}]"...)}, produced.Promise())
	}
	return produced.Err()
}

// measureReplication prints a line, and returns the median of the records per CPU second.
func measureReplication(name, source, codec string, rows, rounds int) (float64, error) {
	target, err := startServer("replicator") // its own worker stays idle
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(target.dir)
	defer target.stop()

	c := &contestant{name: name, broker: target.broker}
	worker, err := c.startReplicationWorker(target)
	if err != nil {
		return 0, err
	}
	defer func() { _, _ = worker.Process.Kill(), worker.Wait() }()
	c.pids = func() []int { return append(descendants(worker.Process.Pid), worker.Process.Pid) }
	if c.admin, err = kadm.NewOptClient(kgo.SeedBrokers(target.broker), kgo.MetadataMinAge(10*time.Millisecond)); err != nil {
		return 0, err
	}
	defer c.admin.Close()

	var speeds, rates []float64
	var pluginMB float64
	for round := range rounds + 1 {
		alias := fmt.Sprint("round", round)
		if err := c.createWhenReady(api.CreateRequest{Name: alias, Config: c.replicationConfig(source, alias, codec)}); err != nil {
			return 0, err
		}
		result, err := c.awaitRows(alias+"."+codec, rows)
		if err != nil {
			return 0, err
		}
		speeds, rates = append(speeds, result.rowsPerSecond), append(rates, 1/result.cpuPerRow.Seconds())

		for _, pid := range descendants(worker.Process.Pid) {
			peak, _ := process.PeakResidentMB(pid) // 0 if it has just ended
			pluginMB = max(pluginMB, peak)
		}
		if _, err := c.rest.Delete(context.Background(), alias, api.DeleteOptions{}); err != nil {
			return 0, err
		}
	}

	speeds, rates = speeds[1:], rates[1:]
	fmt.Printf("  %-4s %-14s %7.0f records/s %7.0f per CPU second (%.0f to %.0f) %5.0f MB, a plugin's peak %.0f MB\n",
		codec, name, stats.Median(speeds), stats.Median(rates), slices.Min(rates), slices.Max(rates), c.residentMB, pluginMB)
	return stats.Median(rates), nil
}

func (c *contestant) startReplicationWorker(target *server) (*exec.Cmd, error) {
	if c.name == kafkaConnect { // MirrorMaker is on its class path
		return c.startJava(target.dir, []string{testenv.TempDir("psempty")})
	}

	rest := "127.0.0.1:" + strconv.Itoa(testenv.FreePort())
	c.rest = &api.Client{Base: "http://" + rest}
	worker := exec.Command(filepath.Join(target.bin, "penstock"), "worker",
		"--bootstrap-servers", target.broker, "--rest-listen", rest, "--log-level", "error")
	worker.Env = append(os.Environ(), "PENSTOCK_GROUP_ID=copy", "PENSTOCK_CONFIG_STORAGE_TOPIC=copy-configs",
		"PENSTOCK_OFFSET_STORAGE_TOPIC=copy-offsets", "PENSTOCK_STATUS_STORAGE_TOPIC=copy-status")
	worker.Stderr = os.Stderr
	return worker, worker.Start()
}

// replicationConfig returns the settings of the connector. They are the same for both workers, except that MirrorMaker's
// producer gets a batch size that costs it less CPU than its default.
func (c *contestant) replicationConfig(source, alias, codec string) map[string]string {
	config := map[string]string{
		"connector.class":                       "org.apache.kafka.connect.mirror.MirrorSourceConnector",
		"topics":                                codec,
		"source.cluster.alias":                  alias,
		"source.cluster.bootstrap.servers":      source,
		"target.cluster.bootstrap.servers":      c.broker,
		"replication.factor":                    "1",
		"offset-syncs.topic.replication.factor": "1",
		"producer.override.compression.type":    codec,
	}
	for _, converter := range []string{"key", "value", "header"} {
		config[converter+".converter"] = "org.apache.kafka.connect.converters.ByteArrayConverter"
	}
	if c.name == kafkaConnect {
		config["sync.topic.acls.enabled"], config["producer.override.batch.size"] = "false", "262144"
	}
	return config
}
