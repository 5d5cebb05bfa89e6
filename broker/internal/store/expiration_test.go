package store

import (
	"errors"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// TestIdleProducersExpire: producers are forgotten that have appended nothing for some time and have no open
// transaction. That holds also when a restart or a rebuild of the index comes right after.
func TestIdleProducersExpire(t *testing.T) {
	for _, mode := range []string{"running", "restarted", "rebuilt"} {
		t.Run(mode, func(t *testing.T) {
			now := time.UnixMilli(1_000_000)
			o := memOptions(disk.NewMem(), vfs.NewMem())
			o.Directory.Now = func() time.Time { return now }
			s := start(t, "/data", o)
			open(t, s, forever, 1, 2)

			const idle, inTransaction, active = 1, 2, 3
			const manyIdle = expirationPage + maxExpiredAtOnce/2 // in queue 2, more than a page
			put(t, s, 1, newIdempotentBatch(t, idle, 0, 0, 1))
			put(t, s, 1, newTransactionalBatch(t, inTransaction, 0, 0, 1))
			var last *PendingAppend
			for i := range int64(manyIdle) {
				last = s.Append(Durable, batchEntry(2, newIdempotentBatch(t, 100+i, 0, 0, 1)))
			}
			if err := last.Wait(); err != nil {
				t.Fatal(err)
			}
			now = now.Add(time.Hour)
			put(t, s, 1, newIdempotentBatch(t, active, 0, 0, 1))

			expired, err := s.ExpireProducers(t.Context(), now.UnixMilli())
			if err != nil || expired != manyIdle+1 {
				t.Fatalf("%d producers expired, want %d: %v", expired, manyIdle+1, err)
			}
			if mode != "running" {
				stop(t, s)
				if mode == "rebuilt" {
					o.Directory.IndexFS = vfs.NewMem()
				}
				s = start(t, "/data", o)
			}

			left, err := s.Producers(1, nil)
			if err != nil || len(left) != 2 || left[0].ID != inTransaction || left[1].ID != active {
				t.Fatalf("the producers of queue 1 are %+v: %v", left, err)
			}
			if left[0].TransactionStart != 1 {
				t.Errorf("the open transaction begins at offset %d, want 1", left[0].TransactionStart)
			}
			if left, err := s.Producers(2, nil); err != nil || len(left) != 0 {
				t.Fatalf("queue 2 has %d producers: %v", len(left), err)
			}

			checkSequence(t, s, idle, 9, accepted) // a producer that is not known may begin anywhere
			checkSequence(t, s, idle, 11, outOfOrder)
			checkSequence(t, s, active, 9, outOfOrder)
			if expired, err := s.ExpireProducers(t.Context(), now.UnixMilli()); err != nil || expired != 0 {
				t.Fatalf("%d more producers expired: %v", expired, err)
			}
		})
	}
}

func checkSequence(t *testing.T, s *Store, producerID int64, sequence int32, want outcome) {
	t.Helper()
	_, err := tryPut(t, s, 1, newIdempotentBatch(t, producerID, 0, sequence, 1))
	isRefused := errors.As(err, new(*queue.SequenceError))
	if isRefused != (want == outOfOrder) {
		t.Fatalf("sequence %d of producer %d: %v, want it %s", sequence, producerID, err, want)
	}
}
