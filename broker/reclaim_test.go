package broker

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
)

// The topics of the test, and the group that commits offsets.
const (
	limitedTopic   = "small" // keeps 200 KB
	compactedTopic = "table"
	abortedTopic   = "txns" // compacted; every second transaction is aborted
	foreverTopic   = "ever" // keeps everything
	offsetGroup    = "readers"
)

// With retention, compaction and transactions, the broker deletes the first segments of the log. When the
// index is lost afterwards, it must be rebuilt from what is left, and nothing that clients see may change.
func TestIndexIsRebuiltAfterSegmentsWereDeleted(t *testing.T) {
	if testing.Short() {
		t.Skip("fills and empties a log")
	}
	dir := t.TempDir()
	b := startBroker(t, dir, map[string]string{
		"log.segment.bytes":               "4194304",
		"log.retention.check.interval.ms": "100",
		"log.cleaner.backoff.ms":          "100",
		"log.cleaner.min.dirty.bytes":     "1",
	})
	createTopic(t, b, limitedTopic, 1, "retention.bytes", "200000")
	createTopic(t, b, compactedTopic, 1, "cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0.1")
	createTopic(t, b, abortedTopic, 1,
		"cleanup.policy", "compact", "delete.retention.ms", "0", "min.cleanable.dirty.ratio", "0.01")
	createTopic(t, b, foreverTopic, 1, "retention.ms", "-1")
	lastValues := fillSegments(t, b)

	firstSegment := filepath.Join(dir, "log", fmt.Sprintf("%020d.log", 0))
	waitFor(t, "the first segment is deleted", func() bool { _, err := os.Stat(firstSegment); return os.IsNotExist(err) })
	waitFor(t, "the table is compacted", func() bool { return len(readTopic(t, b, compactedTopic)) < 2*len(lastValues) })
	stopBroker(t, b)

	// From here on there is no maintenance, so that nothing changes between the comparisons.
	withoutMaintenance := map[string]string{
		"log.segment.bytes":               "4194304",
		"log.retention.check.interval.ms": "3600000",
		"log.cleaner.backoff.ms":          "3600000",
	}
	b = startBroker(t, dir, withoutMaintenance)
	before := readEverything(t, b)
	for key, value := range lastValues {
		isLast := func(record string) bool { return strings.HasSuffix(record, " "+key+"="+value) }
		if !slices.ContainsFunc(before.records[compactedTopic], isLast) {
			t.Fatalf("the last value of %s is lost", key)
		}
	}
	committed := before.records[abortedTopic]
	if len(committed) == 0 || !strings.HasSuffix(committed[len(committed)-1], "committed59") {
		t.Fatalf("the committed transactions are %v", committed)
	}
	if slices.ContainsFunc(committed, func(record string) bool { return strings.Contains(record, "aborted") }) {
		t.Fatalf("aborted transactions are visible: %v", committed)
	}
	stopBroker(t, b)

	keys := readStableKeys(t, dir)
	if err := os.RemoveAll(filepath.Join(dir, "index")); err != nil {
		t.Fatal(err)
	}
	if err := Reindex(t.Context(), dir, discardLogs()); err != nil {
		t.Fatal(err)
	}
	if rebuilt := readStableKeys(t, dir); len(keys) < 10 || !maps.Equal(keys, rebuilt) {
		t.Fatalf("the index had %d keys; the rebuilt one differs:\n%s", len(keys), cmp.Diff(keys, rebuilt))
	}
	b = startBroker(t, dir, withoutMaintenance)
	if diff := cmp.Diff(before, readEverything(t, b), cmp.AllowUnexported(brokerContent{})); diff != "" {
		t.Fatalf("after the index was rebuilt:\n%.3000s", diff)
	}
}

// fillSegments produces to all topics and commits offsets. It returns the last value of each key of the
// compacted topic, as readTopic shows it.
func fillSegments(t *testing.T, b *Broker) map[string]string {
	t.Helper()
	client := newClient(t, b, kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	transactional := newClient(t, b, kgo.TransactionalID("writer"))
	defer transactional.Close()

	lastValues := map[string]string{}
	for i := range 60 {
		records := []*kgo.Record{{Topic: foreverTopic, Key: fmt.Append(nil, i), Value: []byte("stays")}}
		for j := range 100 {
			records = append(records, &kgo.Record{Topic: limitedTopic, Value: randomLetters(2000)})
			key, value := fmt.Sprint("k", rand.IntN(200)), fmt.Sprintf("%d-%d %s", i, j, randomLetters(200))
			records = append(records, &kgo.Record{Topic: compactedTopic, Key: []byte(key), Value: []byte(value)})
			lastValues[key] = value[:shownValueLength]
		}
		if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
			t.Fatal(err)
		}

		mustCommit := i%2 == 1
		value := fmt.Sprint("aborted", i)
		if mustCommit {
			value = fmt.Sprint("committed", i)
		}
		if err := transactional.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		record := &kgo.Record{Topic: abortedTopic, Key: []byte("one"), Value: []byte(value)}
		if err := transactional.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
		if err := transactional.EndTransaction(t.Context(), kgo.TransactionEndTry(mustCommit)); err != nil {
			t.Fatal(err)
		}

		offsets := kadm.Offsets{}
		offsets.AddOffset(foreverTopic, 0, int64(i), -1)
		if err := kadm.NewClient(client).CommitAllOffsets(t.Context(), offsetGroup, offsets); err != nil {
			t.Fatal(err)
		}
	}
	return lastValues
}

func randomLetters(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte('a' + rand.IntN(26))
	}
	return b
}

// brokerContent is what clients see of a broker.
type brokerContent struct {
	records  map[string][]string // by topic
	settings []string            // that were set on topics
	offset   int64               // committed by offsetGroup
}

func readEverything(t *testing.T, b *Broker) brokerContent {
	t.Helper()
	content := brokerContent{records: map[string][]string{}}
	topics := []string{limitedTopic, compactedTopic, abortedTopic, foreverTopic}
	for _, topic := range topics {
		content.records[topic] = readTopic(t, b, topic)
	}

	admin := newAdmin(t, b)
	described, err := admin.DescribeTopicConfigs(t.Context(), topics...)
	if err != nil {
		t.Fatal(err)
	}
	for _, topic := range described {
		for _, config := range topic.Configs {
			if config.Source == kmsg.ConfigSourceDynamicTopicConfig {
				setting := fmt.Sprintf("%s %s=%s", topic.Name, config.Key, config.MaybeValue())
				content.settings = append(content.settings, setting)
			}
		}
	}

	offsets, err := admin.FetchOffsets(t.Context(), offsetGroup)
	if err != nil {
		t.Fatal(err)
	}
	committed, _ := offsets.Lookup(foreverTopic, 0)
	content.offset = committed.At
	return content
}

// shownValueLength is how much readTopic shows of a value.
const shownValueLength = 20

// readTopic returns the committed records of a topic, as offset, key and the beginning of the value.
func readTopic(t *testing.T, b *Broker, topic string) []string {
	t.Helper()
	client := newClient(t, b,
		kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.KeepControlRecords(), // the last record may be one
	)
	defer client.Close()
	starts, err := kadm.NewClient(client).ListStartOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	start, _ := starts.Lookup(topic, 0)
	end := endOffset(b, topic)

	var records []string
	ctx := withTimeout(t, time.Minute)
	for next := start.Offset; next < end; {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("%s: at %d of %d: %v", topic, next, end, err)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			if !r.Attrs.IsControl() {
				records = append(records, fmt.Sprintf("%d %s=%.*s", r.Offset, r.Key, shownValueLength, r.Value))
			}
		})
	}
	return records
}

// readStableKeys returns the keys in the index of a stopped broker that must be the same when it is rebuilt.
// Others have places in the log, or hints that may differ.
func readStableKeys(t *testing.T, dir string) map[string]string {
	t.Helper()
	db, err := index.Open(index.Options{
		Dir:           filepath.Join(dir, "index"),
		MemTableBytes: 1 << 20,
		CacheBytes:    1 << 20,
		Log:           discardLogs(),
	})
	if err != nil {
		t.Fatal(err)
	}
	it, err := db.Iter([]byte{0}, nil)
	if err != nil {
		t.Fatal(err)
	}

	keys := map[string]string{}
	for ok := it.First(); ok; ok = it.Next() {
		switch index.Prefix(it.Key()[0]) {
		case index.PrefixCheckpoint, index.PrefixBatch, index.PrefixSegment, index.PrefixHead:
		default:
			keys[string(it.Key())] = string(it.Value())
		}
	}

	// A stored head may lack the newest batches of its queue, so heads are compared as a start reads them.
	reader := batches.Reader{Index: db}
	err = reader.EachHead(func(q queue.ID, head *index.Head, _ []index.Entry) error {
		keys[fmt.Sprint("head ", q)] = fmt.Sprintf("%+v", *head)
		return nil
	})
	if err := errors.Join(err, it.Close(), db.Close()); err != nil {
		t.Fatal(err)
	}
	return keys
}
