package kafka

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchBudget limits what one client decompresses of the answer to a fetch (I1). Brokers count compressed bytes, so an answer
// can have hundreds of batches that take MaxDecompressed each. When the budget is used up, the client gets an error for the next
// batch. It keeps the records before that batch, and fetches the rest again.
type fetchBudget struct {
	kgo.Decompressor

	// Since the last answer:
	used    atomic.Int64 // bytes of records
	decoded atomic.Int64 // what they take besides; see decodingMemory
}

var errFetchIsCut = errors.New("the rest of the fetch is too large for now")

// OnBrokerRead is called by the client for each answer, before it is decoded.
func (b *fetchBudget) OnBrokerRead(_ kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, _ error) {
	if key == kmsg.Fetch.Int16() {
		b.used.Store(0)
		b.decoded.Store(0)
	}
}

// Decompress returns the records of a batch.
func (b *fetchBudget) Decompress(compressed []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if max(b.used.Load(), b.decoded.Load()) >= MaxDecompressed {
		return nil, errFetchIsCut
	}

	records, err := b.Decompressor.Decompress(compressed, codec)
	if err != nil { // it may have failed only at its end
		b.used.Add(MaxDecompressed)
		return nil, err
	}

	b.used.Add(int64(len(records)))
	b.decoded.Add(decodingMemory(records))
	return records, nil
}

// Poll is PollRecords for the clients of this package, which must not be polled in another way. A limit of 0 is none.
func Poll(ctx context.Context, client *kgo.Client, maxRecords int) kgo.Fetches {
	if meter, isCharged := client.OptValue(kgo.WithDecompressor).(*fetchMeter); isCharged {
		meter.setPolling(true)
		defer meter.setPolling(false)
	}

	fetches := client.PollRecords(ctx, maxRecords)
	for _, fetch := range fetches {
		for _, topic := range fetch.Topics {
			for i := range topic.Partitions {
				if errors.Is(topic.Partitions[i].Err, errFetchIsCut) {
					topic.Partitions[i].Err = nil
				}
			}
		}
	}
	return fetches
}
