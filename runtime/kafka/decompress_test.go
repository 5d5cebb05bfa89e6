package kafka

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/kafkaclient"
)

// emptyRecords returns encoded records without key and value, each of which has a number of empty headers.
func emptyRecords(records, headers int) []byte {
	emptyHeaders := bytes.Repeat([]byte{0, 1}, headers)
	var all, record []byte
	for i := range records {
		record = binary.AppendVarint(append(record[:0], 0, 0), int64(i)) // attributes and time, then the offset
		record = append(record, 1, 1)
		record = binary.AppendVarint(record, int64(headers))
		all = binary.AppendVarint(all, int64(len(record)+len(emptyHeaders)))
		all = append(append(all, record...), emptyHeaders...)
	}
	return all
}

func TestBatchesThatTakeTooMuchMemoryAreRefused(t *testing.T) {
	decompressor := newOfflineClients(t).decompressor
	compressor, err := kgo.DefaultCompressor(kgo.SnappyCompression())
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name      string
		records   []byte
		isRefused bool
	}{
		{"one record with 30 million headers", emptyRecords(1, 30_000_000), true},
		{"700,000 records", emptyRecords(700_000, 0), true},
		{"40,000 records with 100 headers", emptyRecords(40_000, 100), true},
		{"600,000 records", emptyRecords(600_000, 0), false},
		{"damaged record", append(binary.AppendVarint(nil, 8<<20), make([]byte, 8<<20)...), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			compressed, codec := compressor.Compress(new(bytes.Buffer), c.records)
			got, err := decompressor.Decompress(compressed, codec)
			if errors.Is(err, kgo.ErrMaxDecompress) != c.isRefused {
				t.Fatalf("got %v, want it refused: %v", err, c.isRefused)
			}
			if !c.isRefused && !bytes.Equal(got, c.records) {
				t.Errorf("%d bytes came back, want %d: %v", len(got), len(c.records), err)
			}
		})
	}
}

func newOfflineClients(t *testing.T) *Clients {
	t.Helper()
	clients, err := New(Config{Bootstrap: []string{"127.0.0.1:1"}}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return clients
}

func TestZstdOfTheHighestLevelIsRead(t *testing.T) {
	const magic, window128MiB, lastRawBlock = "\x28\xb5\x2f\xfd", "\x00\x88", "\x29\x00\x00"

	got, err := newOfflineClients(t).decompressor.Decompress([]byte(magic+window128MiB+lastRawBlock+"hello"), kgo.CodecZstd)

	if string(got) != "hello" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestLZ4FramesNameTheirSizeAndComeBack(t *testing.T) {
	clients := newOfflineClients(t)
	for _, count := range []int{100_000, 1, 1000} {
		records := emptyRecords(count, 1)

		frame, codec := lz4Compressor{}.Compress(new(bytes.Buffer), records)
		got, err := clients.decompressor.Decompress(frame, codec)

		if err != nil || !bytes.Equal(got, records) || kafkaclient.LZ4ContentSize(frame) != uint64(len(records)) {
			t.Errorf("%d bytes: the frame names %d, and %d came back: %v", len(records), kafkaclient.LZ4ContentSize(frame), len(got), err)
		}
		clients.records.PutDecompressBytes(got)
	}
}

func TestFetchLimitsFollowTheCompression(t *testing.T) {
	sizer := &kafkaclient.FetchSizer{Limit: maxFetchPerBroker}
	client, err := newOfflineClients(t).Raw("test", kgo.WithHooks(sizer))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	for _, ratio := range []int{32, 1} {
		batch := kgo.FetchBatchMetrics{CompressedBytes: maxFetchPerBroker / ratio, UncompressedBytes: maxFetchPerBroker}
		sizer.OnFetchBatchRead(kgo.BrokerMetadata{}, "t", 0, batch)

		if got := client.OptValue(kgo.FetchMaxPartitionBytes); got != int32(maxFetchPerPartition/ratio) {
			t.Errorf("with a ratio of %d the limit is %v", ratio, got)
		}
	}
}
