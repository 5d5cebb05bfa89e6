package store

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/memorystore"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// startLeased returns a node with a copy of the model, whose disk is downloaded from a bucket. The test does its uploads.
func (n *tieredNode) startLeased(bucket *memorystore.Store) *tieredNode {
	n.t.Helper()
	next := n.fork(bucket)
	lease, err := bucketlog.Acquire(n.t.Context(), bucket, bucketlog.LeaseOptions{Term: time.Hour})
	n.must(err)
	n.t.Cleanup(lease.Release)

	next.options.Tier.Store, next.options.Tier.Lease = nil, lease
	n.must(lease.Download(n.t.Context(), "/data", next.options.Directory))
	next.start()
	return next
}

func newLeasedNode(t *testing.T) *tieredNode {
	t.Helper()
	empty := &tieredNode{t: t, model: newModel(t, rand.New(rand.NewPCG(testenv.Seed(t), 117)), nil)}
	return empty.startLeased(&memorystore.Store{})
}

// endRun stops the store cleanly, and releases its lease.
func (n *tieredNode) endRun() {
	stop(n.t, n.store)
	n.options.Tier.Lease.Release()
}

// bucketAfterKill returns a copy of the bucket, as it is once the lease has lapsed.
func (n *tieredNode) bucketAfterKill() *memorystore.Store {
	bucket := n.bucket.Clone()
	for _, name := range namesIn(n.t, bucket) {
		if strings.HasPrefix(name, "lease-") {
			n.must(bucket.Delete(n.t.Context(), name))
		}
	}
	return bucket
}

func namesIn(t *testing.T, bucket *memorystore.Store) []string {
	sizes, err := bucket.Clone().List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(maps.Keys(sizes))
}

func TestRunsWithALeaseFollowTheModel(t *testing.T) {
	tier.In(t, tier.Quick, tier.Seeds)
	n := newLeasedNode(t)
	n.openQueue(Policy{RetentionMs: -1, RetentionBytes: 200 << 10, Delete: true})
	n.openQueue(Policy{RetentionMs: -1, RetentionBytes: -1, Compact: true, DeleteRetentionMs: 1 << 40, MinDirtyPermille: 300})
	leaderEpoch := n.store.Meta().LeaderEpoch

	for range testenv.Rounds(1200, 4000) {
		switch k := n.rng.IntN(1000); {
		case k < 15:
			names := maps.Clone(n.machine.state)
			n.endRun()
			if n = n.startLeased(n.bucket); !maps.Equal(n.machine.state, names) {
				t.Fatalf("the state machine had %v, and has %v", names, n.machine.state)
			}
			n.check()
		case k < 30: // a kill loses the disk, with what was appended since the last upload
			n.upload()
			uploaded := n.fork(nil)
			n.append(n.anyQueue())
			bucket := n.bucketAfterKill()
			n.endRun()
			n = uploaded.startLeased(bucket)
			n.check()
		case k < 150:
			n.upload()
			n.must(n.store.tier.Sweep(t.Context()))
		default:
			n.must(n.maintainOrAppend(t.Context(), n.rng.IntN(1000)))
		}
	}

	n.upload()
	n.check()
	if now := n.store.Meta().LeaderEpoch; now != leaderEpoch {
		t.Errorf("the leader epoch went from %d to %d, so workers would take the topics for restored ones", leaderEpoch, now)
	}
}

// watchedContext records whether Done has been called.
type watchedContext struct {
	context.Context
	isAwaited atomic.Bool
}

func (c *watchedContext) Done() <-chan struct{} {
	c.isAwaited.Store(true)
	return c.Context.Done()
}

func TestReadersGetOnlyWhatTheBucketHas(t *testing.T) {
	n := newLeasedNode(t)
	open(t, n.store, forever, 1, 2)
	n.store.ExemptFromUploadGate(func(q queue.ID) bool { return q == 2 })
	size := func(q queue.ID) int {
		result, err := n.store.Read(t.Context(), 1<<20, Cursor{Queue: q, MaxBytes: 1 << 20})
		n.must(err)
		defer result.Release()
		return len(splitBatches(result.Parts[0].Batches))
	}

	put(t, n.store, 1, newBatch(t, 1, "a"))
	put(t, n.store, 2, newBatch(t, 1, "b"))
	woken, uploaded := make(chan error, 1), make(chan error, 1)
	go func() { woken <- n.store.Wait(t.Context(), 1, Cursor{Queue: 1}) }()
	awaiting := &watchedContext{Context: t.Context()}
	go func() { uploaded <- n.store.AwaitUpload(awaiting) }()
	waitUntil(t, "both wait", func() bool { return n.store.WaitingReaders() == 1 && awaiting.isAwaited.Load() })

	n.bucket.SetFault(failAll)
	if err := n.store.Upload(t.Context()); err == nil {
		t.Fatal("an upload has succeeded without the bucket")
	}
	if size(1) != 0 || size(2) != 1 || len(woken)+len(uploaded) > 0 {
		t.Fatalf("before the upload readers get %d and %d batches, and %d have stopped waiting",
			size(1), size(2), len(woken)+len(uploaded))
	}

	// What is appended during an upload is not in it.
	var isAppended atomic.Bool
	n.bucket.SetFault(func(op memorystore.Op, _ string) error {
		if op == memorystore.OpCreate && !isAppended.Swap(true) {
			put(t, n.store, 1, newBatch(t, 1, "c"))
		}
		return nil
	})
	n.upload()
	n.must(errors.Join(<-woken, <-uploaded))
	if size(1) != 1 {
		t.Errorf("after the upload a reader gets %d batches, want 1", size(1))
	}
}

func TestManyShortRunsLeaveFewObjects(t *testing.T) {
	n := newLeasedNode(t)
	q := n.openQueue(Policy{RetentionMs: -1, RetentionBytes: 20 << 10, Delete: true})
	for run := range 60 {
		for range 1 + run%5 {
			n.append(q)
			n.upload()
		}
		n.must(n.store.maintenance.Retain(t.Context()))
		n.must(n.store.FreeSpace(t.Context()))
		n.endRun()

		names := namesIn(t, n.bucket)
		claims := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.HasPrefix(name, "log-") })
		if len(names) > 30 || len(claims) != 1 {
			t.Fatalf("after run %d the bucket has %q", run, names)
		}
		n = n.startLeased(n.bucket)
	}

	stop(t, n.store)
	n.must(n.options.Tier.Lease.Erase(t.Context()))
	if names := namesIn(t, n.bucket); len(names) > 0 {
		t.Errorf("the emptied bucket has %q", names)
	}
}

func TestALostObjectIsRefusedBeforeARunBegins(t *testing.T) {
	n := newLeasedNode(t)
	n.fill(3, n.openQueue(forever))
	n.endRun()
	n.must(n.bucket.Delete(t.Context(), n.largestObject()))

	_, err := bucketlog.Acquire(t.Context(), n.bucket, bucketlog.LeaseOptions{})
	if err == nil || !strings.Contains(err.Error(), "Put the object back") {
		t.Errorf("the error is %v", err)
	}
}

func TestABrokerAndAPipelineRefuseEachOthersBucket(t *testing.T) {
	ofBroker := newTieredNode(t)
	ofBroker.upload()
	if _, err := bucketlog.Acquire(t.Context(), ofBroker.bucket, bucketlog.LeaseOptions{}); err == nil ||
		!strings.Contains(err.Error(), "another prefix") {
		t.Errorf("a pipeline gets the error %v", err)
	}
	ofBroker.upload() // it was not fenced

	ofPipeline := newLeasedNode(t)
	ofPipeline.upload()
	other := ofBroker.fork(ofPipeline.bucket)
	other.start()
	if err := other.store.Upload(t.Context()); err == nil || !strings.Contains(err.Error(), "penstock sync") {
		t.Errorf("a broker gets the error %v", err)
	}
	if _, err := ofBroker.fork(ofPipeline.bucket).tryRestore(false); err == nil ||
		!strings.Contains(err.Error(), "penstock move") {
		t.Errorf("a restore gets the error %v", err)
	}
	ofPipeline.upload()
}

func TestTheNextRunFinishesEmptyingABucket(t *testing.T) {
	n := newLeasedNode(t)
	n.fill(3, n.openQueue(forever))
	stop(t, n.store)

	kept := n.largestObject()
	n.bucket.SetFault(func(op memorystore.Op, name string) error {
		if op == memorystore.OpDelete && name == kept {
			return errBucketAway
		}
		return nil
	})
	if err := n.options.Tier.Lease.Erase(t.Context()); !errors.Is(err, errBucketAway) {
		t.Fatalf("the error is %v", err)
	}
	n.bucket.SetFault(nil)

	lease, err := bucketlog.Acquire(t.Context(), n.bucket, bucketlog.LeaseOptions{})
	n.must(err)
	lease.Release()
	if names := namesIn(t, n.bucket); lease.HasState() || len(names) != 1 {
		t.Errorf("the bucket has %q", names)
	}
}

func TestRepeatedRecordsTakeLittleRoomInTheBucket(t *testing.T) {
	n := (&tieredNode{t: t, model: &model{}}).startLeased(&memorystore.Store{})
	open(t, n.store, forever, 1)
	const batches = 200
	value := strings.Repeat("a column ", 100)
	for range batches {
		put(t, n.store, 1, newBatch(t, 1, value))
	}
	n.endRun()

	sizes, err := n.bucket.List(t.Context())
	n.must(err)
	var total int64
	for _, size := range sizes {
		total += size
	}
	if total > int64(batches*len(value)/10) {
		t.Errorf("%d records of %d bytes take %d", batches, len(value), total)
	}

	n = n.startLeased(n.bucket)
	if got := values(t, n.store, 1, batches-1)[0]; got != fmt.Sprint(batches-1, "=", value) {
		t.Errorf("the last record is %.30q", got)
	}
}

// The first archive has no compressed packs.
const plainLeasedGoldenFile, leasedGoldenFile = "testdata/leased-v2.zip", "testdata/leased-v2-compressed.zip"

// Record another archive only for a new version of the format, and keep this one.
func TestTheGoldenStateOfAKilledRunIsRead(t *testing.T) {
	if _, err := os.Stat(leasedGoldenFile); err != nil && *update {
		writeLeasedGolden(t)
	}
	readLeasedGolden(t, plainLeasedGoldenFile)
	readLeasedGolden(t, leasedGoldenFile)
}

func readLeasedGolden(t *testing.T, file string) {
	archive, err := zip.OpenReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()

	killed := &tieredNode{t: t, model: &model{}, bucket: newBucketOf(t, archive)}
	ctx, cancel := context.WithCancel(t.Context())
	var holder bucketlog.Holder
	_, err = bucketlog.Acquire(ctx, killed.bucket, bucketlog.LeaseOptions{OnWait: func(h bucketlog.Holder) {
		holder = h
		cancel()
	}})
	if !errors.Is(err, context.Canceled) || holder.Name != "golden" || holder.KeyID != "0a1b2c3d" {
		t.Fatalf("the lease has the holder %+v, and the error is %v", holder, err)
	}

	n := killed.startLeased(killed.bucketAfterKill())
	for i := range tieredGoldenBatches {
		q, offset, value := tieredGoldenBatch(i)
		if got := values(t, n.store, q, offset)[0]; got != fmt.Sprint(offset, "=", value) {
			t.Fatalf("batch %d is %.20q", i, got)
		}
	}
}

func writeLeasedGolden(t *testing.T) {
	n := (&tieredNode{t: t, model: &model{}}).fork(&memorystore.Store{})
	holder := bucketlog.Holder{Name: "golden", KeyID: "0a1b2c3d"}
	lease, err := bucketlog.Acquire(t.Context(), n.bucket, bucketlog.LeaseOptions{Holder: holder})
	n.must(err)
	defer lease.Release()
	n.options.Tier.Lease = lease
	n.start()

	open(t, n.store, forever, 1, 2)
	for i := range tieredGoldenBatches {
		q, _, value := tieredGoldenBatch(i)
		put(t, n.store, q, newBatch(t, 1, value))
		n.upload()
	}
	n.must(n.store.tier.Sweep(t.Context()))

	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	n.addObjects(archive)
	n.must(archive.Close())
	n.must(os.WriteFile(leasedGoldenFile, content.Bytes(), 0o644))
}
