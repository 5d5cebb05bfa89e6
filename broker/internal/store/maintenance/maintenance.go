package maintenance

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
	"github.com/penstockio/penstock/broker/internal/store/snapshot"
)

// Options of maintenance. Zero values mean the defaults stated.
type Options struct {
	RetentionInterval  time.Duration // between looks for records that are no longer kept; default 5 min
	CompactionInterval time.Duration // between looks for queues to compact and segments to delete; default 15 s
	CompactionMemory   int64         // for the keys of a compaction; default 32 MiB
	MinCompactionBytes int64         // fewer bytes than this are compacted only for their age; default 1 MiB

	MaintenanceRate int64 // bytes a second that maintenance may read and write; -1: no limit; default 64 MiB
	ScrubRate       int64 // bytes a second that are read to find damage; -1: none; default 8 MiB

	Now   func() time.Time              // the wall clock; default: time.Now
	Since func(time.Time) time.Duration // the time since a moment by the monotonic clock; default: time.Since
}

// SetDefaults fills in the defaults.
func (o *Options) SetDefaults() {
	o.RetentionInterval = cmp.Or(o.RetentionInterval, 5*time.Minute)
	o.CompactionInterval = cmp.Or(o.CompactionInterval, 15*time.Second)
	o.CompactionMemory = cmp.Or(o.CompactionMemory, 32<<20)
	o.MinCompactionBytes = cmp.Or(o.MinCompactionBytes, 1<<20)
	o.MaintenanceRate = cmp.Or(o.MaintenanceRate, 64<<20)
	o.ScrubRate = cmp.Or(o.ScrubRate, 8<<20)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Since == nil {
		o.Since = time.Since
	}
}

// Data holds the parts of a store that maintenance works on.
type Data struct {
	Dir     *datadir.Dir
	Queues  *queue.Table
	Batches *batches.Reader
	Usage   *batches.Usage
	Damage  *batches.Damage
	Live    LiveStore

	SnapshotOwners func() []snapshot.Owner // the state machines whose state goes into snapshots

	Tier         Tier                               // nil without tiered storage
	RemoteQueues func() map[queue.ID]LocalRetention // the queues whose batches may be evicted to it
}

// LiveStore is the running store as maintenance uses it. Its methods are safe for concurrent use.
type LiveStore interface {
	// HasFailed reports whether the index has failed. Then no maintenance is possible until a restart.
	HasFailed() bool
	// AppliedPosition returns the position of the main log up to which the index holds everything.
	AppliedPosition() int64
	// LastSnapshot returns where the newest whole snapshot is in the log, nil without one.
	LastSnapshot() *SnapshotLocation

	// HeldFrom returns the offset from which the records of a queue must not be deleted because of their age.
	HeldFrom(queue.ID) (int64, error)
	// MoveLogStarts deletes the first records of queues. It returns when that is durable and applied.
	MoveLogStarts([]LogStartMove) error
	// RetryFailedDrops drops queues that were to be dropped while the store refused writes.
	RetryFailedDrops() error
	// AppendSnapshotFrame appends a frame of a snapshot. It waits while memory for what is not yet durable is full.
	AppendSnapshotFrame(commitlog.Kind, []byte) error
	// FinishSnapshot appends the last frame of a snapshot and waits until it is durable.
	FinishSnapshot(ctx context.Context, payload []byte) error

	// CompleteIndex returns the index at a moment when the head of each queue counts all its batches. The caller closes it.
	CompleteIndex(context.Context) (*index.Snapshot, error)
	// WriteUsage makes Usage.EachQueue see everything that is applied.
	WriteUsage(context.Context) error

	// ApplyRelocation makes the index name the batches of a relocation instead of those that it replaces.
	ApplyRelocation(context.Context, *relocation.Relocation) error
	// ForgetSegment removes a segment without live batches from the index.
	ForgetSegment(context.Context, batches.Segment) error
	// NoteIndexDamage is called when a file of the index turns out to be damaged.
	NoteIndexDamage(*index.DamageError)
}

// SnapshotLocation is the place of a whole snapshot in the log.
type SnapshotLocation struct {
	Position int64 // the log position that it describes
	End      int64 // the position of its last frame
	Size     int64 // in bytes
}

// Maintainer does all maintenance of one store. Its jobs run in the background after Start. Tests also call them
// directly: Retain and Scrub at any time, but only one of the others at a time, which includes the one in the
// background.
type Maintainer struct {
	common    *common
	retention *retention
	compactor *compactor
	reclaimer *reclaimer
	relocator *relocator
	evictor   *evictor
	snapshots *snapshotWriter
	scrubber  *scrubber
	reserve   *reserveKeeper

	cleaning sync.Mutex // held by Clean (invariant 2)

	interrupt  context.CancelFunc // set by Start
	background sync.WaitGroup
}

// common is shared by all kinds of maintenance.
type common struct {
	Data
	options Options
	logger  *slog.Logger
	metrics *metrics
	clock   clock
	limiter rateLimiter
}

// New returns the maintenance of a store. Metrics are registered with registerer unless that is nil.
func New(o Options, d Data, logger *slog.Logger, registerer prometheus.Registerer) *Maintainer {
	o.SetDefaults()
	c := &common{
		Data:    d,
		options: o,
		logger:  logger,
		clock:   clock{wall: o.Now, since: o.Since},
		limiter: newRateLimiter(o.MaintenanceRate),
	}

	m := &Maintainer{common: c}
	m.relocator = &relocator{common: c}
	m.snapshots = &snapshotWriter{common: c}
	m.reclaimer = &reclaimer{common: c, relocator: m.relocator, snapshots: m.snapshots}
	m.compactor = &compactor{
		common:    c,
		relocator: m.relocator,
		reclaimer: m.reclaimer,
		looks:     map[queue.ID]queueLook{},
	}
	m.evictor = &evictor{common: c, relocator: m.relocator, isAllRemote: map[batches.Segment]bool{}}
	m.retention = &retention{common: c}
	m.scrubber = &scrubber{common: c, limiter: newRateLimiter(o.ScrubRate)}
	m.reserve = &reserveKeeper{common: c}
	c.metrics = newMetrics(registerer, m)
	return m
}

// SetColdLogEnd sets the end of the cold log as the start has found it. It must be called before anything is
// relocated.
func (m *Maintainer) SetColdLogEnd(end commitlog.Recovery) { m.relocator.end = end }

// Start begins the work in the background. Compaction and everything else that relocates batches or writes snapshots
// runs in Clean, one call at a time (invariant 2). Retention has its own goroutine, so that it does not wait for a long
// compaction. So have the reserve, scrubbing and eviction.
func (m *Maintainer) Start() {
	ctx, interrupt := context.WithCancel(context.Background())
	m.interrupt = interrupt

	m.background.Go(func() {
		m.repeat(ctx, m.common.options.RetentionInterval, &job{name: "retention", run: m.Retain})
	})
	m.background.Go(func() {
		m.repeat(ctx, m.common.options.CompactionInterval, &job{name: "compaction and making space", run: m.Clean})
	})
	if m.common.Tier != nil {
		m.background.Go(func() {
			m.repeat(ctx, m.common.options.CompactionInterval, &job{name: "eviction to tiered storage", run: m.Evict})
		})
	}
	m.background.Go(func() { m.reserve.keep(ctx) })
	if m.common.options.ScrubRate > 0 {
		m.background.Go(func() { m.scrubber.repeat(ctx) })
	}
}

// Stop ends the work in the background, in the middle of whatever it does.
func (m *Maintainer) Stop() {
	if m.interrupt != nil {
		m.interrupt()
		m.background.Wait()
	}
}

func (m *Maintainer) repeat(ctx context.Context, interval time.Duration, j *job) {
	timer := time.NewTimer(interval)
	defer timer.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		m.common.try(ctx, j)
		timer.Reset(interval)
	}
}

// job is a piece of work that is done again and again.
type job struct {
	name      string
	run       func(context.Context) error
	lastError string // that was logged, "" after a success
}

// try does the work once. If it fails, it is tried again when it is next due, so an error is only logged if it is
// another one than the last time.
func (c *common) try(ctx context.Context, j *job) {
	if c.Live.HasFailed() {
		return
	}

	err := j.run(ctx)
	if ctx.Err() != nil {
		return
	}
	if err == nil {
		j.lastError = ""
		return
	}

	c.metrics.errors.Inc()
	if err.Error() != j.lastError {
		c.logger.Warn(j.name+" failed; it is tried again", "error", err)
	}
	j.lastError = err.Error()
}

// Retain moves the log starts of all queues past the records that their policies keep no longer.
func (m *Maintainer) Retain(ctx context.Context) error { return m.retention.run(ctx) }

// Clean drops queues that could not be dropped before, compacts queues, separates local from remote batches, and reclaims
// space. It does all four even if one of them fails. It may be called while the work in the background goes on.
func (m *Maintainer) Clean(ctx context.Context) error {
	m.cleaning.Lock()
	defer m.cleaning.Unlock()
	return errors.Join(m.common.Live.RetryFailedDrops(), m.Compact(ctx), m.Separate(ctx), m.ReclaimSpace(ctx))
}

// Separate relocates batches that belong on the disk out of segments that belong in tiered storage, if there is any.
func (m *Maintainer) Separate(ctx context.Context) error {
	if m.common.Tier == nil {
		return nil
	}
	return m.evictor.separate(ctx)
}

// Evict takes the segments off the disk whose batches have all exceeded their local retention. It needs tiered storage.
func (m *Maintainer) Evict(ctx context.Context) error { return m.evictor.evict(ctx) }

// Compact compacts the queues whose policy asks for it, if it is worth it.
func (m *Maintainer) Compact(ctx context.Context) error { return m.compactor.run(ctx) }

// ReclaimSpace deletes the segments that are not needed any more, after emptying those that hold little.
func (m *Maintainer) ReclaimSpace(ctx context.Context) error { return m.reclaimer.run(ctx) }

// Snapshot writes a snapshot into the log.
// Only tests call it.
func (m *Maintainer) Snapshot(ctx context.Context) error { return m.snapshots.write(ctx) }

// Scrub reads and checks everything once.
// Only tests call it.
func (m *Maintainer) Scrub(ctx context.Context) error { return m.scrubber.run(ctx) }

// NoteMissingSegments adds segments that should be there, and are not, to the known damage.
func (m *Maintainer) NoteMissingSegments() {
	for _, missing := range m.scrubber.missingSegments() {
		m.common.Damage.Note(missing)
	}
}

// Health returns why the cold log can't be written, nil if it can. Without it no queue can be compacted and no segment
// emptied.
func (m *Maintainer) Health() error { return m.relocator.health() }

// readBatch reads a batch at the rate of maintenance. If the batch is damaged, it returns an empty one and no error.
func (c *common) readBatch(ctx context.Context, dst []byte, q queue.ID, e *index.Entry) (batch.Batch, error) {
	if err := c.limiter.wait(ctx, e.Size); err != nil {
		return nil, err
	}

	if err := c.checkCopying(e); err != nil {
		return nil, err
	}

	b, err := c.Batches.Read(dst, q, e)
	if c.Damage.NoteUnreadable(err, e) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading the batch at offset %d of queue %d: %w", e.Base, q, err)
	}
	return b, nil
}

// checkCopying returns an error if a batch is evicted, and should not be read now.
func (c *common) checkCopying(e *index.Entry) error {
	if c.Tier == nil || !c.Batches.LogOf(e.Store).IsEvicted(e.Position) {
		return nil
	}
	return c.Tier.CheckCopying()
}
