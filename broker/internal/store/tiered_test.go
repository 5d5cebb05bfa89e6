package store

import (
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/repair"
	"github.com/penstockio/penstock/internal/test/memorystore"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// TestTieredStorageFollowsTheModel makes a random load with all kinds of maintenance, while requests fail or lose their
// responses, and the power is cut. At any moment the bucket can be restored, and after an upload it has everything.
func TestTieredStorageFollowsTheModel(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	n := newTieredNode(t)
	policies := []Policy{
		{RetentionMs: -1, RetentionBytes: -1, Delete: true},
		{RetentionMs: -1, RetentionBytes: 200 << 10, Delete: true},
		{RetentionMs: -1, RetentionBytes: -1, Compact: true, DeleteRetentionMs: 1 << 40, MinDirtyPermille: 300},
	}
	for _, p := range policies {
		n.openRemote(p, keepNothing)
	}
	n.openRemote(policies[0], LocalRetention{Ms: -1, Bytes: 50 << 10})
	n.openQueue(policies[2])
	n.upload()

	hasEvicted := false
	for range testenv.Rounds(1500, 4000) {
		switch k := n.rng.IntN(1000); {
		case k < 3:
			n.openRemote(policies[n.rng.IntN(len(policies))], keepNothing)
		case k < 6:
			n.restart()
		case k < 12:
			n.cutPowerDuringWork()
		case k < 40:
			n.workWithFaults()
		case k < 43:
			n.settle()
			n.checkRestore()
		case k < 45:
			n.upload()
			old := n.store
			n = n.restoreFrom(n.bucket)
			stop(t, old)
		default:
			if k = n.rng.IntN(1000); k >= 52 && k < 64 {
				n.upload() // maintenance leaves evicted batches alone while uploads fail
			}
			n.must(n.maintainOrAppend(t.Context(), k))
		}
		hasEvicted = hasEvicted || len(n.evicted()) > 0
	}

	n.settle()
	n.check()
	n.checkRestore()
	if !hasEvicted {
		t.Fatal("no segment was evicted")
	}

	old := dumpIndex(t, n.store)
	n.options.Directory.IndexFS = vfs.NewMem()
	n.restart()
	checkSameKeys(t, withoutHints(t, old), withoutHints(t, dumpIndex(t, n.store)))
}

// work does what tiered storage does in the background. Its errors are those that the test has caused.
func (n *tieredNode) work() {
	ctx, s := n.t.Context(), n.store
	_ = errors.Join(s.tier.Upload(ctx), s.maintenance.Separate(ctx), s.maintenance.Evict(ctx), s.tier.Sweep(ctx))
}

// workWithFaults works while one request in five fails, before or after its effect.
func (n *tieredNode) workWithFaults() {
	var mu sync.Mutex
	rng := rand.New(rand.NewPCG(n.rng.Uint64(), 0))
	n.bucket.SetFault(func(memorystore.Op, string) error {
		mu.Lock()
		defer mu.Unlock()
		return []error{errBucketAway, memorystore.ErrLostResponse, 9: nil}[rng.IntN(10)]
	})
	n.work()
	n.bucket.SetFault(nil)

	// Downloads that have failed are remembered for a moment.
	for q, mq := range n.queues {
		waitUntil(n.t, "reads work again", func() bool { return readsAll(n.store, q, mq.logStart) == nil })
	}
}

// readsAll returns the first error of reading a queue from an offset, or from its log start if that is higher.
func readsAll(s *Store, q queue.ID, from int64) error {
	bounds, err := s.Bounds(q)
	for from = max(from, bounds.LogStart); err == nil; {
		var result *Result
		if result, err = s.Read(context.Background(), 1<<20, Cursor{Queue: q, Offset: from, MaxBytes: 1 << 20}); err != nil {
			return err
		}
		read := splitBatches(result.Parts[0].Batches)
		if err = result.Parts[0].Err; len(read) == 0 {
			return err
		}
		from = read[len(read)-1].LastOffset() + 1
		result.Release()
	}
	return err
}

// cutPowerDuringWork goes on with the disk and the bucket as they were at a random step of the work.
func (n *tieredNode) cutPowerDuringWork() {
	var steps atomic.Int64
	steps.Store(1 + n.rng.Int64N(30))
	rng := rand.New(rand.NewPCG(n.rng.Uint64(), 0))

	var once sync.Once
	var diskThen *disk.Mem
	var bucketThen *memorystore.Store
	cutPower := func() { bucketThen, diskThen = n.bucket.Clone(), n.disk().Crash(rng) }
	step := func() error {
		if steps.Add(-1) == 0 {
			once.Do(cutPower)
		}
		return nil
	}
	n.append(n.anyQueue())
	n.bucket.SetFault(func(memorystore.Op, string) error { return step() })
	n.disk().SetFault(func(disk.Op, string) error { return step() })
	n.work()
	once.Do(cutPower)
	stop(n.t, n.store)

	status, err := bucketlog.Verify(n.t.Context(), bucketThen)
	n.must(errors.Join(err, errors.Join(status.Damage...)))
	n.bucket, n.options = bucketThen, tieredOptions(bucketThen)
	n.options.Directory.Disk = diskThen
	n.start()
}

func TestLocalRetentionIsThatOfEachQueue(t *testing.T) {
	now := time.UnixMilli(200_000) // the model's records are older
	n := newTieredNode(t, func(o *Options) { o.Maintenance.Now = func() time.Time { return now } })
	bySize := n.openRemote(forever, LocalRetention{Ms: -2, Bytes: 100 << 10})
	byAge := n.openRemote(forever, LocalRetention{Ms: 1000, Bytes: -2})
	young := n.openRemote(forever, LocalRetention{Ms: hourMs, Bytes: -2})
	local := n.openQueue(forever)
	n.fill(6, bySize, byAge, bySize, byAge, bySize, byAge, young, local)

	n.settle()

	n.restart() // the end of the log is in memory until then
	n.upload()
	n.bucket.SetFault(failAll)
	for q, hasLeft := range map[queue.ID]bool{bySize: true, byAge: true, young: false, local: false} {
		start, err := n.store.LocalStart(q)
		if n.must(err); (start > 0) != hasLeft {
			t.Errorf("queue %d begins on the disk at %d", q, start)
		}
		n.must(readsAll(n.store, q, start))
		if last, err := n.store.LastUploaded(q); err != nil || last != highWatermark(t, n.store, q)-1 {
			t.Errorf("queue %d is uploaded up to %d, %v", q, last, err)
		}
	}
	start, _ := n.store.LocalStart(bySize)
	it := n.store.batches.Iterator()
	kept, err := bytesBetween(&it, bySize, start, highWatermark(t, n.store, bySize), 1<<40)
	if n.must(errors.Join(err, it.Close())); kept < 100<<10 || kept > 100<<10+n.options.Directory.SegmentBytes {
		t.Errorf("%d bytes are left on the disk, with a limit of 100 KiB", kept)
	}
	n.bucket.SetFault(nil)
	n.check()
}

func TestRecordsComeBackWhenRemoteStorageIsSwitchedOff(t *testing.T) {
	n := newTieredNode(t)
	n.fill(3, n.openRemote(forever, keepNothing))
	n.settle()
	stop(t, n.store)

	n.options.Tier.Store = nil
	if err := n.tryStart(); err == nil || !strings.Contains(err.Error(), "set broker.tier.url again") {
		t.Fatalf("a start without tiered storage returns %v", err)
	}

	n.options.Tier.Store = n.bucket
	clear(n.remote)
	n.start()
	n.settle()
	n.must(n.store.maintenance.ReclaimSpace(t.Context()))

	n.options.Tier.Store = nil
	n.restart()
	n.check()
	if features := n.store.Meta().Incompatible; len(features) > 0 {
		t.Errorf("earlier versions still refuse the directory: %q", features)
	}
}

func TestAnExistingDirectoryIsUploadedWithItsColdLog(t *testing.T) {
	n := newTieredNode(t, func(o *Options) { o.Tier.Store = nil })
	compacted := n.openRemote(Policy{RetentionMs: -1, RetentionBytes: -1, Compact: true, DeleteRetentionMs: 1 << 40}, keepNothing)
	n.fill(4, compacted, n.openRemote(Policy{RetentionMs: -1, RetentionBytes: 100 << 10, Delete: true}, keepNothing))
	n.must(n.store.Append(Durable, n.randomName()).Wait())
	n.maintainUntilSegmentsAreDeleted(t.Context())

	n.options.Tier.Store = n.bucket
	n.restart()
	n.upload()

	n.checkRestore()
}

func TestUploadsCatchUpAfterAnOutageOverARestart(t *testing.T) {
	n := newTieredNode(t)
	q := n.openRemote(forever, keepNothing)
	n.fill(2, q)
	n.settle()
	before, evicted := n.fork(nil), len(n.evicted())

	n.bucket.SetFault(failAll)
	n.fill(2, q)
	n.options.Directory.IndexFS = vfs.NewMem() // the index is rebuilt without the bucket
	n.restart()
	n.fill(1, q)
	n.work()

	if err := n.store.TierHealth(); !errors.Is(err, errBucketAway) || n.store.Health() != nil {
		t.Errorf("the health of tiered storage is %v, and that of the store %v", err, n.store.Health())
	}
	if len(n.evicted()) != evicted {
		t.Fatal("a segment was evicted during the outage")
	}
	if err := readsAll(n.store, q, 0); !errors.Is(err, ErrStorage) {
		t.Errorf("reading evicted batches returns %v", err)
	}
	before.restoreFrom(n.bucket.Clone()).check()

	n.bucket.SetFault(nil)
	n.settle()
	n.must(n.store.TierHealth())
	n.checkRestore()
}

func TestAFullDiskIsFreedWhenTheBucketIsBack(t *testing.T) {
	n := newTieredNode(t, func(o *Options) { o.Directory.ReserveBytes = 128 << 10 })
	q := n.openRemote(forever, keepNothing)
	waitUntil(t, "there is a reserve", n.store.dir.Reserve.IsFull)
	n.disk().SetSize(1200 << 10)
	n.bucket.SetFault(failAll)

	b, count := newBatch(t, 1, strings.Repeat("x", 8000)), 0
	for ; n.store.Append(Durable, batchEntry(q, b)).Wait() == nil; count++ {
	}
	n.bucket.SetFault(nil)
	n.settle()

	waitUntil(t, "appends are taken", func() bool { return n.store.Append(Durable, batchEntry(q, b)).Wait() == nil })
	if got := len(values(t, n.store, q, 0)); got != count+1 {
		t.Errorf("%d of %d records are there", got, count+1)
	}
}

func TestAnUploadThatTimedOutButSucceededIsNotRepeated(t *testing.T) {
	n := newTieredNode(t, func(o *Options) { o.Tier.PackBytes = 64 })
	q := n.openRemote(forever, keepNothing)
	n.upload()
	n.append(q)
	var lost string
	n.bucket.SetFault(func(op memorystore.Op, name string) error {
		if op != memorystore.OpCreate {
			return nil
		}
		lost = name
		return memorystore.ErrLostResponse
	})
	if err := n.store.tier.Upload(t.Context()); !errors.Is(err, memorystore.ErrLostResponse) {
		t.Fatalf("the upload returns %v", err)
	}

	n.bucket.SetFault(nil)
	n.settle()

	n.must(n.bucket.ReadAt(t.Context(), lost, make([]byte, 1), 0))
	names, _ := n.objects()
	if status, err := bucketlog.Inspect(t.Context(), n.bucket); err != nil || status.Objects != len(names) {
		t.Errorf("%d of %d objects are in use, %v", status.Objects, len(names), err)
	}
	n.checkRestore()
}

func TestATrickleIsMergedAndDeletedDataGivesSpaceBack(t *testing.T) {
	n := newTieredNode(t)
	q := n.openRemote(Policy{RetentionMs: -1, RetentionBytes: -1, Delete: true}, keepNothing)
	for range 500 {
		n.append(q)
		n.upload()
	}
	n.settle()

	names, size := n.objects()
	if end := n.store.dir.Log.Durable(); len(names) > 60 || size > end+end/10 {
		t.Errorf("500 uploads of %d bytes have left %d objects of %d bytes", end, len(names), size)
	}
	n.checkRestore()

	n.fill(2, q)
	n.settle()
	delete(n.queues, q)
	n.must(errors.Join(n.store.DropQueue(q), n.store.maintenance.ReclaimSpace(t.Context())))
	n.settle()

	if _, size := n.objects(); size > n.options.Directory.SegmentBytes+10<<10 || len(n.evicted()) > 0 {
		t.Errorf("%d bytes and %d evicted segments are left of a dropped queue", size, len(n.evicted()))
	}
	n.checkRestore()
}

// fillManyQueues gives each of 200 queues four batches of 10 KB, in turn.
func fillManyQueues(t *testing.T) (*tieredNode, batch.Batch) {
	n := newTieredNode(t, func(o *Options) {
		o.Directory.SegmentBytes, o.Tier.PackBytes, o.Tier.CacheBytes = 4<<20, 4<<20, 8<<20
	})
	var queues []queue.ID
	for q := range queue.ID(200) {
		queues, n.remote[q] = append(queues, q), keepNothing
	}
	open(t, n.store, forever, queues...)
	n.upload()

	b := newBatch(t, 1, strings.Repeat("x", 10_000))
	for i := range 4 * len(queues) {
		put(t, n.store, queues[i%len(queues)], b)
	}
	return n, b
}

func TestRequestsAndDownloadsDoNotGrowWithOtherQueues(t *testing.T) {
	n, b := fillManyQueues(t)
	var uploads atomic.Int64
	n.bucket.SetFault(func(op memorystore.Op, _ string) error {
		if op == memorystore.OpCreate {
			uploads.Add(1)
		}
		return nil
	})
	n.upload()
	if uploads.Load() > 3 {
		t.Errorf("two segments of 200 queues took %d uploads", uploads.Load())
	}

	bucket := n.bucket.Clone()
	restored := n.restoreFrom(bucket)
	restored.upload()
	forRestore := bucket.BytesRead()
	if _, size := n.objects(); forRestore > size/100 {
		t.Errorf("the restore has read %d of %d bytes", forRestore, size)
	}

	if got := values(t, restored.store, 77, 0); len(got) != 4 {
		t.Fatalf("the queue has %d records", len(got))
	}
	if read := bucket.BytesRead() - forRestore; read > int64(5*len(b)) {
		t.Errorf("%d bytes were downloaded for four batches of %d", read, len(b))
	}
}

func TestADownloadOutlivesItsReadAndHoldsUpNoOtherQueue(t *testing.T) {
	n := newTieredNode(t)
	cold := n.openRemote(forever, keepNothing)
	n.fill(3, cold)
	hot := n.openQueue(forever)
	n.append(hot)
	n.settle()
	n.restart()
	n.upload()

	var downloads atomic.Int64
	release := make(chan struct{})
	finishDownloads := sync.OnceFunc(func() { close(release) })
	defer finishDownloads()
	n.bucket.SetFault(func(memorystore.Op, string) error {
		downloads.Add(1)
		<-release
		return nil
	})
	cursors := []Cursor{{Queue: cold, MaxBytes: 1, SkipsDownloads: true}, {Queue: hot, MaxBytes: 1 << 20, SkipsDownloads: true}}
	read := func() []Part {
		result, err := n.store.Read(t.Context(), 1<<20, cursors...)
		n.must(err)
		return result.Parts
	}

	if parts := read(); len(parts[0].Batches) > 0 || parts[0].Err != nil || len(parts[1].Batches) == 0 {
		t.Errorf("during the download the parts are %+v", parts)
	}
	soon, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := n.store.Wait(soon, 1, cursors[0]); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Wait returns %v during the download", err)
	}
	waitUntil(t, "the download has begun, once", func() bool { return downloads.Load() == 1 })

	finishDownloads()
	n.must(n.store.Wait(t.Context(), 1, cursors[0]))
	if parts := read(); len(parts[0].Batches) == 0 {
		t.Errorf("after the download the parts are %+v", parts)
	}
	waitUntil(t, "the next block is read ahead", func() bool { return downloads.Load() > 1 })
}

func TestToolsWorkOnEvictedSegmentsWithoutTheBucket(t *testing.T) {
	n := newTieredNode(t)
	q := n.openRemote(forever, keepNothing)
	n.fill(2, q)
	n.settle()
	for range 20 {
		n.append(q)
	}
	stop(t, n.store)
	n.bucket.SetFault(failAll)

	report, err := repair.Verify(t.Context(), "/data", n.options.Directory, quiet())
	if err != nil || len(report.Problems) > 0 || report.Log.Segments < 3 {
		t.Fatalf("verify returns %+v, %v", report, err)
	}

	// The repair takes a batch out of the last segment. The bucket must not bring it back.
	segments := n.store.dir.Log.Segments()
	last := segments[len(segments)-1]
	n.flip(n.store.dir.SegmentPath(0, last.First), 4096+(n.store.dir.Log.Durable()-last.First)/2)
	result, err := repair.Repair(t.Context(), "/data", n.options.Directory, quiet())
	if err != nil || len(result.Log) != 1 {
		t.Fatalf("repair returns %+v, %v", result, err)
	}
	n.bucket.SetFault(nil)
	n.start()
	n.upload()
	restored := n.restoreFrom(n.bucket.Clone())
	if !maps.Equal(consume(t, n.store, q, 0), consume(t, restored.store, q, 0)) {
		t.Error("a restore has other records than the repaired broker")
	}

	stop(t, n.store)
	n.flip("/data/log/00000000000000000000.outline", 400)
	if report, err = repair.Verify(t.Context(), "/data", n.options.Directory, quiet()); err != nil || len(report.Problems) != 1 {
		t.Errorf("with a damaged outline verify returns %q, %v", report.Problems, err)
	}
	if _, err = repair.Repair(t.Context(), "/data", n.options.Directory, quiet()); err == nil ||
		!strings.Contains(err.Error(), "restore --from") {
		t.Errorf("with a damaged outline repair returns %v", err)
	}
}

// flip changes some bytes of a file.
func (n *tieredNode) flip(name string, offset int64) {
	f, err := n.disk().Open(name)
	n.must(err)
	b := make([]byte, 8)
	_, err = f.ReadAt(b, offset)
	n.must(err)
	_, err = f.WriteAt(flipMiddle(b), offset)
	n.must(errors.Join(err, f.SyncData(), f.Close()))
}
