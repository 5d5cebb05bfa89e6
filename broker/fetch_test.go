package broker

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// endlessWait is a time to wait for fetches that must be answered earlier. A wireClient gives up long before.
const endlessWait = time.Hour

func TestFetchWaitsForMinBytesOrMaxWait(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	produceNumbered(t, b, "poll", 0, 1)
	const immediately, short, long = 0, 200 * time.Millisecond, endlessWait

	for name, c := range map[string]struct {
		offset    int64
		minBytes  int32
		maxWait   time.Duration
		waits     bool
		hasData   bool
		errorCode int16
	}{
		"there is enough":               {offset: 0, minBytes: 1, maxWait: long, hasData: true},
		"no minimum, with data":         {offset: 0, minBytes: 0, maxWait: long, hasData: true},
		"no minimum, at the end":        {offset: 1, minBytes: 0, maxWait: long},
		"no time to wait":               {offset: 1, minBytes: 1, maxWait: immediately},
		"nothing comes":                 {offset: 1, minBytes: 1, maxWait: short, waits: true},
		"there is less than wanted":     {offset: 0, minBytes: 100_000, maxWait: short, waits: true, hasData: true},
		"errors are answered instantly": {offset: 9, minBytes: 1, maxWait: long, errorCode: kerr.OffsetOutOfRange.Code},
	} {
		req := newFetchRequest("poll", c.offset, c.maxWait)
		req.MinBytes = c.minBytes
		began := time.Now()
		p := fetchResult(dial(t, b).mustRequest(req))
		took := time.Since(began)

		if p.ErrorCode != c.errorCode || len(p.RecordBatches) > 0 != c.hasData {
			t.Errorf("%s: error %d, %d bytes", name, p.ErrorCode, len(p.RecordBatches))
		}
		if c.waits && took < c.maxWait {
			t.Errorf("%s: it took %s", name, took)
		}
		if p.RecordBatches == nil || p.AbortedTransactions == nil {
			t.Errorf("%s: records or transactions are null, on which librdkafka fails", name)
		}
	}
}

func TestWaitingFetchIsAnsweredWhenRecordsCome(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	produceNumbered(t, b, "poll", 0, 1)
	c := dial(t, b)
	req := newFetchRequest("poll", 1, endlessWait)
	c.send(req)
	waitFor(t, "the fetch waits", func() bool { return b.store.WaitingReaders() == 1 })

	produceNumbered(t, b, "poll", 1, 2)
	resp, err := c.readResponse(req, c.correlationID)
	if err != nil {
		t.Fatal(err)
	}
	if len(fetchResult(resp).RecordBatches) == 0 {
		t.Error("it was answered without records")
	}
}

func TestWaitingFetchIsAnsweredWhenItsTopicIsDeleted(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	produceNumbered(t, b, "gone", 0, 1)
	c := dial(t, b)
	req := newFetchRequest("gone", 1, endlessWait)
	req.Version = 13
	req.Topics[0].TopicID = b.topics.Get("gone").ID
	c.send(req)
	waitFor(t, "the fetch waits", func() bool { return b.store.WaitingReaders() == 1 })

	if _, err := newAdmin(t, b).DeleteTopic(t.Context(), "gone"); err != nil {
		t.Fatal(err)
	}
	resp, err := c.readResponse(req, c.correlationID)
	if err != nil {
		t.Fatal(err)
	}
	if code := fetchResult(resp).ErrorCode; code != kerr.UnknownTopicID.Code {
		t.Errorf("error %d", code)
	}
}

func TestWaitingFetchIsAnsweredWhenTheBrokerCloses(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	produceNumbered(t, b, "parked", 0, 1)
	c := dial(t, b)
	req := newFetchRequest("parked", 1, endlessWait)
	c.send(req)
	waitFor(t, "the fetch waits", func() bool { return b.store.WaitingReaders() == 1 })

	stopBroker(t, b)
	resp, err := c.readResponse(req, c.correlationID)
	if err != nil {
		t.Fatal(err)
	}
	if code := fetchResult(resp).ErrorCode; code != 0 {
		t.Errorf("the fetch got error %d", code)
	}

	if _, err := b.Dial(context.Background(), "User:x"); !errors.Is(err, ErrNotRunning) {
		t.Errorf("connecting to a closed broker: %v", err)
	}
	if !errors.Is(b.Health(), ErrNotRunning) {
		t.Errorf("the health of a closed broker: %v", b.Health())
	}
}

// A client can ask for more bytes at least than it allows at most. It must get what fits, and soon.
func TestFetchWithMinBytesAboveItsLimitIsAnswered(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	client := newClient(t, b, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(20_000))
	for range 20 {
		record := &kgo.Record{Topic: "big", Value: make([]byte, 10_000)}
		if err := client.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	const limit = 30_000
	req := newFetchRequest("big", 0, endlessWait)
	req.MinBytes = 100_000
	req.Topics[0].Partitions[0].PartitionMaxBytes = limit
	p := fetchResult(dial(t, b).mustRequest(req))
	if n := len(p.RecordBatches); n == 0 || n > limit {
		t.Errorf("%d bytes", n)
	}
}

func TestRecreatedTopicHasNothingOfTheFirst(t *testing.T) {
	const producerID = 77
	dir := t.TempDir()
	b := startBroker(t, dir, nil)
	produceNumbered(t, b, "again", 0, 10)
	oldID := b.topics.Get("again").ID
	commitOffset(t, b, "g", "again", 0, 7)
	if p := dial(t, b).produce(newProduceRequest(9, -1, "again", idempotentBatch(t, producerID, 0))); p.ErrorCode != 0 {
		t.Fatalf("error %d", p.ErrorCode)
	}

	if _, err := newAdmin(t, b).DeleteTopic(t.Context(), "again"); err != nil {
		t.Fatal(err)
	}
	createTopic(t, b, "again", 1)
	// It does not know the sequence numbers of the first topic's producers, so any number can be the first.
	first := dial(t, b).produce(newProduceRequest(9, -1, "again", idempotentBatch(t, producerID, 5)))
	if first.ErrorCode != 0 || first.BaseOffset != 0 {
		t.Errorf("its first record: error %d, offset %d", first.ErrorCode, first.BaseOffset)
	}

	check := func(when string) {
		t.Helper()
		if b.topics.Get("again").ID == oldID {
			t.Errorf("%s: it has the id of the first", when)
		}
		if offsets := b.groups.FetchAllOffsets("g"); len(offsets) != 0 {
			t.Errorf("%s: it has committed offsets of the first: %v", when, offsets)
		}
		if records := consume(t, b, "again", 1); len(records) != 1 {
			t.Errorf("%s: it has %d records", when, len(records))
		}

		fetch := newFetchRequest("", 0, 0)
		fetch.Version, fetch.Topics[0].TopicID = 13, oldID
		if p := fetchResult(dial(t, b).mustRequest(fetch)); p.ErrorCode != kerr.UnknownTopicID.Code {
			t.Errorf("%s: a fetch with the old id: error %d", when, p.ErrorCode)
		}
		produce := newProduceRequest(13, -1, "", smallBatch(t))
		produce.Topics[0].TopicID = oldID
		if p := dial(t, b).produce(produce); p.ErrorCode != kerr.UnknownTopicID.Code {
			t.Errorf("%s: a produce with the old id: error %d", when, p.ErrorCode)
		}
	}
	check("at once")
	stopBroker(t, b)
	b = startBroker(t, dir, nil)
	check("after a restart")
}
