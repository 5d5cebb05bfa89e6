package kafka

import (
	"context"
	"encoding/binary"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/kafkaclient"
)

func TestAFetchOfManyLargeBatchesComesInPartsAndLosesNothing(t *testing.T) {
	const batches, size = 14, 15 << 20
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	clients, err := New(Config{Bootstrap: cluster.ListenAddrs()}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	producer, err := clients.Raw("producer", kgo.ProducerBatchCompression(kgo.ZstdCompression()), kgo.ProducerBatchMaxBytes(2*size))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	large := make([]byte, size)
	for range batches {
		if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: large}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	consumer, err := clients.Raw("consumer", kgo.ConsumeTopics("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer consumer.Close()

	for next := int64(0); next < batches; {
		fetches := Poll(ctx, consumer, 0)
		if err := fetches.Err(); err != nil || fetches.NumRecords() > MaxDecompressed/size+1 {
			t.Fatalf("a poll has returned %d records (%v)", fetches.NumRecords(), err)
		}
		for record := range fetches.RecordsAll() {
			if record.Offset != next {
				t.Fatalf("got offset %d, want %d", record.Offset, next)
			}
			next++
		}
	}
}

// unchanged is a decompressor for batches that have not become smaller.
type unchanged struct{}

func (unchanged) Decompress(batch []byte, _ kgo.CompressionCodecType) ([]byte, error) {
	return batch, nil
}

func TestHeadersCountHoweverBadlyTheyAreCompressed(t *testing.T) {
	const headers = 450_000
	record := append(binary.AppendVarint([]byte{0, 0, 0, 1, 1}, headers), make([]byte, 2*headers)...)
	batch := append(binary.AppendVarint(nil, int64(len(record))), record...)
	limit := kafkaclient.FetchBudget{Decompressor: unchanged{}}

	batches := 0
	for ; ; batches++ {
		if _, err := limit.Decompress(batch, kgo.CodecZstd); err != nil {
			break
		}
	}

	if want := MaxDecompressed/(headers*kafkaclient.HeaderMemory) + 1; batches != want {
		t.Errorf("a fetch has %d batches, want %d", batches, want)
	}
}

type refusing struct{}

func (refusing) Decompress([]byte, kgo.CompressionCodecType) ([]byte, error) {
	return nil, kgo.ErrMaxDecompress
}

func TestABatchThatIsRefusedEndsItsFetch(t *testing.T) {
	limit := kafkaclient.FetchBudget{Decompressor: refusing{}}

	_, first := limit.Decompress(nil, kgo.CodecZstd)
	_, second := limit.Decompress(nil, kgo.CodecZstd)

	if !errors.Is(first, kgo.ErrMaxDecompress) || !errors.Is(second, kafkaclient.ErrFetchIsCut) {
		t.Errorf("got %v and %v", first, second)
	}
}
