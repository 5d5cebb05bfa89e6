package kafkaclient

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/limits/lz4check"
)

// MaxDecompressed is how many bytes a fetched batch may have after it is decompressed.
const MaxDecompressed = 64 << 20

// A record needs only seven bytes and a header only two, which are next to nothing when they are compressed. But each
// takes much more memory when it is decoded, so a batch of a few KB could take gigabytes. The bundled broker refuses
// such a batch, by the same numbers. Other brokers may have one, and so may older data.
const (
	RecordMemory   = 200 // that the client needs for each record, besides its bytes
	HeaderMemory   = 40  // that the client needs for each header, besides its bytes
	maxBatchMemory = 2 * MaxDecompressed

	// harmlessSize is the size up to which no batch can take maxBatchMemory: a record takes less than 32 times its
	// bytes.
	harmlessSize = maxBatchMemory / 32
)

// decompressor is the decompressor of the client library, but it refuses batches that would take too much memory when
// they are decoded. The client handles them like batches that are too large.
type decompressor struct{ kgo.Decompressor }

// NewDecompressor wraps the decompressor of a client. That one limits the decompressed size.
func NewDecompressor(client *kgo.Client) (kgo.Decompressor, error) {
	value := client.OptValue(kgo.WithDecompressor)
	library, ok := value.(kgo.Decompressor)
	if !ok {
		return nil, fmt.Errorf("the Kafka client's decompressor is a %T", value)
	}
	return decompressor{library}, nil
}

// Decompress returns the records of a batch.
func (d decompressor) Decompress(compressed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if codec == kgo.CodecLz4 {
		if err := lz4check.Check(compressed); err != nil {
			return nil, fmt.Errorf("%w: %w", kgo.ErrMaxDecompress, err)
		}
	}

	records, err := d.Decompressor.Decompress(compressed, codec)
	if errors.Is(err, zstd.ErrWindowSizeExceeded) {
		records, err = decompressLargeWindow(compressed)
	}
	if err != nil || len(records) <= harmlessSize {
		return records, err
	}
	if DecodingMemory(records) > maxBatchMemory {
		return nil, fmt.Errorf("%w: its records and headers are too many", kgo.ErrMaxDecompress)
	}
	return records, nil
}

// maxZstdWindow is the window of zstd's highest level, which Java's producer declares for the smallest batch, too.
const maxZstdWindow = 128 << 20

var largeWindowDecoder = sync.OnceValues(func() (*zstd.Decoder, error) {
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxZstdWindow))
})

// decompressLargeWindow decompresses zstd whose window is larger than MaxDecompressed, which the library refuses.
func decompressLargeWindow(compressed []byte) ([]byte, error) {
	decoder, err := largeWindowDecoder()
	if err != nil {
		return nil, err
	}

	records, err := decoder.DecodeAll(compressed, nil)
	if errors.Is(err, zstd.ErrDecoderSizeExceeded) || len(records) > MaxDecompressed {
		return nil, kgo.ErrMaxDecompress
	}
	return records, err
}

// DecodingMemory returns what records take besides their bytes when they are decoded. It stops above maxBatchMemory, and at
// the first damaged record, as the client does.
func DecodingMemory(records []byte) (memory int64) {
	for len(records) > 0 && memory <= maxBatchMemory {
		size, n := binary.Varint(records)
		if n <= 0 || size < 1 || size > int64(len(records)-n) {
			break
		}
		record := records[n : n+int(size)]
		records = records[n+int(size):]

		memory += RecordMemory + HeaderMemory*headerCount(record)
	}
	return memory
}

// headerCount returns how many headers a record has by its own account, or 0 if it is damaged.
func headerCount(record []byte) int64 {
	rest := record[1:] // after the attributes

	for range 2 { // the deltas of time and offset
		_, n := binary.Varint(rest)
		if n <= 0 {
			return 0
		}
		rest = rest[n:]
	}

	for range 2 { // key and value
		size, n := binary.Varint(rest)
		if n <= 0 || size > int64(len(rest)-n) {
			return 0
		}
		rest = rest[n+int(max(size, 0)):]
	}

	count, n := binary.Varint(rest)
	if n <= 0 || count < 0 || count > int64(len(rest)) {
		return 0
	}
	return count
}
