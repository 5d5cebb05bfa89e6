package broker

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/internal/test/tier"
)

// TestListOffsetsAgainstAModel compares ListOffsets with a model that knows the timestamp of every record.
// The records have random timestamps, all codecs and both types of timestamps. In the end the first third of
// them is deleted.
func TestListOffsetsAgainstAModel(t *testing.T) {
	tier.In(t, tier.Full)
	b := startBroker(t, t.TempDir(), nil)
	for _, timestampType := range []string{"CreateTime", "LogAppendTime"} {
		topic := "times-" + timestampType
		createTopic(t, b, topic, 1, "message.timestamp.type", timestampType)
		for i := range 40 {
			produceRandomTimes(t, b, topic, codecs[i%len(codecs)])
		}

		records := consume(t, b, topic, int(endOffset(b, topic)))
		compareOffsets(t, b, topic, records)

		logStart := len(records) / 3
		offsets := kadm.Offsets{}
		offsets.AddOffset(topic, 0, int64(logStart), -1)
		if _, err := newAdmin(t, b).DeleteRecords(t.Context(), offsets); err != nil {
			t.Fatal(err)
		}
		compareOffsets(t, b, topic, records[logStart:])
	}
}

// produceRandomTimes produces a batch of records whose timestamps are random.
func produceRandomTimes(t *testing.T, b *Broker, topic string, codec kgo.CompressionCodec) {
	t.Helper()
	var records []*kgo.Record
	for range 1 + rand.IntN(20) {
		records = append(records, &kgo.Record{
			Topic:     topic,
			Value:     []byte("penstock penstock penstock"),
			Timestamp: time.UnixMilli(1000 + rand.Int64N(1000)),
		})
	}
	client := newClient(t, b, kgo.ProducerBatchCompression(codec))
	defer client.Close()
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

// compareOffsets compares ListOffsets with what follows from the records of a topic.
func compareOffsets(t *testing.T, b *Broker, topic string, records []*kgo.Record) {
	t.Helper()
	c := dial(t, b)
	check := func(version int16, asked, wantOffset, wantTimestamp int64) {
		t.Helper()
		resp := c.mustRequest(newListOffsetsRequest(version, topic, 0, asked))
		p := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0]
		if p.ErrorCode != 0 || p.Offset != wantOffset || p.Timestamp != wantTimestamp {
			t.Errorf("%s, version %d, timestamp %d: offset %d with timestamp %d, want %d with %d; error %d",
				topic, version, asked, p.Offset, p.Timestamp, wantOffset, wantTimestamp, p.ErrorCode)
		}
	}
	timestamp := func(r *kgo.Record) int64 { return r.Timestamp.UnixMilli() }

	first, last := records[0], records[len(records)-1]
	latest := first
	for _, r := range records {
		if timestamp(r) > timestamp(latest) {
			latest = r
		}
	}
	check(10, -1, last.Offset+1, -1)
	check(10, -2, first.Offset, -1)
	check(10, -3, latest.Offset, timestamp(latest))
	check(10, -4, first.Offset, -1)
	check(10, -5, -1, -1)

	times := []int64{
		0, 1, 1 << 60,
		timestamp(latest), timestamp(latest) + 1,
		timestamp(first), timestamp(first) - 1,
		timestamp(last),
	}
	for range 200 {
		times = append(times, timestamp(records[rand.IntN(len(records))])+rand.Int64N(3)-1)
	}
	for i, asked := range times {
		wantOffset, wantTimestamp := int64(-1), int64(-1)
		for _, r := range records {
			if timestamp(r) >= asked {
				wantOffset, wantTimestamp = r.Offset, timestamp(r)
				break
			}
		}
		check([]int16{1, 3, 6, 10}[i%4], asked, wantOffset, wantTimestamp)
	}
}
