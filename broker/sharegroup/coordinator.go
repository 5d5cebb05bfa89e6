package sharegroup

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/wait"
)

// Config has the limits of share groups. The comments name the broker's settings.
type Config struct {
	MaxSize        int   // group.max.size
	MaxMemory      int64 // group.share.memory.max.bytes, of all groups together
	MaxDelayed     int64 // group.share.max.delayed.records, of each group
	MaxDeadLetters int64 // group.share.max.dead.letters, of each group

	BrokerSettings map[string]string // those that the user has set; see Key.BrokerKey
	WasRepaired    bool              // records may have been taken out of the log

	Now         func() time.Time // for tests; nil: the wall clock
	isUnhurried bool             // for tests: maxWalkTime does not apply
}

// Coordinator has all share groups of this broker. It is safe for concurrent use.
type Coordinator struct {
	store    store.API
	topics   *topic.Registry
	index    *index.DB
	cfg      Config
	log      *slog.Logger
	metrics  *metrics
	observer *observer // nil: there is none

	defaults, consumerDefaults *settings

	memory, delayed, deadLetters tally

	createdAt     time.Time // for the monotonic clock
	createdAtWall time.Time

	limitsLog, lossLog, deadLetterLog, expiryLog, lockLog, filterLog, failureLog lograte.Limiter

	reserveUsed atomic.Int64 // bytes that were appended since the disk is full

	isRunning atomic.Bool // between Start and Close
	stop      context.CancelFunc
	cleaning  sync.WaitGroup

	mu      sync.RWMutex
	groups  map[string]*group
	byQueue map[queue.ID][]*partition // of all groups
}

// New returns a coordinator, and registers it with the store, which must not have been started.
func New(st store.API, topics *topic.Registry, cfg Config, log *slog.Logger, reg prometheus.Registerer) *Coordinator {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	c := &Coordinator{
		store:         st,
		topics:        topics,
		cfg:           cfg,
		log:           log.With("component", "share"),
		createdAt:     time.Now(),
		createdAtWall: cfg.Now(),
		stop:          func() {},
		groups:        map[string]*group{},
		byQueue:       map[queue.ID][]*partition{},
	}
	c.metrics = newMetrics(reg, c)

	var err error
	if c.defaults, err = c.resolve(&storedGroup{}); err != nil {
		c.log.Warn("the broker's defaults for share groups are not valid", "error", err)
	}
	c.consumerDefaults, _ = c.resolve(&storedGroup{hasConsumers: true}) // with the same errors

	st.Register(newStateMachine(c), index.PrefixShare, commitlog.KindShare)
	st.SetRetentionHold(c.heldFrom)
	st.Watch(c.noteAdvances)
	return c
}

// Start must be called when the store and the registry of topics have started.
func (c *Coordinator) Start() error {
	if err := c.load(); err != nil {
		return err
	}
	c.isRunning.Store(true)

	var ctx context.Context
	ctx, c.stop = context.WithCancel(context.Background())
	c.cleaning.Go(func() {
		for wait.Sleep(ctx, cleaningInterval) {
			c.Clean()
		}
	})
	return nil
}

// Close stops all timers. No request may be under way, and the store must still be open.
func (c *Coordinator) Close() {
	c.isRunning.Store(false)
	c.stop()
	c.cleaning.Wait()

	c.eachGroup(func(g *group) {
		g.stopTimer()
		for _, p := range g.partitions {
			p.stopTimer()
		}
	})
}

// uptime returns the time by the monotonic clock.
func (c *Coordinator) uptime() time.Duration { return time.Since(c.createdAt) }

// now returns the time by the wall clock, in Unix ms.
func (c *Coordinator) now() int64 { return c.cfg.Now().UnixMilli() }

// cautiousNow is like now, but does not follow a wall clock that jumps ahead. It decides what is deleted.
func (c *Coordinator) cautiousNow() int64 {
	return min(c.now(), c.createdAtWall.Add(c.uptime()).UnixMilli())
}

// topicName returns the name of a topic, or its id if it was deleted.
func (c *Coordinator) topicName(id topic.ID) string {
	if t := c.topics.GetByID(id); t != nil {
		return t.Name
	}
	return id.String()
}

// noteAdvances makes the partitions ready whose queues have new records.
func (c *Coordinator) noteAdvances(advances []store.Advance) {
	c.mu.RLock()
	defer c.mu.RUnlock()

	for _, a := range advances {
		for _, p := range c.byQueue[a.Queue] {
			p.group.ready.add(p)
		}
	}
}

// eachGroup calls f for all groups in the order of their ids, with the group locked.
func (c *Coordinator) eachGroup(f func(*group)) {
	c.mu.RLock()
	groups := slices.Collect(maps.Values(c.groups))
	c.mu.RUnlock()

	slices.SortFunc(groups, func(a, b *group) int { return strings.Compare(a.id, b.id) })
	for _, g := range groups {
		if g.lockUnlessGone() {
			f(g)
			g.unlock()
		}
	}
}

// lockGroup returns a group and locks it. It returns nil if there is none, and no settings for one.
func (c *Coordinator) lockGroup(id string) *group {
	for {
		c.mu.RLock()
		g := c.groups[id]
		c.mu.RUnlock()
		if g == nil || g.lockUnlessGone() {
			return g
		}
	}
}

// lockExistingGroup is like lockGroup, but returns an error unless the group exists.
func (c *Coordinator) lockExistingGroup(id string) (*group, error) {
	g := c.lockGroup(id)
	if g != nil && g.exists {
		return g, nil
	}
	if g != nil {
		g.unlock()
	}
	return nil, fmt.Errorf("there is no share group %.250q: %w", id, kerr.GroupIDNotFound)
}

// maxNameLength limits the names of groups and racks.
const maxNameLength = 1024

// lockOrCreateGroup is like lockGroup, but makes a place for a group that does not exist yet.
func (c *Coordinator) lockOrCreateGroup(id, user string) (*group, error) {
	if id == "" || len(id) > maxNameLength {
		return nil, fmt.Errorf("a group's name must have 1 to %d bytes: %w", maxNameLength, kerr.InvalidGroupID)
	}

	for {
		if g := c.lockGroup(id); g != nil {
			g.claim(user)
			return g, nil
		}

		g := &group{coordinator: c, number: rand.Uint64(), storedGroup: storedGroup{id: id}, settings: c.defaults, owner: user}
		if err := g.takeMemory(groupMemory(id)); err != nil {
			return nil, err
		}
		g.mu.Lock()
		c.mu.Lock()
		isFirst := c.groups[id] == nil
		if isFirst {
			c.groups[id] = g
		}
		c.mu.Unlock()
		if isFirst {
			return g, nil
		}
		g.countMemory(-g.memory)
	}
}

// cleaningInterval is how often Clean is called.
const cleaningInterval = 10 * time.Second

// Clean removes the members and the dead letters that have expired, and what the groups have of deleted topics. The
// coordinator calls it by itself.
func (c *Coordinator) Clean() {
	c.eachGroup(func(g *group) {
		g.expireMembers()
		g.logFailure("forgetting a deleted topic", g.forgetDeletedTopics())

		for _, p := range g.partitions {
			if p.decoded != nil { // a group that still reads it decodes it again
				p.decoded = nil
				p.tidyCaches()
			}
		}

		if g.deadLetters > 0 {
			for _, p := range g.partitions {
				g.logFailure("removing old dead letters", p.expireDeadLetters())
			}
		}
	})
}
