package host_test

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/plugintest"
	"github.com/penstockio/penstock/internal/plugin/host"
)

// TestTasksWriteNothingWhileTheWorkerHasNoLease lets a worker lose its lease and get it back. In between,
// another worker could have the tasks, so a sink must not write to its target, and a source must not send
// batches.
func TestTasksWriteNothingWhileTheWorkerHasNoLease(t *testing.T) {
	const maxSilence = 500 * time.Millisecond
	var hasLostLease atomic.Bool
	p := plugintest.Start(t, host.Options{
		Path:       testPlugin(t),
		MaxSilence: maxSilence,
		CheckLease: func() error {
			if hasLostLease.Load() {
				return errors.New("the lease is over")
			}
			return nil
		},
	})
	source := openNumbers(t, p, map[string]string{"batch": "1", "every.ms": "5"})
	batchCount := countBatches(t, source)
	eventually(t, "the source sends batches", func() bool { return batchCount.Load() > 0 })
	dir := t.TempDir()
	sink, _ := openFiles(t, p, map[string]string{"dir": dir}, 10)

	hasLostLease.Store(true)
	time.Sleep(4 * maxSilence) // the plugin notices after maxSilence
	countBefore := batchCount.Load()
	b := sink.NewBatch()
	appendRecord(t, b, 10, "late")
	send(t, sink, b, 11)
	time.Sleep(2 * maxSilence)
	if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
		t.Errorf("the sink has written %v, %v", files, err)
	}
	if n := batchCount.Load() - countBefore; n > 0 {
		t.Errorf("the source has sent %d batches", n)
	}

	hasLostLease.Store(false)
	if d := nextEvent[*host.Durable](t, sink); d.Offsets[sinkPartition] != 11 {
		t.Errorf("durable: %v", d.Offsets)
	}
	countBefore = batchCount.Load()
	eventually(t, "the source sends batches again", func() bool { return batchCount.Load() > countBefore })
}

// countBatches receives batches, without releasing them, and counts them.
func countBatches(t *testing.T, s *host.Source) *atomic.Int64 {
	t.Helper()
	ctx := t.Context()
	count := &atomic.Int64{}
	go func() {
		for {
			if _, err := s.Recv(ctx); err != nil {
				return
			}
			count.Add(1)
		}
	}()
	return count
}
