package bucketlog

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/tierstore"
	"github.com/penstockio/penstock/internal/wait"
)

// Options of tiered storage. Zero values mean the defaults stated.
type Options struct {
	Store tierstore.Store // nil: there is no tiered storage

	// Lease makes its store the only lasting place of the logs, and stands for Store. The directory must be its download, unless the
	// store has no state. BeforeCut is then called before each upload, and its result when the store has all that was durable.
	Lease     *Lease
	BeforeCut func() (uploaded func())

	// IsReadOnly is for tools: nothing is claimed, uploaded or evicted. Without a Store, evicted batches can't be read.
	IsReadOnly bool

	UploadInterval time.Duration // for how long new data waits at most; -1: until Upload is called; default 5 s
	UploadBytes    int64         // how much new data waits at most; default 8 MiB
	PackBytes      int64         // how much of a log one object holds, or a single frame if that is larger; default 32 MiB
	CacheBytes     int64         // for downloaded blocks; default 48 MiB
	DeleteDelay    time.Duration // for how long an object stays that is not needed; default 10 min

	maxChain, maxTrickle int
}

func (o *Options) setDefaults() {
	o.maxChain, o.maxTrickle = maxChain, maxTrickle
	if o.Lease != nil {
		o.Store, o.maxChain, o.maxTrickle = o.Lease.bucket.store, leasedMaxChain, leasedMaxTrickle
	}
	if o.BeforeCut == nil {
		o.BeforeCut = func() func() { return func() {} }
	}
	o.UploadInterval = cmp.Or(o.UploadInterval, 5*time.Second)
	o.UploadBytes = cmp.Or(o.UploadBytes, 8<<20)
	o.PackBytes = cmp.Or(o.PackBytes, 32<<20)
	o.CacheBytes = cmp.Or(o.CacheBytes, 48<<20)
	o.DeleteDelay = cmp.Or(o.DeleteDelay, 10*time.Minute)
}

// Tier is the tiered storage of a data directory. It is safe for concurrent use.
type Tier struct {
	*Reader
	options Options
	dir     *datadir.Dir
	bucket  bucket
	logger  *slog.Logger

	uploading wait.Mutex
	uploader  uploader
	hurried   wait.Signal
	budget    *rate.Limiter // of hurried uploads

	stop       context.CancelFunc // nil before Start
	background sync.WaitGroup

	mu          sync.Mutex
	packs       packSet            // as of the last commit that counts
	lost        map[objectID]bool  // packs that are to be uploaded again
	unmergeable map[segmentID]bool // segments that are damaged on the disk
	evicting    *segmentID
	garbage     garbage
	progress    progress
}

// New returns the tiered storage of a data directory. It sends no request. registerer may be nil.
func New(dir *datadir.Dir, o Options, logger *slog.Logger, registerer prometheus.Registerer) *Tier {
	o.setDefaults()
	t := &Tier{
		options:     o,
		dir:         dir,
		bucket:      newBucket(o.Store),
		logger:      logger,
		uploading:   wait.NewMutex(),
		hurried:     wait.NewSignal(),
		budget:      newUploadBudget(),
		lost:        map[objectID]bool{},
		unmergeable: map[segmentID]bool{},
		progress:    progress{caughtUpAt: time.Now(), damaged: map[objectID]error{}},
	}
	t.Reader = newReader(dir, t.bucket, o.CacheBytes)
	t.uploader = uploader{tier: t, bucket: t.bucket}
	if registerer != nil {
		t.registerMetrics(registerer)
	}
	return t
}

// Start begins to upload in the background. The store must be open for writing.
func (t *Tier) Start() (err error) {
	if t.options.IsReadOnly {
		return nil
	}

	u := &t.uploader
	u.claim = claim{Format: claimFormat, Cluster: t.dir.Meta.ClusterUUID, Token: rand.Text()}
	if u.meta, err = json.Marshal(t.dir.Meta); err != nil {
		return err
	}
	if l := t.options.Lease; l != nil {
		u.claim, err = l.claim, u.connectWithLease(l)
	} else {
		u.runs, err = readRuns(t.dir)
	}
	if err != nil {
		return err
	}
	if u.runs.Superseded == t.bucket.store.URL() {
		_ = t.fence() // Health returns it. The records can still be read
		return nil
	}

	ctx, stop := context.WithCancel(context.Background())
	t.stop = stop
	if t.options.UploadInterval > 0 {
		t.background.Go(func() { t.keepUploading(ctx) })
		t.background.Go(func() { t.keepSweeping(ctx) })
	}
	return nil
}

// maxPollInterval bounds how long the end of the log goes unseen. Polling keeps tiered storage off the path of appends.
const maxPollInterval = 100 * time.Millisecond

func (t *Tier) keepUploading(ctx context.Context) {
	backoff := wait.Backoff{First: min(t.options.UploadInterval, time.Second), Max: t.options.UploadInterval}
	if t.options.Lease != nil {
		backoff.Max = hurriedInterval
	}

	for ctx.Err() == nil {
		began := time.Now()
		err := t.Upload(ctx)
		if errors.Is(err, errSuperseded) || errors.Is(err, ErrTakenOver) {
			return
		}
		if err != nil {
			wait.Sleep(ctx, backoff.Next())
			continue
		}

		backoff.Reset()
		t.awaitUploadTime(ctx, began)
	}
}

// Upload returns when the object store has all that is durable now. That also happens by itself after Start.
func (t *Tier) Upload(ctx context.Context) error { return t.upload(ctx, false) }

func (t *Tier) upload(ctx context.Context, isFinal bool) error {
	if err := t.uploading.Lock(ctx); err != nil {
		return err
	}
	defer t.uploading.Unlock()
	if err := t.fencedError(); err != nil {
		return err
	}

	if l := t.options.Lease; l != nil {
		return t.uploadWithLease(ctx, l, isFinal)
	}

	err := t.uploader.upload(ctx, isFinal)
	if errors.Is(err, errSuperseded) {
		t.uploader.runs.Superseded = t.bucket.store.URL()
		return errors.Join(t.fence(), t.uploader.runs.save(t.dir))
	}
	if ctx.Err() == nil {
		t.noteOutcome(err)
	}
	return err
}

// fence ends writing to the log. What this broker acknowledged from now on would be in no history that goes on.
func (t *Tier) fence() error {
	err := fmt.Errorf("%w: %s has a newer state than this data directory, so stop this broker for good. If all its records "+
		"are on its disk, it can go on with another broker.tier.url", errSuperseded, t.bucket.store.URL())
	t.dir.Log.Fence(err)

	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.fenced = err
	return err
}

// Stop ends the work in the background, and all downloads.
func (t *Tier) Stop() {
	if t.stop != nil {
		t.stop()
		t.background.Wait()
	}
	t.Reader.close()
}

// finalUploadTimeout bounds for how long a stop waits for the object store.
const finalUploadTimeout = 10 * time.Second

// Close uploads the rest of the logs, which must be closed for writing, and closes the object store. Call Stop first.
func (t *Tier) Close() {
	defer t.bucket.store.Close()
	if t.stop == nil || t.fencedError() != nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), finalUploadTimeout)
	defer cancel()
	if t.options.Lease != nil {
		if err := t.closeWithLease(ctx); err != nil {
			t.logger.Warn("the object store lacks the end of this run; the next run does that work again", "error", err)
		}
	} else if err := t.upload(ctx, true); err != nil {
		t.logger.Warn("the last data is not in tiered storage; the next start uploads it", "error", err)
	}
}

// currentPacks returns the packs as of the last commit that counts, and which of them are lost.
func (t *Tier) currentPacks() (packSet, map[objectID]bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.packs, maps.Clone(t.lost)
}

// beginWith takes over what a bucket holds after it was claimed. next is the id of the next object.
func (t *Tier) beginWith(packs packSet, l *listing, next objectID) {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.packs, t.progress.isRestorable = packs, false
	t.progress.uploaded = packs.ends()
	t.garbage.reset(next)
	clear(t.lost)
	t.audit(packs, l)
}

// apply updates the packs and the garbage after a commit that counts. size is that of its object, and lastFull is the
// first of the last pair of full commits.
func (t *Tier) apply(c *commit, size int64, lastFull objectID) {
	t.mu.Lock()
	defer t.mu.Unlock()

	before := t.packs
	if c.isFull {
		t.packs = c.added
	} else {
		t.packs = t.packs.with(c.added, c.removed)
	}
	t.progress.uploaded, t.progress.isRestorable = t.packs.ends(), c.isComplete

	if c.isFull || len(c.removed) > 0 {
		for _, p := range before.with(nil, t.packs.objects()) {
			t.garbage.add(p.object, p.storedSize())
			delete(t.lost, p.object)
			delete(t.progress.damaged, p.object)
		}
	}

	// Should this commit be lost, a restore goes back to the complete one before it.
	hasFallback := t.garbage.lastComplete.compare(lastFull) >= 0
	t.garbage.noteCommit(c, size, lastFull)
	if c.isComplete && hasFallback {
		t.garbage.release(t.packs, lastFull, time.Now().Add(t.options.DeleteDelay))
	}
}
