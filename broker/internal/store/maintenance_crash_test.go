package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestPowerCutsWhileMaintained crashes the disk while batches are compacted, deleted and relocated, with
// readers beside it. Sometimes the index is lost, too. What was acknowledged is compared with a model.
func TestPowerCutsWhileMaintained(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	rng := rand.New(rand.NewPCG(testenv.Seed(t), 4))
	d, indexFS := disk.NewMem(), vfs.NewCrashableMem()
	startAgain := func() *Store {
		o := smallSegments(memOptions(d, indexFS))
		o.FlushLogBytes = 200 << 10
		return startWith(t, o, &names{})
	}
	m := newModel(t, rng, startAgain())
	var queues []queue.ID
	for _, p := range []Policy{
		{RetentionMs: -1, RetentionBytes: -1, Delete: true},
		{RetentionMs: -1, RetentionBytes: 100 << 10, Delete: true},
		{RetentionMs: -1, RetentionBytes: -1, Compact: true, DeleteRetentionMs: 1 << 40, MinDirtyPermille: 300},
		{RetentionMs: -1, RetentionBytes: -1, Compact: true, MinDirtyPermille: 100},
	} {
		queues = append(queues, m.openQueue(p))
	}

	crashes := testenv.Rounds(3, 8)
	hasDeleted, hasRelocated, rebuilds := false, false, 0
	isEnough := func(crash int) bool {
		// A busy machine gets less done between two crashes.
		return crash >= crashes && (hasDeleted && hasRelocated || crash >= 5*crashes)
	}
	for crash := 0; !isEnough(crash); crash++ {
		ctx, cancel := context.WithCancel(t.Context())
		var background sync.WaitGroup
		maintainAndRead(ctx, t, m.store, queues, &background)
		for range 100 + rng.IntN(200) {
			m.append(m.anyQueue())
		}
		crashedIndex := indexFS.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: rng.IntN(100), RNG: rng})
		crashedDisk := d.Crash(rng)

		cancel()
		background.Wait()
		hasDeleted = hasDeleted || m.store.dir.Log.First() > 0
		hasRelocated = hasRelocated || m.store.dir.ColdLog.Durable() > 0
		stop(t, m.store)
		if t.Failed() {
			t.FailNow()
		}

		d, indexFS = crashedDisk, crashedIndex
		if rng.IntN(3) == 0 || crash >= crashes-1 && rebuilds == 0 {
			indexFS = vfs.NewCrashableMem()
			rebuilds++
		}
		m.store = startAgain()
		m.check()
	}
	if !hasDeleted || !hasRelocated || rebuilds == 0 {
		t.Fatalf("segments were deleted: %v, batches relocated: %v, the index rebuilt %d times",
			hasDeleted, hasRelocated, rebuilds)
	}
}

// pause lets writers have their turn on a machine with few cores.
const pause = 500 * time.Microsecond

// maintainAndRead runs all work in the background again and again, and two readers, until the context ends.
func maintainAndRead(ctx context.Context, t testing.TB, s *Store, queues []queue.ID, running *sync.WaitGroup) {
	for _, work := range []func(context.Context) error{s.maintenance.Retain, s.maintenance.Clean} {
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				if err := work(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, ErrClosed) {
					t.Error(err)
					return
				}
			}
		})
	}
	for i := range uint64(2) {
		rng := rand.New(rand.NewPCG(i, 9))
		running.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(pause) {
				q := queues[rng.IntN(len(queues))]
				if err := readAnywhere(ctx, s, q, rng); err != nil && ctx.Err() == nil {
					t.Error(err)
				}
			}
		})
	}
}

// readAnywhere reads a queue from a random offset on. There must be a whole batch that reaches the offset.
func readAnywhere(ctx context.Context, s *Store, q queue.ID, rng *rand.Rand) error {
	bounds, err := s.Bounds(q)
	if err != nil || bounds.LogStart >= bounds.HighWatermark {
		return err
	}
	offset := bounds.LogStart + rng.Int64N(bounds.HighWatermark-bounds.LogStart)
	result, err := s.Read(ctx, 32<<10, Cursor{Queue: q, Offset: offset, MaxBytes: 32 << 10})
	if err != nil {
		return err
	}
	defer result.Release()

	part := result.Parts[0]
	if errors.As(part.Err, new(*OffsetError)) { // deleted meanwhile
		return nil
	}
	if len(part.Batches) == 0 {
		empty := fmt.Errorf("reading queue %d at %d, below %d, returned nothing", q, offset, part.HighWatermark)
		return errors.Join(empty, part.Err)
	}
	if b := splitBatches(part.Batches)[0]; b.SumCRC() != b.CRC() || b.LastOffset() < offset {
		return fmt.Errorf("reading queue %d at %d returned a batch up to %d", q, offset, b.LastOffset())
	}
	return nil
}
