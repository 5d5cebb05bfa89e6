package topic

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/internal/wait"
)

// MaxPartitions bounds the partitions of one topic, and of all topics together unless LimitPartitions sets
// another limit.
const MaxPartitions = 1_000_000

// MaxNewPartitions bounds the partitions that one call of Create or CreatePartitions can make. Kafka has the same
// limit.
const MaxNewPartitions = 10_000

// Store has the methods of the store that the registry needs.
type Store interface {
	Append(s store.Durability, entries ...store.Entry) *store.PendingAppend
	DropQueues(queues ...queue.ID) error
	RetryFailedDrops() error
	Policy(q queue.ID) (store.Policy, bool)
	Bounds(q queue.ID) (store.Bounds, error)
	CloseForWriting(queues ...queue.ID)
	OpenForWriting(queues ...queue.ID)
	Register(m store.StateMachine, p index.Prefix, kinds ...commitlog.Kind)
}

// Registry has all topics. It is safe for concurrent use. Methods that find topics never wait for the log. Those that
// change topics return when the change is durable or has failed.
type Registry struct {
	store      Store
	log        *slog.Logger
	defaults   Defaults
	onDelete   func(*Topic)
	readers    Readers
	changeLock wait.Mutex // held while topics are changed, until the change is durable

	mu                 sync.RWMutex
	byName             map[string]*Topic
	byID               map[ID]*Topic
	nameByCollisionKey map[string]string
	transitByID        map[ID]*Topic
	partitions         int64 // of all topics
	maxPartitions      int64
	maxForUsers        int64
	nextQueueID        uint64
	version            uint64

	// started is set when the store has replayed the log. Before that, the state machine fills the maps. Afterwards,
	// the methods that change topics update them.
	started bool

	// deletedQueues are the queues of deleted topics whose records were read at the start. If the broker crashed during
	// a deletion, they may still exist, so Start drops them.
	deletedQueues []queue.ID
}

// New returns a registry, and registers its state machine with the store, which must not have been started.
func New(s Store, defaults Defaults, log *slog.Logger, reg prometheus.Registerer) *Registry {
	r := &Registry{
		store:              s,
		log:                log.With("component", "topic"),
		defaults:           defaults,
		readers:            noReaders{},
		transitByID:        map[ID]*Topic{},
		changeLock:         wait.NewMutex(),
		byName:             map[string]*Topic{},
		byID:               map[ID]*Topic{},
		nameByCollisionKey: map[string]string{},
		maxPartitions:      MaxPartitions,
		maxForUsers:        MaxPartitions,
		nextQueueID:        1,
	}
	registerMetrics(reg, r)
	s.Register(newStateMachine(r), index.PrefixTopic, commitlog.KindTopic)
	return r
}

// OnDelete sets a function that Delete calls for each topic whose deletion is durable. Call OnDelete before the first
// change.
func (r *Registry) OnDelete(f func(*Topic)) { r.onDelete = f }

// LimitPartitions bounds the partitions of all topics together (max.partitions). Call it before the first
// change. Topics that exist already stay, even if they have more partitions than that.
func (r *Registry) LimitPartitions(n int64) { r.maxPartitions = n }

// LimitPartitionsForUsers is like LimitPartitions, for the changes whose context is from [ForUser].
func (r *Registry) LimitPartitionsForUsers(n int64) { r.maxForUsers = n }

type forUserKey struct{}

// ForUser returns the context for a change by somebody who is no super user.
func ForUser(ctx context.Context) context.Context { return context.WithValue(ctx, forUserKey{}, true) }

// IsForUser reports whether a context is from [ForUser].
func IsForUser(ctx context.Context) bool { return ctx.Value(forUserKey{}) != nil }

// Start must be called when the store has replayed the log, and before producers append. It closes queues for writing,
// and finishes deletions that a crash interrupted.
func (r *Registry) Start() {
	r.mu.Lock()
	r.started = true
	queues := r.deletedQueues
	r.deletedQueues = nil
	for _, t := range r.byID {
		r.store.CloseForWriting(t.closedQueues()...)
	}
	for r.hasQueue(queue.ID(r.nextQueueID)) { // a repair has taken out the record of its topic
		r.nextQueueID++
	}
	r.mu.Unlock()

	r.dropQueues(queues)
}

func (r *Registry) hasQueue(q queue.ID) bool {
	_, exists := r.store.Policy(q)
	return exists
}

// Get returns the topic with a name, nil if there is none.
func (r *Registry) Get(name string) *Topic {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.byName[name]
}

// GetByID returns the topic with an id, nil if there is none.
func (r *Registry) GetByID(id ID) *Topic {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.byID[id]
}

// All returns all topics, sorted by name.
func (r *Registry) All() []*Topic {
	r.mu.RLock()
	topics := slices.Collect(maps.Values(r.byName))
	r.mu.RUnlock()

	slices.SortFunc(topics, func(a, b *Topic) int { return strings.Compare(a.Name, b.Name) })
	return topics
}

// TransitTopics returns the transit topics, in any order.
func (r *Registry) TransitTopics() []*Topic {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return slices.Collect(maps.Values(r.transitByID))
}

// Mode says whether a change is made or only checked.
type Mode bool

const (
	// Apply makes the change.
	Apply Mode = false
	// ValidateOnly checks whether the change could be made, and changes nothing.
	ValidateOnly Mode = true
)

// lockChanges waits until no other change is under way. The caller has to unlock changeLock.
func (r *Registry) lockChanges(ctx context.Context) error {
	if err := r.changeLock.Lock(ctx); err != nil {
		return fmt.Errorf("waiting for earlier topic changes: %w", err)
	}
	return nil
}

// checkPartitionLimits returns an error if a request can't create that many partitions.
func (r *Registry) checkPartitionLimits(ctx context.Context, added int64) error {
	if added > MaxNewPartitions {
		return fmt.Errorf("the request asks for %d new partitions, the limit is %d at once; ask in steps: %w",
			added, MaxNewPartitions, kerr.PolicyViolation)
	}

	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.partitions+added > r.maxPartitions {
		return fmt.Errorf("there are %d partitions and %d more would be above max.partitions=%d: %w",
			r.partitions, added, r.maxPartitions, kerr.PolicyViolation)
	}
	if r.partitions+added > r.maxForUsers && IsForUser(ctx) {
		return fmt.Errorf("with %d more partitions there would be more than max.partitions.for.users=%d, "+
			"and only super users can add those: %w", added, r.maxForUsers, kerr.PolicyViolation)
	}
	return nil
}

// NextQueue returns the id of the next queue. A topic whose first queue has this or a higher one is created later.
func (r *Registry) NextQueue() queue.ID { return queue.ID(r.firstFreeQueueID()) }

// firstFreeQueueID returns the first id that no queue has ever had.
func (r *Registry) firstFreeQueueID() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.nextQueueID
}

// checkQueueIDs returns an error if there are not enough free ids for some new queues. firstFree is the first free id.
func checkQueueIDs(firstFree uint64, queues int32) error {
	if firstFree+uint64(queues) > uint64(queue.FirstHidden) {
		return fmt.Errorf("no queue ids are left: %w", kerr.PolicyViolation)
	}
	return nil
}

// dropQueues drops the queues of deleted topics. If that fails, they take up space until the store, which tries again
// by itself, succeeds.
func (r *Registry) dropQueues(queues []queue.ID) {
	if err := r.store.DropQueues(queues...); err != nil {
		r.log.Error("the partitions of deleted topics could not be dropped and still take space", "error", err)
	}
}

// Version returns a number that grows when a topic is created, altered or deleted.
func (r *Registry) Version() uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.version
}

// publish makes a topic visible after its metadata record has become durable. It replaces the topic that has the same
// id.
func (r *Registry) publish(t *Topic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.raiseNextQueueIDLocked(&t.Record)
	r.insertLocked(t)
}

// unpublish removes a topic after its deletion has become durable.
func (r *Registry) unpublish(t *Topic) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removeLocked(t.ID)
}

// insertLocked adds a topic, in place of the one with its id if there is any. The caller holds mu.
func (r *Registry) insertLocked(t *Topic) {
	r.removeLocked(t.ID)
	r.version++
	r.byName[t.Name], r.byID[t.ID] = t, t
	r.nameByCollisionKey[collisionKey(t.Name)] = t.Name
	r.partitions += int64(t.AllPartitions())
	if t.Config.IsTransit() {
		r.transitByID[t.ID] = t
	}
}

// removeLocked removes a topic if it is there. The caller holds mu.
func (r *Registry) removeLocked(id ID) {
	t := r.byID[id]
	if t == nil {
		return
	}
	r.version++
	delete(r.byID, id)
	delete(r.byName, t.Name)
	delete(r.nameByCollisionKey, collisionKey(t.Name))
	delete(r.transitByID, id)
	r.partitions -= int64(t.AllPartitions())
}

// raiseNextQueueIDLocked makes sure that the next queue id is above all queue ids of a topic. The caller holds mu.
func (r *Registry) raiseNextQueueIDLocked(rec *Record) {
	for _, partitions := range rec.PartitionRanges {
		r.nextQueueID = max(r.nextQueueID, uint64(partitions.FirstQueue)+uint64(partitions.Count))
	}
}
