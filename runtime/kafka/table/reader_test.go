package table

import (
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/penstockio/penstock/internal/test/kafkatest"
	"github.com/penstockio/penstock/runtime/kafka"
)

// TestABatchThatUnpacksToTooMuchIsSkipped writes a small batch that unpacks to more than a client accepts. An
// open table reads on after it, and so does one that is opened later.
func TestABatchThatUnpacksToTooMuchIsSkipped(t *testing.T) {
	_, clients := kafkatest.NewCluster(t)
	var mu sync.Mutex
	applied := map[string]int{}
	count := func(r *kgo.Record) {
		mu.Lock()
		defer mu.Unlock()
		applied[string(r.Key)]++
	}
	table := openTable(t, clients, 1, count)
	defer table.Close()

	attacker, err := clients.Raw("attacker",
		kgo.ProducerBatchCompression(kgo.GzipCompression()),
		kgo.ProducerBatchMaxBytes(kafka.MaxDecompressed+1<<20),
	)
	if err != nil {
		t.Fatal(err)
	}
	defer attacker.Close()
	huge := &kgo.Record{Topic: "tab", Key: []byte("huge"), Value: make([]byte, kafka.MaxDecompressed+1)}
	if err := attacker.ProduceSync(t.Context(), huge).FirstErr(); err != nil {
		t.Fatal(err)
	}

	if err := table.WriteApplied(t.Context(), Record{Key: []byte("after"), Value: []byte("v")}); err != nil {
		t.Fatal(err)
	}
	if err := table.ReadToEnd(t.Context()); err != nil {
		t.Fatal(err)
	}
	later := openTable(t, clients, 1, count)
	defer later.Close()

	mu.Lock()
	defer mu.Unlock()
	if applied["after"] != 2 || applied["huge"] != 0 {
		t.Errorf("applied %v, want the record after the batch twice, and the batch never", applied)
	}
}
