package group

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// Config has the limits of groups. The comments name the broker's settings.
type Config struct {
	MinSessionTimeout     time.Duration // group.min.session.timeout.ms
	MaxSessionTimeout     time.Duration // group.max.session.timeout.ms
	InitialRebalanceDelay time.Duration // group.initial.rebalance.delay.ms
	MaxSize               int           // group.max.size
	OffsetsRetention      time.Duration // offsets.retention.minutes
	MaxMemory             int64         // group.memory.max.bytes, of all groups together; 0 for no limit
}

// Coordinator has all groups of this broker. It is safe for concurrent use.
type Coordinator struct {
	store   store.API
	cfg     Config
	log     *slog.Logger
	metrics *metrics

	expiredMembersLog lograte.Limiter
	usedMemory        atomic.Int64 // bytes that all groups take
	shares            userShares
	writeRates        writeRates

	mu             sync.Mutex
	groups         map[string]*group
	commitSequence uint64 // number of the last commit of offsets: see nextCommitSequence
	expiryTimer    *time.Timer
	closed         bool

	// started is set when the store has replayed the log. Before that, the state machines fill the groups. Afterwards,
	// requests change them.
	started bool

	topicName func(topic.ID) (name string, exists bool) // set by Start
}

// New returns a coordinator, and registers its state machines with the store, which must not have been started.
func New(st store.API, cfg Config, log *slog.Logger, reg prometheus.Registerer) *Coordinator {
	c := &Coordinator{
		store:  st,
		cfg:    cfg,
		log:    log.With("component", "group"),
		groups: map[string]*group{},
	}
	c.metrics = newMetrics(reg, c)
	st.Register(newGroupStateMachine(c), index.PrefixGroup, commitlog.KindGroup)
	st.Register(newOffsetStateMachine(c), index.PrefixOffset, commitlog.KindOffset)
	return c
}

// Start must be called when the store has replayed the log. Members get their full session timeout again, and offsets
// of topics that no longer exist are deleted. topicName returns the name of a topic, and false if there is none.
func (c *Coordinator) Start(topicName func(topic.ID) (name string, exists bool)) {
	c.mu.Lock()
	c.started, c.topicName = true, topicName
	c.expiryTimer = time.AfterFunc(offsetExpiryInterval, c.expireOffsets)
	c.mu.Unlock()

	groups := c.allGroups()
	var memory int64
	for _, g := range groups {
		g.mu.Lock()
		g.recountOffsetMemory()
		memory += g.memory()
		g.mu.Unlock()
	}
	c.usedMemory.Store(memory)

	for _, g := range groups {
		g.mu.Lock()
		g.resumeAfterRestart()
		g.deleteTopicOffsets(g.deletedTopics())
		g.mu.Unlock()
	}
}

// Close stops all timers, and answers the requests that wait. The store must still be open.
func (c *Coordinator) Close() {
	c.mu.Lock()
	c.closed = true
	if c.expiryTimer != nil {
		c.expiryTimer.Stop()
	}
	c.mu.Unlock()

	for _, g := range c.allGroups() {
		g.mu.Lock()
		g.close()
		g.mu.Unlock()
	}
}

func (c *Coordinator) isStarted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.started
}

func (c *Coordinator) isClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// allGroups returns the groups, sorted by id.
func (c *Coordinator) allGroups() []*group {
	c.mu.Lock()
	groups := slices.AppendSeq(make([]*group, 0, len(c.groups)), maps.Values(c.groups))
	c.mu.Unlock()

	slices.SortFunc(groups, func(a, b *group) int { return strings.Compare(a.id, b.id) })
	return groups
}

// lockGroup returns a group and locks it. It returns nil if there is none.
func (c *Coordinator) lockGroup(id string) *group {
	for {
		c.mu.Lock()
		g := c.groups[id]
		c.mu.Unlock()
		if g == nil || g.lockUnlessDead() {
			return g
		}
	}
}

// lockOrCreateGroup returns a group and locks it. The caller unlocks it with removeIfUnusedAndUnlock.
func (c *Coordinator) lockOrCreateGroup(id string) *group {
	for {
		c.mu.Lock()
		g := c.groups[id]
		if g == nil {
			g = newGroup(c, id)
			c.groups[id] = g
			c.countMemory(g, g.memory())
		}
		c.mu.Unlock()
		if g.lockUnlessDead() {
			return g
		}
	}
}

// removeGroup removes a group from the coordinator. The caller holds its lock.
func (c *Coordinator) removeGroup(g *group) {
	g.state = Dead

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.groups[g.id] == g {
		delete(c.groups, g.id)
		c.countMemory(g, -g.memory())
	}
}

// restoreGroup brings back an empty group that was removed, unless there is a new one with the same id.
func (c *Coordinator) restoreGroup(g *group) {
	g.mu.Lock()
	defer g.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.groups[g.id] == nil {
		c.groups[g.id], g.state = g, Empty
		c.countMemory(g, g.memory())
	}
}

// nextCommitSequence returns a number for a commit of offsets. The caller holds the group's lock until it has
// appended the commit, so that the numbers of a group have the order of the log.
func (c *Coordinator) nextCommitSequence() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.commitSequence++
	return c.commitSequence
}
