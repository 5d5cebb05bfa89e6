package sharegroup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// group is a share group. Its maps are nil while they are empty, since most groups may be idle.
type group struct {
	coordinator *Coordinator
	number      uint64 // stands for the group in the index
	ready       readyList
	rounds      rounds

	mu sync.Mutex
	storedGroup
	settings *settings
	isGone   bool // the coordinator no longer has it
	isQueue  bool // see Queue

	owner  string // see memory.go
	memory int64

	epoch    int32
	members  map[string]*member
	sessions map[string]*Session // by the id of the member
	lanes    map[laneKey]*lane

	timer   *time.Timer   // for members and lanes that end; nil: none is running
	timerAt time.Duration // when it fires; see Coordinator.uptime

	// Of consumers: the topics of which the group reads all partitions, with their number; the append that has made it so; and
	// the last filter for each topic.
	openTopics   map[topic.ID]int32
	openingWrite *store.PendingAppend
	filters      map[topic.ID]filterUse

	topics      begunTopics
	partitions  map[PartitionID]*partition
	locked      map[*partition]struct{} // those with acquired messages
	delayed     int64                   // in all partitions
	deadLetters int64
}

// put sets a key in a map that may be nil.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = value
}

// remove deletes a key, and makes the map nil if it was the last one. A loop over the map may remove only its current key.
//
// A map keeps the memory of its largest size, which no limit would count. So it is copied now and then, by a chance that
// makes a removal copy one entry on average.
func remove[K comparable, V any](m *map[K]V, key K) {
	before := len(*m)
	delete(*m, key)

	switch left := len(*m); {
	case left == 0:
		*m = nil
	case left < before && rand.N(left) == 0:
		*m = maps.Collect(maps.All(*m))
	}
}

func (g *group) lockUnlessGone() bool {
	g.mu.Lock()
	if g.isGone {
		g.mu.Unlock()
		return false
	}
	return true
}

// unlock unlocks the group. If it does not exist and has no settings, the coordinator forgets it.
func (g *group) unlock() {
	defer g.mu.Unlock()
	if g.exists || len(g.ownSettings) > 0 {
		return
	}

	g.isGone = true
	g.countMemory(-g.memory)
	g.coordinator.mu.Lock()
	defer g.coordinator.mu.Unlock()
	delete(g.coordinator.groups, g.id)
}

// maxReserveBytes is how much of a full disk's reserve the groups of consumers may take, so that these can go on for a while.
const maxReserveBytes = 2 << 20

// append appends a record of the group, and other entries atomically with it. It returns an error if the log has refused
// it. If the append fails later, the store refuses all further ones until a restart.
func (g *group) append(r *record, others ...store.Entry) (*store.PendingAppend, error) {
	c := g.coordinator
	r.number = g.number
	entry := store.Entry{Kind: commitlog.KindShare, Payload: r.encode()}
	pending := c.store.Append(store.Durable, append(others, entry)...)

	failure, _ := errors.AsType[*store.StorageError](pending.Err())
	switch {
	case failure == nil:
		c.reserveUsed.Store(0)
	case failure.Reason == store.NoSpace && (g.hasConsumers || g.isQueue) && len(others) == 0:
		if entry.FreesSpace = true; c.reserveUsed.Add(commitlog.FrameSize(len(entry.Payload))) <= maxReserveBytes {
			pending = c.store.Append(store.Durable, entry)
		}
	}
	return pending, pending.Err()
}

// adopt makes a stored state that of the group, with the settings that follow from it.
func (g *group) adopt(stored storedGroup) {
	c := g.coordinator
	g.storedGroup, g.settings = stored, c.defaults
	if g.hasConsumers {
		g.settings = c.consumerDefaults
	}
	if len(g.ownSettings) == 0 {
		return
	}

	var err error
	if g.settings, err = c.resolve(&stored); err != nil {
		c.log.Warn("the settings of a share group are not valid", "group", g.id, "error", err)
	}
}

func (g *group) appendAndWait(r *record) error {
	pending, _ := g.append(r)
	return pending.Wait()
}

// create makes the group exist. It does not wait for the log: whatever needs the group is appended later.
func (g *group) create() error {
	if g.exists {
		return nil
	}

	stored := g.storedGroup
	stored.exists = true
	if _, err := g.append(&record{group: &stored}); err != nil {
		return fmt.Errorf("creating share group %q: %w", g.id, err)
	}
	g.exists = true
	return nil
}

// openPartitionOf returns a partition of the group. If the group has not read it yet, it decides where the group begins.
func (g *group) openPartitionOf(s Subscription, number int32) (*partition, error) {
	t := s.Topic
	id := PartitionID{t.ID, number}
	if p := g.partitions[id]; p != nil {
		return p, nil
	}

	p, err := g.newPartition(t, number)
	if err != nil {
		return nil, err
	}
	if p.next, err = g.firstOffset(s, p); err != nil {
		return nil, err
	}
	return p, g.beginPartition(p)
}

// beginPartition stores a new partition, and adds it to the group.
func (g *group) beginPartition(p *partition) (err error) {
	if p.lastWrite, err = g.append(&record{queue: p.queue, progress: &p.progress}); err == nil {
		g.addPartition(p)
	}
	return err
}

// newPartition returns a partition that is not yet part of the group.
func (g *group) newPartition(t *topic.Topic, number int32) (*partition, error) {
	q, exists := t.Queue(number)
	if !exists {
		return nil, fmt.Errorf("topic %q has no partition %d: %w", t.Name, number, kerr.UnknownTopicOrPartition)
	}

	p := &partition{group: g, queue: q}
	p.id, p.knownPartitions = PartitionID{t.ID, number}, t.Partitions()
	if known, hasBegun := g.topics.get(t.ID); hasBegun {
		p.knownPartitions = known
	}
	return p, g.checkMemory(partitionCost)
}

// hasBegun reports whether the group has begun to read a topic.
func (g *group) hasBegun(id topic.ID) bool {
	_, ok := g.topics.get(id)
	return ok
}

// firstOffset returns where the group begins to read a partition. In one that was added to a topic which the group
// reads, all records are new, whatever the settings say. So are those that a transit topic has kept for the group.
func (g *group) firstOffset(s Subscription, p *partition) (int64, error) {
	c := g.coordinator
	bounds, err := c.store.Bounds(p.queue)
	switch {
	case err != nil, s.IsFromStart, slices.Contains(s.Topic.Config.TransitGroups, g.id):
		return bounds.LogStart, err
	case p.id.Partition >= p.knownPartitions:
		return 0, nil // what was deleted meanwhile is reported as lost
	case g.settings.startsAtEarliest:
		return bounds.LogStart, nil
	}

	if ago := g.settings.startsAgo; ago > 0 {
		offset, _, err := c.store.OffsetForTime(context.Background(), p.queue, max(c.now()-ago.Milliseconds(), 0))
		if err != nil || offset >= 0 {
			return offset, err
		}
	}
	return g.readableEnd(bounds), nil
}

// readableEnd returns the offset below which the group may read.
func (g *group) readableEnd(bounds store.Bounds) int64 {
	if g.settings.readsCommitted {
		return bounds.LastStable
	}
	return bounds.HighWatermark
}

func (g *group) addPartition(p *partition) {
	p.group, p.storedNext = g, p.next
	put(&g.partitions, p.id, p)
	if !g.hasBegun(p.id.Topic) {
		g.topics.add(p.id.Topic, p.knownPartitions)
	}
	g.count(&p.progress, 1)

	c := g.coordinator
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byQueue[p.queue] = append(c.byQueue[p.queue], p)
}

// count adds a progress to the sums of the group, or takes it away if sign is -1.
func (g *group) count(p *progress, sign int64) {
	g.countMemory(sign * (partitionCost + int64(len(p.runs))*runCost))
	g.delayed += sign * p.delayed
	g.deadLetters += sign * p.deadLetters
	if p.delayed+p.deadLetters != 0 {
		g.coordinator.delayed.add(g.owner, sign*p.delayed)
		g.coordinator.deadLetters.add(g.owner, sign*p.deadLetters)
	}
}

// removePartition removes a partition from memory. The caller then calls tidyAfterRemovals.
func (g *group) removePartition(p *partition) {
	p.isGone = true
	p.stopTimer()
	remove(&g.partitions, p.id)
	remove(&g.locked, p)
	g.count(&p.progress, -1)
	g.countMemory(-p.cacheMemory)

	c := g.coordinator
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byQueue[p.queue] = slices.DeleteFunc(c.byQueue[p.queue], func(other *partition) bool { return other == p })
	if len(c.byQueue[p.queue]) == 0 {
		delete(c.byQueue, p.queue)
	}
}

// tidyAfterRemovals takes removed partitions out of the ready list, and marks them as unopened in the sessions.
func (g *group) tidyAfterRemovals() {
	g.ready.removeGone()
	g.openTopics, g.filters = nil, nil
	for _, s := range g.sessions {
		for id := range s.partitions {
			if g.partitions[id] == nil {
				put(&s.unopened, id, struct{}{})
			}
		}
	}
}

// forgetTopics removes all that the group has of some topics. It returns the last append, nil if there was nothing.
func (g *group) forgetTopics(isForgotten func(topic.ID) bool) (last *store.PendingAppend, err error) {
	defer g.tidyAfterRemovals()

	for _, p := range g.partitions {
		if !isForgotten(p.id.Topic) {
			continue
		}
		c := p.beginChange()
		c.record.queue = p.queue
		if p.isDamaged || p.delayed+p.deadLetters > maxAtOnce {
			c.record.isCleared = true
		} else {
			err = c.removeReferences(0)
		}
		if err == nil {
			last, err = g.append(&c.record)
		}
		if err != nil {
			return nil, err
		}
		g.removePartition(p)
	}

	for id := range g.topics.all() {
		if isForgotten(id) {
			g.topics.remove(id)
		}
	}
	return last, nil
}

// forgetDeletedTopics removes what the group has of deleted topics. It reports the messages that the group had read
// there and was not done with.
func (g *group) forgetDeletedTopics() error {
	c := g.coordinator
	var isDeleted map[topic.ID]bool
	for id := range g.topics.all() {
		if c.topics.GetByID(id) == nil {
			put(&isDeleted, id, true)
		}
	}
	if isDeleted == nil {
		return nil
	}

	var count int64
	for _, p := range g.partitions {
		if isDeleted[p.id.Topic] {
			acquired, available := p.runs.count()
			count += acquired + available + p.delayed + p.deadLetters
		}
	}
	if count > 0 {
		c.metrics.messages[outcomeDeleted].Add(float64(count))
		c.log.Warn("a topic was deleted before a share group was done with its messages", "group", g.id, "messages", count)
	}

	_, err := g.forgetTopics(func(id topic.ID) bool { return isDeleted[id] })
	return err
}

// sortedPartitions returns the partitions in the order of their queues.
func (g *group) sortedPartitions() []*partition {
	return slices.SortedFunc(maps.Values(g.partitions), func(a, b *partition) int { return cmp.Compare(a.queue, b.queue) })
}

// logFailure logs the error of work that no client has asked for, unless it is nil.
func (g *group) logFailure(work string, err error) {
	if c := g.coordinator; err != nil {
		c.failureLog.Log(c.log, slog.LevelError, "background work of a share group failed",
			"work", work, "group", g.id, "error", err)
	}
}
