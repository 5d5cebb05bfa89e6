package parked

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/wait"
)

// Config is the configuration of a Coordinator.
type Config struct {
	MaxMessages, MaxBytes int64 // of all messages that are parked
	MaxDelay              time.Duration
	MaxAppendBytes        int64 // what the log takes in one append

	CheckInterval time.Duration // before the first check of a transaction, and after it; it doubles from there
	MaxChecks     int

	WasRepaired bool             // records may have been taken out of the log
	Now         func() time.Time // the wall clock; default: time.Now
}

// Coordinator has all parked messages. It is safe for concurrent use.
type Coordinator struct {
	cfg       Config
	store     store.API
	topics    *topic.Registry
	producers []Producers // of each protocol
	index     *index.DB
	log       *slog.Logger
	metrics   *metrics

	// Limits that only tests change.
	maxDecisions int64
	spareBytes   int64

	appendMu sync.Mutex // held from the prediction of offsets in the hidden queue until the append has got them
	claims   claims
	tally    tally

	questions int // how many checks were sent; only the job that checks uses it

	isStarted bool
	beginJobs sync.Once
	jobs      sync.WaitGroup
	ctx       context.Context // of the jobs
	stopJobs  context.CancelFunc

	failureLog, lossLog, abandonLog lograte.Limiter
}

// New returns a coordinator, and registers its state machine with the store, which must not have been started. reg may be
// nil.
func New(s store.API, topics *topic.Registry, cfg Config, log *slog.Logger, reg prometheus.Registerer) *Coordinator {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	c := &Coordinator{
		cfg:          cfg,
		store:        s,
		topics:       topics,
		log:          log.With("component", "parked"),
		maxDecisions: maxDecisions,
		spareBytes:   spareBytes,
	}
	c.claims.init()
	c.tally.init()
	c.ctx, c.stopJobs = context.WithCancel(context.Background())
	c.metrics = newMetrics(reg, c)
	s.Register(newStateMachine(c), index.PrefixParked, commitlog.KindParked)
	return c
}

// Start must be called when the store and the topics have started, and before messages are parked.
func (c *Coordinator) Start() error {
	if err := c.load(); err != nil {
		return fmt.Errorf("reading the delayed and transactional messages from the index: %w", err)
	}
	c.isStarted = true
	if c.hasQueue() {
		c.runJobs()
	}
	return nil
}

// load counts what the index has.
func (c *Coordinator) load() error {
	if c.cfg.WasRepaired {
		if err := c.removeStaleKeys(); err != nil {
			return err
		}
	}
	return c.scan(statePrefix(Blocked), statePrefix(Recalled+1), func(_ []byte, e entry) bool {
		c.tally.add(+1, e)
		return true
	})
}

// Close waits until the work in the background has stopped. The store must still be open.
func (c *Coordinator) Close() {
	c.stopJobs()
	c.beginJobs.Do(func() {})
	c.jobs.Wait()
}

func (c *Coordinator) now() int64 { return c.cfg.Now().UnixMilli() }

func (c *Coordinator) hasQueue() bool {
	_, err := c.store.Bounds(queue.Parked)
	return err == nil
}

// tick is the longest time in ms for which a schedule is not looked at. So it is how soon a jump of the wall clock, a topic that
// opens, or a producer that connects is noticed.
const tick = 1000

// job is work in the background.
type job struct {
	name       string
	step       func(now int64) (next int64, err error) // does some of the work, and returns when there is more
	wake       wait.Signal
	retryAfter time.Duration
}

// runJobs starts the jobs, unless they run.
func (c *Coordinator) runJobs() {
	if !c.isStarted {
		return
	}
	c.beginJobs.Do(func() {
		for _, j := range []job{
			{"publishing delayed messages", c.publishDue, c.tally.hasEarlierDelay, 250 * time.Millisecond},
			{"checking transactions", c.checkDue, c.tally.hasEarlierCheck, 5 * time.Second},
			{"freeing the space of parked messages", c.freeSpace, nil, 5 * time.Second},
		} {
			c.jobs.Go(func() { c.repeat(j) })
		}
	})
}

func (c *Coordinator) repeat(j job) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-c.ctx.Done():
			return
		case <-timer.C:
		case <-j.wake:
		}

		now := c.now()
		next, err := j.step(now)
		if err != nil {
			c.failureLog.Log(c.log, slog.LevelWarn, j.name+" failed, and is tried again", "error", err)
			wait.Sleep(c.ctx, j.retryAfter)
			next = now
		}
		pause := time.Duration(next-now) * time.Millisecond // the bound holds if the clock is set back meanwhile
		timer.Reset(min(time.UnixMilli(next).Sub(c.cfg.Now()), pause))
	}
}

// change is a record, with the copies of the messages that it publishes.
type change struct {
	record
	queue  queue.ID
	copies batch.Batch // nil: it publishes nothing

	isRefused bool // set by write: the queue is closed or gone, so nothing has changed
}

// write appends changes together, and returns when they are in the index. The caller has claimed their entries.
func (c *Coordinator) write(changes ...*change) error {
	var entries []store.Entry
	for _, change := range changes {
		if change.copies != nil {
			entries = append(entries, store.Entry{Kind: commitlog.KindData, Queue: change.queue, Batch: change.copies})
		}
		if !change.isEmpty() {
			entries = append(entries, store.Entry{
				Kind:              commitlog.KindParked,
				Payload:           change.encode(),
				DependsOnPrevious: change.copies != nil,
			})
		}
	}
	if len(entries) == 0 {
		return nil
	}

	pending := c.store.Append(store.Durable, entries...)
	if err := pending.Wait(); err != nil {
		return err
	}

	results := pending.Results()
	for _, change := range changes {
		if change.copies != nil {
			change.isRefused, results = results[0].Err != nil, results[1:]
		}
		if !change.isRefused {
			c.tally.note(&change.record)
		}
	}
	return nil
}

// drop is write for a record that only ends messages. That frees space, so it also works on a full disk.
func (c *Coordinator) drop(r *record) error {
	if r.isEmpty() {
		return nil
	}
	err := c.store.Append(store.Durable, store.Entry{Kind: commitlog.KindParked, Payload: r.encode(), FreesSpace: true}).Wait()
	if err == nil {
		c.tally.note(r)
	}
	return err
}

func (c *Coordinator) topicName(id topic.ID) string {
	if t := c.topics.GetByID(id); t != nil {
		return t.Name
	}
	return id.String()
}
