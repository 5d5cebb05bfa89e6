package kafkaclient

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// How many decompressed bytes a consumer fetches at a time.
const (
	MaxFetchPerPartition = 1 << 20
	MaxFetchPerBroker    = 4 << 20
)

// FetchSizer is a hook of a consumer that makes its fetch limits count decompressed bytes. Brokers count compressed
// ones, and a megabyte of JSON with schemas becomes fifty, all of which the client keeps in memory.
type FetchSizer struct {
	Limit int32 // of a whole answer

	mu     sync.Mutex
	client *kgo.Client

	// The bytes that were read since the limits were last set:
	compressed, decompressed int
}

// maxFetchRatio bounds by how much the limits are lowered.
const maxFetchRatio = 64

// OnNewClient is called by the client when it is made.
func (s *FetchSizer) OnNewClient(client *kgo.Client) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.client = client
}

// OnFetchBatchRead is called by the client for each batch.
func (s *FetchSizer) OnFetchBatchRead(_ kgo.BrokerMetadata, _ string, _ int32, batch kgo.FetchBatchMetrics) {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.compressed += batch.CompressedBytes
	s.decompressed += batch.UncompressedBytes
	if s.decompressed < MaxFetchPerBroker || s.client == nil {
		return
	}

	ratio := int32(min(max(s.decompressed/max(s.compressed, 1), 1), maxFetchRatio))
	s.client.UpdateFetchMaxBytes(s.Limit/ratio, min(s.Limit, MaxFetchPerPartition)/ratio)
	s.compressed, s.decompressed = 0, 0
}
