package topics

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka/table"
)

func TestAStoredPartitionKeepsTheBytesOfItsKey(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	offsets, err := OpenOffsets(ctx, clients, topicSpec("offsets", 5), discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer offsets.Close()
	javaKey := `["c",{"z":"<&>","a":1}]` // in the order of a Java map, not sorted
	stored := table.Record{Key: []byte(javaKey), Value: []byte(`{"position":1}`)}
	if err := offsets.table.WriteApplied(ctx, stored); err != nil {
		t.Fatal(err)
	}

	records, err := offsets.Records("c", []SourceOffset{
		{Partition: json.RawMessage(`{"a": 1, "z": "<&>"}`), Offset: json.RawMessage(`{"position":2}`)},
	})
	if err != nil || len(records) != 1 {
		t.Fatal(records, err)
	}
	if r := records[0]; string(r.Key) != javaKey || r.Topic != "offsets" || r.Partition != -1 {
		t.Errorf("the record has key %s, topic %s and partition %d", r.Key, r.Topic, r.Partition)
	}

	if err := offsets.table.WriteApplied(ctx, table.Record{Key: records[0].Key, Value: records[0].Value}); err != nil {
		t.Fatal(err)
	}
	if got, err := offsets.Committed(ctx, "c"); err != nil || len(got) != 1 || string(got[0].Offset) != `{"position":2}` {
		t.Errorf("committed are %v, %v", got, err)
	}
}

func TestTheNewestOffsetCountsAfterTheTopicHasGrown(t *testing.T) {
	key, now := []byte(`["c",{"a":1}]`), time.Now()
	older := &kgo.Record{Key: key, Value: []byte(`{"at":1}`), Partition: 15, Offset: 9, Timestamp: now}
	newer := &kgo.Record{Key: key, Value: []byte(`{"at":2}`), Partition: 5, Offset: 0, Timestamp: now.Add(time.Second)}

	for _, records := range [][]*kgo.Record{{older, newer}, {newer, older}} {
		offsets := &Offsets{connectors: map[string]map[string]storedOffset{}}
		for _, r := range records {
			offsets.apply(r)
		}

		if got := offsets.connectors["c"][`{"a":1}`].Offset; string(got) != `{"at":2}` {
			t.Errorf("with partition %d read first, the offset is %s", records[0].Partition, got)
		}
	}
}

func TestKeysOfNewPartitions(t *testing.T) {
	offsets := &Offsets{}

	key, err := offsets.recordKey("new <&>", json.RawMessage(`{"f": "/tmp/x"}`))
	if err != nil || string(key) != `["new <&>",{"f":"/tmp/x"}]` {
		t.Errorf("the key is %s, %v", key, err)
	}

	_, err = offsets.Records("c", []SourceOffset{{Partition: json.RawMessage(`[1]`)}})
	if err == nil || !strings.Contains(err.Error(), "flat JSON object") {
		t.Errorf("a partition that is no object: %v", err)
	}
}

// TestCommittedOffsetsAfterAnOpenTransactionAreSeen has a task that was stopped in the midst of a
// transaction. What another task committed after it began is seen; what was aborted, or is not committed yet, is
// not.
func TestCommittedOffsetsAfterAnOpenTransactionAreSeen(t *testing.T) {
	ctx := testContext(t)
	_, clients := kafkatest.NewCluster(t)
	offsets, err := OpenOffsets(ctx, clients, topicSpec("offsets", 1), discardLog)
	if err != nil {
		t.Fatal(err)
	}
	defer offsets.Close()

	newProducer := func(transactionalID string) *kgo.Client {
		t.Helper()
		producer, err := clients.TransactionalProducer(transactionalID, nil, transactionalID)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(producer.Close)
		return producer
	}
	begin := func(producer *kgo.Client, connector string, offset SourceOffset) {
		t.Helper()
		records, err := offsets.Records(connector, []SourceOffset{offset})
		if err != nil {
			t.Fatal(err)
		}
		records[0].Partition = 0
		if err := producer.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := producer.ProduceSync(ctx, records...).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	end := func(producer *kgo.Client, how kgo.TransactionEndTry) {
		t.Helper()
		if err := producer.EndTransaction(ctx, how); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(connector string, want ...string) {
		t.Helper()
		committed, err := offsets.Committed(ctx, connector)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, o := range committed {
			got = append(got, string(o.Partition)+" "+string(o.Offset))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatal(connector, diff)
		}
	}
	offset := func(partition, value string) SourceOffset {
		o := SourceOffset{Partition: json.RawMessage(partition)}
		if value != "" {
			o.Offset = json.RawMessage(value)
		}
		return o
	}

	frozen, live := newProducer("frozen"), newProducer("live")
	begin(live, "c", offset(`{"f":"deleted"}`, `{"n":1}`))
	end(live, kgo.TryCommit)
	begin(frozen, "other", offset(`{"f":"x"}`, `{"n":1}`))
	begin(live, "c", offset(`{"f":"a"}`, `{"n":1}`))
	end(live, kgo.TryCommit)
	begin(live, "c", offset(`{"f":"a"}`, `{"n":2}`))
	end(live, kgo.TryCommit)
	begin(live, "c", offset(`{"f":"a"}`, `{"n":3}`))
	end(live, kgo.TryAbort)
	begin(live, "c", offset(`{"f":"deleted"}`, ""))
	end(live, kgo.TryCommit)
	expect("c", `{"f":"a"} {"n":2}`)
	expect("other")

	end(frozen, kgo.TryCommit)
	expect("other", `{"f":"x"} {"n":1}`)
	expect("c", `{"f":"a"} {"n":2}`)
}

func TestTheOwnTopicOfAConnectorCannotFillTheMemoryOrTheLog(t *testing.T) {
	var log strings.Builder
	charged := 0
	o := &Offsets{
		log:        slog.New(slog.NewTextHandler(&log, nil)),
		owner:      &OffsetsOwner{Connector: "own", Charge: func(bytes int) { charged += bytes }},
		connectors: map[string]map[string]storedOffset{},
	}
	write := func(count int, key func(i int) string) {
		for i := range count {
			o.apply(&kgo.Record{Key: []byte(key(i)), Value: make([]byte, 1<<20)})
		}
	}

	write(100, func(int) string { return "no key" })
	write(100, func(i int) string { return fmt.Sprintf(`["other",{"p":%d}]`, i) })
	write(100, func(int) string { return `["own",{"p":0}]` })
	if lines := strings.Count(log.String(), "\n"); lines != 3 || o.isTooLarge || charged>>20 != 1 {
		t.Fatalf("%d lines were logged, and %d bytes are charged", lines, charged)
	}

	write(100, func(i int) string { return fmt.Sprintf(`["own",{"p":%d}]`, i) })
	if !o.isTooLarge || charged > maxOwnOffsetBytes {
		t.Fatalf("%d bytes are charged", charged)
	}
}

func TestHugeKeysAreNotDecoded(t *testing.T) {
	for _, size := range []int{maxPartitionBytes, 10 * maxPartitionBytes} {
		key := `["own",{"a":[` + strings.Repeat("0,", size/2) + `0]}]`

		_, _, _, err := decodeOffset(&kgo.Record{Key: []byte(key)})

		if err == nil || !strings.Contains(err.Error(), "the limit is") {
			t.Errorf("a key of %d bytes gives %v", len(key), err)
		}
	}
}
