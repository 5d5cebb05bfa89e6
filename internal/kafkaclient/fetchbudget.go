package kafkaclient

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// FetchBudget limits what one client decompresses of the answer to a fetch. Brokers count compressed bytes, so an answer
// can have hundreds of batches that take MaxDecompressed each. When the budget is used up, the client gets an error for the next
// batch. It keeps the records before that batch, and fetches the rest again.
type FetchBudget struct {
	kgo.Decompressor

	// Since the last answer:
	used    atomic.Int64 // bytes of records
	decoded atomic.Int64 // what they take besides; see DecodingMemory
}

// ErrFetchIsCut is the error for a batch beyond the budget.
var ErrFetchIsCut = errors.New("the rest of the fetch is too large for now")

// OnBrokerRead is called by the client for each answer, before it is decoded.
func (b *FetchBudget) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() {
		b.used.Store(0)
		b.decoded.Store(0)
	}
}

// Decompress returns the records of a batch.
func (b *FetchBudget) Decompress(compressed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if max(b.used.Load(), b.decoded.Load()) >= MaxDecompressed {
		return nil, ErrFetchIsCut
	}

	records, err := b.Decompressor.Decompress(compressed, codec)
	if err != nil { // it may have failed only at its end
		b.used.Add(MaxDecompressed)
		return nil, err
	}

	b.used.Add(int64(len(records)))
	b.decoded.Add(DecodingMemory(records))
	return records, nil
}

// WithoutCuts removes [ErrFetchIsCut] from fetches, and returns them.
func WithoutCuts(fetches kgo.Fetches) kgo.Fetches {
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				if errors.Is(topic.Partitions[i].Err, ErrFetchIsCut) {
					topic.Partitions[i].Err = nil
				}
			}
		}
	}
	return fetches
}
