package broker

import (
	"encoding/binary"
	"io"
	"runtime"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/batch"
)

func TestOnlyAFewResponsesOfAUserHoldALargeBatch(t *testing.T) {
	b := startBroker(t, t.TempDir(), map[string]string{"message.max.bytes": "4000000", "log.segment.bytes": "33554432"})
	producer := newClient(t, b, kgo.ProducerBatchMaxBytes(4_000_000), kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "large", Value: make([]byte, 3<<20)}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	connect := func() *wireClient { // inside the process, where no batch is sent from its file
		conn, err := b.Dial(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return &wireClient{t: t, conn: conn}
	}
	req := newFetchRequest("large", 0, 10*time.Millisecond)
	req.MaxBytes = 1 << 20

	var slow *wireClient
	for range runtime.GOMAXPROCS(0) {
		slow = connect()
		slow.send(req)
		if _, err := io.ReadFull(slow.conn, make([]byte, 4)); err != nil {
			t.Fatal(err)
		}
	}
	if p := fetchResult(connect().mustRequest(req)); p.ErrorCode != 0 || len(p.RecordBatches) > 0 {
		t.Errorf("without a turn: error %d, %d bytes", p.ErrorCode, len(p.RecordBatches))
	}

	slow.conn.Close()
	req.MaxWaitMillis = int32(endlessWait.Milliseconds())
	if p := fetchResult(connect().mustRequest(req)); len(p.RecordBatches) < 3<<20 {
		t.Errorf("after a slow client has left: error %d, %d bytes", p.ErrorCode, len(p.RecordBatches))
	}
}

func TestBatchesOfTheUsualSizeNeedATurnWhenTheMemoryIsUsedUp(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	producer := newClient(t, b, kgo.ProducerBatchCompression(kgo.NoCompression()))
	const size, budget = 900 << 10, 128 << 20
	if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "usual", Value: make([]byte, size)}).FirstErr(); err != nil {
		t.Fatal(err)
	}

	held := 0
	for range 200 + runtime.GOMAXPROCS(0) {
		slow := dialInProcess(t, b)
		slow.send(newFetchRequest("usual", 0, time.Millisecond))
		var length int32
		if err := binary.Read(slow.conn, binary.BigEndian, &length); err != nil {
			t.Fatal(err)
		}
		held += int(length)
	}

	if held < budget-size || held > budget+(runtime.GOMAXPROCS(0)+2)*size {
		t.Errorf("responses that are not read hold %d MiB", held>>20)
	}
}

func TestALongProduceRequestDoesNotHoldUpTheStop(t *testing.T) {
	b := startBroker(t, t.TempDir(), nil)
	createTopic(t, b, "long", 1)
	large := buildBatch(t, new(batch.Builder).Add(batch.Record{Value: make([]byte, 200<<10)}))
	bomb := buildBatch(t, (&batch.Builder{Codec: batch.Zstd}).Add(batch.Record{Value: make([]byte, 16<<20)}))

	// The first batch is appended when the second one has been checked. The others take many minutes.
	req := newProduceRequest(9, 1, "long", large)
	partitions := &req.Topics[0].Partitions
	*partitions = append(*partitions, (*partitions)[0])
	for range 20_000 {
		*partitions = append(*partitions, kmsg.ProduceRequestTopicPartition{Records: bomb})
	}
	dial(t, b).send(req)
	waitFor(t, "the request has begun", func() bool { return endOffset(b, "long") > 0 })

	stopBroker(t, b)
}
