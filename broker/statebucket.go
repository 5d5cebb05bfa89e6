package broker

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/bucketlog"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/tierstore"
	"github.com/penstockio/penstock/internal/objstore"
)

// StateStore is an object store that is the only lasting place of a data directory. A run acquires its lease, downloads the
// directory, and opens a broker with [Config.Lease]. Readers of that broker get only the records that are uploaded.
type StateStore struct {
	objects tierstore.Store
}

type (
	// Lease is the right to write to a [StateStore], and to act on what it holds.
	Lease = bucketlog.Lease

	// LeaseOptions say how a lease is acquired.
	LeaseOptions = bucketlog.LeaseOptions

	// LeaseHolder describes the run that holds a lease.
	LeaseHolder = bucketlog.Holder
)

// ErrTakenOver is wrapped by the error of a lease that another run has taken.
var ErrTakenOver = bucketlog.ErrTakenOver

// LeaseTerm is how long a run may act after it has renewed its lease.
const LeaseTerm = bucketlog.DefaultTerm

// Each run downloads the segments that are being written, and may upload them again.
const leasedFileBytes = 8 << 20

// OpenStateStore returns the store at a URL, which may have the parameters endpoint, region, sse and sse_key. It sends no request.
func OpenStateStore(url string) (*StateStore, error) {
	objects, err := tierstore.OpenWithParameters(url)
	return &StateStore{objects}, err
}

// URL returns the address of the store, without parameters.
func (s *StateStore) URL() string { return s.objects.URL() }

// KeepsVersions reports whether the bucket keeps deleted objects as versions. That is known once a lease was acquired.
func (s *StateStore) KeepsVersions() bool { return s.objects.KeepsVersions() }

// VersionsRemedy returns a clause that says how a bucket with versioning gets rid of deleted objects.
func (s *StateStore) VersionsRemedy() string {
	if location, _ := objstore.ParseLocation(s.URL()); location.Cloud != objstore.S3 {
		return "give the prefix a lifecycle rule that deletes previous versions after a day"
	}
	return "give the prefix two lifecycle rules: one that expires noncurrent versions after a day (NoncurrentVersionExpiration), " +
		"and one that removes expired delete markers (ExpiredObjectDeleteMarker)"
}

// Acquire returns the lease, once no other run can act on the store any more. The caller releases it.
func (s *StateStore) Acquire(ctx context.Context, o LeaseOptions) (*Lease, error) {
	return bucketlog.Acquire(ctx, s.objects, o)
}

// LiveHolder returns the run that renews the lease, or nil. It takes up to 6 seconds to find a live run, and 40 to tell
// that one is dead.
func (s *StateStore) LiveHolder(ctx context.Context) (*LeaseHolder, error) {
	return bucketlog.LiveHolder(ctx, s.objects, LeaseTerm)
}

// Download makes an empty folder the data directory that a lease has found. It leaves the folder empty if it fails.
func Download(ctx context.Context, l *Lease, dataDir string) error {
	_, err := Restore{DataDir: dataDir}.fillDataDir(func() (Restored, error) {
		return Restored{}, l.Download(ctx, dataDir, datadir.Options{MaxFileBytes: leasedFileBytes})
	})
	return err
}

// Copy is like [Download] without a lease, so it disturbs no run. It returns the run that has not released the lease, or nil. For
// check see [LeaseOptions].
func (s *StateStore) Copy(
	ctx context.Context, dataDir string, check func(last *LeaseHolder) error,
) (holder *LeaseHolder, err error) {
	const attempts = 3
	for range attempts {
		_, err = Restore{DataDir: dataDir}.fillDataDir(func() (_ Restored, err error) {
			holder, err = bucketlog.Copy(ctx, s.objects, dataDir, datadir.Options{MaxFileBytes: leasedFileBytes}, check)
			return Restored{}, err
		})
		if !bucketlog.LacksObject(err) {
			break
		}
	}
	return holder, err
}

// Upload copies the data directory of a stopped broker into the store of a lease, which must have no state.
func Upload(ctx context.Context, l *Lease, dataDir string, log *slog.Logger) error {
	var uploadErr error
	err := runStopped(ctx, Config{DataDir: dataDir, Lease: l, isInspected: true}, log, func(b *Broker) {
		uploadErr = b.store.Upload(ctx)
	})
	return errors.Join(err, uploadErr)
}

// leasedTierOptions returns the options of tiered storage for a lease.
func leasedTierOptions(l *Lease, values settings) (bucketlog.Options, error) {
	if values.values[TierURL] != "" {
		return bucketlog.Options{}, errors.New("a data directory in an object store needs no tiered storage: remove broker.tier.url")
	}

	// The delay leaves a copy time for its downloads. The interval only matters for records that nobody waits for.
	return bucketlog.Options{Lease: l, UploadInterval: 10 * time.Second, DeleteDelay: time.Minute}, nil
}

// AwaitUpload returns when the store of the lease has all that the broker has acknowledged. Without a lease it returns at once.
func (b *Broker) AwaitUpload(ctx context.Context) error { return b.store.AwaitUpload(ctx) }

// CheckUploads returns why the broker's records don't reach tiered storage or the store of its lease, or nil.
func (b *Broker) CheckUploads() error { return b.store.TierHealth() }

// ExemptFromUploadGate lets readers have the records of a topic before they are uploaded, since nothing lasting depends on them.
func (b *Broker) ExemptFromUploadGate(topicName string) {
	var known atomic.Pointer[map[queue.ID]bool]
	b.store.ExemptFromUploadGate(func(q queue.ID) bool {
		if queues := known.Load(); queues != nil {
			return (*queues)[q]
		}
		t := b.topics.Get(topicName)
		if t == nil {
			return false
		}

		queues := map[queue.ID]bool{}
		for partition := range t.AllPartitions() {
			if own, ok := t.Queue(partition); ok {
				queues[own] = true
			}
		}
		known.Store(&queues)
		return queues[q]
	})
}

// tidyUp deletes the records that are no longer needed. A run may be too short for the rounds in the background.
func (b *Broker) tidyUp(ctx context.Context) {
	if err := errors.Join(b.transit.Round(ctx), b.store.FreeSpace(ctx)); err != nil {
		b.log.Warn("old records stay in the object store until the next run", "error", err)
	}
}
