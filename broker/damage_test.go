package broker

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/repair"
)

// The damaged topic has two partitions with so many records. One record of partition 0 is damaged.
const (
	damagedTopic     = "flip"
	damagedOffset    = 40
	partitionRecords = 200
)

func damagedTopicValue(partition int32, offset int64) []byte {
	return fmt.Appendf(nil, "partition %d record %d;", partition, offset)
}

// makeDamagedLog writes some segments, stops the broker, and changes one bit of a record in the first
// segment. It returns the name of that file.
func makeDamagedLog(t *testing.T, dir string) string {
	t.Helper()
	b := startBroker(t, dir, nil)
	createTopic(t, b, damagedTopic, 2)
	client := newClient(t, b,
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	)
	for offset := range int64(partitionRecords) {
		for partition := range int32(2) {
			value := append(damagedTopicValue(partition, offset), make([]byte, 60_000)...)
			record := &kgo.Record{Topic: damagedTopic, Partition: partition, Value: value}
			if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	client.Close()
	stopBroker(t, b)

	file := filepath.Join(dir, "log", fmt.Sprintf("%020d.log", 0))
	content, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	position := bytes.Index(content, damagedTopicValue(0, damagedOffset))
	if position < 0 {
		t.Fatal("the record is not in the first segment")
	}
	content[position+1000] ^= 0x10
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// One flipped bit does not stop the broker from starting. Clients get an error for the damaged batch, and
// everything else. Health, the scrubber and `penstock log verify` name the place.
func TestFlippedBitOnlyAffectsItsBatch(t *testing.T) {
	dir := t.TempDir()
	file := makeDamagedLog(t, dir)
	isReported := func(b *Broker) bool {
		var storageError *store.StorageError
		err := b.Health()
		return errors.As(err, &storageError) && storageError.Reason == store.Damaged && strings.Contains(err.Error(), file)
	}

	// Without the scrubber, damage is found by reading.
	b := startBroker(t, dir, map[string]string{"log.scrub.io.max.bytes.per.second": "0"})
	if err := b.Health(); err != nil {
		t.Fatal(err)
	}
	checkDamagedFetches(t, b)
	if !isReported(b) {
		t.Fatalf("health after reading: %v", b.Health())
	}
	consumeDamagedTopic(t, b)
	stopBroker(t, b)

	b = startBroker(t, dir, map[string]string{"log.scrub.io.max.bytes.per.second": "1073741824"})
	waitFor(t, "the scrubber reports the damage", func() bool { return isReported(b) })
	stopBroker(t, b)

	report, err := repair.Verify(t.Context(), dir, datadir.Options{}, discardLogs())
	if err != nil {
		t.Fatal(err)
	}
	if len(report.Problems) != 1 || !strings.Contains(report.Problems[0], file) || len(report.Log.Damage) != 1 {
		t.Fatalf("verify reports %q", report.Problems)
	}
	damage := report.Log.Damage[0]
	if size := damage.To - damage.From; size < 60_000 || size > 61_000 {
		t.Fatalf("verify reports %d damaged bytes", size)
	}
}

// checkDamagedFetches checks what all versions of Fetch return for the damaged batch, and around it.
func checkDamagedFetches(t *testing.T, b *Broker) {
	t.Helper()
	c := dial(t, b)
	// fetch reads both partitions from an offset.
	fetch := func(version int16, offset int64) []kmsg.FetchResponseTopicPartition {
		req := newFetchRequest(damagedTopic, offset, 100*time.Millisecond)
		req.Version = version
		first := req.Topics[0].Partitions[0]
		first.PartitionMaxBytes = 100_000
		second := first
		second.Partition = 1
		req.Topics[0].Partitions = []kmsg.FetchRequestTopicPartition{first, second}
		return c.mustRequest(req).(*kmsg.FetchResponse).Topics[0].Partitions
	}
	checkRecord := func(version int16, p kmsg.FetchResponseTopicPartition, offset int64) {
		t.Helper()
		if p.ErrorCode != 0 || !bytes.Contains(p.RecordBatches, damagedTopicValue(p.Partition, offset)) {
			t.Fatalf("version %d, partition %d, offset %d: error %d with %d bytes",
				version, p.Partition, offset, p.ErrorCode, len(p.RecordBatches))
		}
	}

	for version := int16(4); version <= 12; version++ {
		for range 2 { // the answer is the same when it is read again
			partitions := fetch(version, damagedOffset)
			if p := partitions[0]; p.ErrorCode != kerr.InvalidRecord.Code || len(p.RecordBatches) > 0 {
				t.Fatalf("version %d: the damaged batch is answered with error %d and %d bytes",
					version, p.ErrorCode, len(p.RecordBatches))
			}
			checkRecord(version, partitions[1], damagedOffset)
		}

		before := fetch(version, damagedOffset-1)[0]
		checkRecord(version, before, damagedOffset-1)
		if bytes.Contains(before.RecordBatches, damagedTopicValue(0, damagedOffset)) {
			t.Fatalf("version %d: the damaged record was returned", version)
		}
		checkRecord(version, fetch(version, damagedOffset+1)[0], damagedOffset+1)
	}
}

// consumeDamagedTopic consumes both partitions with an ordinary client, which seeks over the damaged batch
// when it gets the error. It must get all other records.
func consumeDamagedTopic(t *testing.T, b *Broker) {
	t.Helper()
	start := kgo.NewOffset().At(0)
	client := newClient(t, b, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{damagedTopic: {0: start, 1: start}}))
	ctx := withTimeout(t, time.Minute)
	next := map[int32]int64{} // the next offset, by partition
	hasError := false

	for !hasError || next[0] < partitionRecords || next[1] < partitionRecords {
		fetches := client.PollFetches(ctx)
		fetches.EachError(func(topic string, partition int32, err error) {
			if !errors.Is(err, kerr.InvalidRecord) || topic != damagedTopic || partition != 0 {
				t.Fatalf("%s-%d: %v, at the offsets %v", topic, partition, err, next)
			}
			if !hasError {
				hasError = true
				behind := kgo.EpochOffset{Epoch: -1, Offset: damagedOffset + 1}
				client.SetOffsets(map[string]map[int32]kgo.EpochOffset{damagedTopic: {0: behind}})
			}
		})
		fetches.EachRecord(func(r *kgo.Record) {
			if r.Partition == 0 && next[0] == damagedOffset {
				next[0]++
			}
			if r.Offset != next[r.Partition] {
				t.Fatalf("partition %d: offset %d, want %d", r.Partition, r.Offset, next[r.Partition])
			}
			next[r.Partition]++
		})
	}
}
