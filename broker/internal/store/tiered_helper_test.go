package store

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/disk"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/internal/test/memorystore"
	"github.com/penstockio/penstock/internal/test/testenv"
)

var errBucketAway = errors.New("connection refused")

func failAll(memorystore.Op, string) error { return errBucketAway }

// tieredNode is a store with tiered storage in memory, and a model of its queues. The test does its uploads and its
// maintenance.
type tieredNode struct {
	*model
	t       *testing.T
	options Options
	bucket  *memorystore.Store
	machine *names

	mu     sync.Mutex
	remote map[queue.ID]LocalRetention
}

// keepNothing lets all batches leave the disk.
var keepNothing = LocalRetention{Ms: -1, Bytes: 0}

func tieredOptions(bucket *memorystore.Store) Options {
	o := smallSegments(memOptions(disk.NewMem(), vfs.NewMem()))
	o.Directory.ReserveBytes, o.Directory.ZeroFillAfter = -1, -1
	o.Tier = bucketlog.Options{
		Store:          bucket,
		UploadInterval: -1,
		UploadBytes:    1 << 40,
		PackBytes:      96 << 10,
		CacheBytes:     256 << 10,
		DeleteDelay:    time.Nanosecond,
	}
	return o
}

func newTieredNode(t *testing.T, configure ...func(*Options)) *tieredNode {
	t.Helper()
	n := &tieredNode{t: t, bucket: &memorystore.Store{}, remote: map[queue.ID]LocalRetention{}}
	n.model = newModel(t, rand.New(rand.NewPCG(testenv.Seed(t), 52)), nil)
	n.options = tieredOptions(n.bucket)
	for _, f := range configure {
		f(&n.options)
	}
	n.start()
	return n
}

func (n *tieredNode) tryStart() error {
	s, err := Open("/data", n.options, quiet(), nil)
	if err != nil {
		return err
	}
	n.t.Cleanup(func() { s.Close(context.Background()) })

	n.store, n.machine = s, &names{}
	s.Register(n.machine, index.PrefixTopic, commitlog.KindTopic)
	s.SetRemoteQueues(func() map[queue.ID]LocalRetention {
		n.mu.Lock()
		defer n.mu.Unlock()
		return maps.Clone(n.remote)
	})
	return s.Start(n.t.Context())
}

func (n *tieredNode) start() {
	n.t.Helper()
	n.must(n.tryStart())
}

func (n *tieredNode) restart() {
	n.t.Helper()
	stop(n.t, n.store)
	n.start()
}

func (n *tieredNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *tieredNode) disk() *disk.Mem { return n.options.Directory.Disk.(*disk.Mem) }

func (n *tieredNode) openRemote(p Policy, local LocalRetention) queue.ID {
	q := n.openQueue(p)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.remote[q] = local
	return q
}

// fill appends to queues in turn until the log has grown by so many segments.
func (n *tieredNode) fill(segments int64, queues ...queue.ID) {
	end := n.store.dir.Log.Durable() + segments*n.options.Directory.SegmentBytes
	for i := 0; n.store.dir.Log.Durable() < end; i++ {
		n.append(queues[i%len(queues)])
	}
}

func (n *tieredNode) upload() {
	n.t.Helper()
	n.must(n.store.tier.Upload(n.t.Context()))
}

// settle does all work of tiered storage that is due.
func (n *tieredNode) settle() {
	n.t.Helper()
	for range 3 {
		n.upload()
		n.must(n.store.maintenance.Separate(n.t.Context()))
		n.must(n.store.maintenance.Evict(n.t.Context()))
	}
	n.upload()
	n.must(n.store.tier.Sweep(n.t.Context()))
}

func (n *tieredNode) evicted() []commitlog.Segment { return n.store.dir.Log.EvictedSegments() }

// fork returns a node with a copy of the model and an empty disk, which is not started.
func (n *tieredNode) fork(bucket *memorystore.Store) *tieredNode {
	other := &tieredNode{t: n.t, bucket: bucket, options: tieredOptions(bucket), remote: maps.Clone(n.remote)}
	other.model = &model{t: n.t, rng: n.rng, nextQueue: n.nextQueue, queues: map[queue.ID]*modelQueue{}}
	for q, mq := range n.queues {
		copied := &modelQueue{policy: mq.policy, records: slices.Clone(mq.records), logStart: mq.logStart}
		copied.producers = map[int64]*modelProducer{}
		for id, p := range mq.producers {
			copied.producers[id] = &modelProducer{id: id, sequence: p.sequence, open: slices.Clone(p.open)}
		}
		other.queues[q] = copied
	}
	return other
}

func (n *tieredNode) tryRestore(acceptsDamage bool) (bucketlog.Restored, error) {
	r := bucketlog.Restore{Store: n.bucket, Path: "/data", Options: n.options.Directory, AcceptsDamage: acceptsDamage}
	r.Finish = func(time.Time) error { return nil }
	return r.Run(n.t.Context(), slog.New(slog.DiscardHandler))
}

// restoreFrom returns a node that was restored from a bucket, with a copy of the model.
func (n *tieredNode) restoreFrom(bucket *memorystore.Store) *tieredNode {
	n.t.Helper()
	restored := n.fork(bucket)
	_, err := restored.tryRestore(false)
	n.must(err)
	restored.start()
	return restored
}

// checkRestore checks that a restore from a copy of the bucket has all that the model has.
func (n *tieredNode) checkRestore() {
	n.t.Helper()
	restored := n.restoreFrom(n.bucket.Clone())
	restored.check()
	if !maps.Equal(restored.machine.state, n.machine.state) {
		n.t.Fatalf("the state machine has %v, restored %v", n.machine.state, restored.machine.state)
	}
	stop(n.t, restored.store)
}

// objects returns the names of the objects with commits, oldest first, and their size.
func (n *tieredNode) objects() (names []string, size int64) {
	sizes, err := n.bucket.Clone().List(n.t.Context())
	n.must(err)
	for _, name := range slices.Sorted(maps.Keys(sizes)) {
		if strings.HasPrefix(name, "log-") {
			names, size = append(names, name), size+sizes[name]
		}
	}
	return names, size
}

// largestObject returns the name of an object that holds record batches.
func (n *tieredNode) largestObject() string {
	sizes, err := n.bucket.List(n.t.Context())
	n.must(err)
	names, _ := n.objects()
	return slices.MaxFunc(names[:len(names)/2+1], func(a, b string) int { return int(sizes[a] - sizes[b]) })
}

// flipMiddle changes more bytes than the padding of a frame has, which no checksum covers.
func flipMiddle(b []byte) []byte {
	for i := range 8 {
		b[len(b)/2-4+i] ^= 0x55
	}
	return b
}
