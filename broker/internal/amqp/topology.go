package amqp

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/amqp/wire"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
)

// topology holds the exchanges, queues and bindings of all virtual hosts.
type topology struct {
	server *Server

	// changing is held from the checks of a change until the change is durable. All methods that change something need
	// it. Its holder may read the maps without mu, which is never held while waiting, so routing goes on meanwhile.
	changing     sync.Mutex
	memory       int64
	memoryOfUser map[string]int64

	mu            sync.RWMutex
	exchanges     map[address]*definition
	queues        map[address]*queue
	bySource      map[address]map[string]bindings // and then by routing key
	byDestination map[address]bindings

	byStorage sync.Map // of *queue, by the id that its partition has in the store
}

func newTopology(s *Server) *topology {
	return &topology{
		server:        s,
		memoryOfUser:  map[string]int64{},
		exchanges:     map[address]*definition{},
		queues:        map[address]*queue{},
		bySource:      map[address]map[string]bindings{},
		byDestination: map[address]bindings{},
	}
}

// load reads the stored definitions, and deletes those that do not survive a restart.
func (t *topology) load() error {
	s := t.server
	all, err := s.State.definitions()
	if err != nil {
		return err
	}

	t.changing.Lock()
	defer t.changing.Unlock()
	for _, d := range all {
		switch {
		case d.kind == kindExchange, d.kind == kindBinding && t.find(d.source()) != nil && t.find(d.destination) != nil:
			t.insert(&d)
		case d.kind == kindBinding:
			s.logFailure("deleting a binding", t.erase(&d))
		case d.isDurable && s.Topics.GetByID(d.topicID) != nil:
			if _, err := t.openQueue(&d, nil); err != nil {
				return fmt.Errorf("opening %s: %w", d.address, err)
			}
		default:
			_ = s.ShareGroups.Delete(d.resource()) // a crash may have left the queue without a group
			s.logFailure("deleting a transient queue", t.eraseQueue(&d))
		}
	}
	return nil
}

// source returns the exchange from which a binding takes messages.
func (d *definition) source() address { return d.sibling(kindExchange, d.name) }

// find returns the definition of a queue or an exchange, or nil.
func (t *topology) find(a address) *definition {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if q := t.queues[a]; q != nil {
		return q.definition
	}
	return t.exchangeLocked(a)
}

func (t *topology) exchangeLocked(a address) *definition {
	if exchangeType, exists := predeclared[a.name]; exists && a.kind == kindExchange {
		return &definition{address: a, exchangeType: exchangeType, isDurable: true}
	}
	return t.exchanges[a]
}

func (t *topology) queue(a address) *queue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.queues[a]
}

func (t *topology) allQueues() []*queue {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Collect(maps.Values(t.queues))
}

// noteAdvances wakes the queues that have new messages.
func (t *topology) noteAdvances(advances []store.Advance) {
	for _, a := range advances {
		if q, exists := t.byStorage.Load(a.Queue); exists {
			q.(*queue).wake()
		}
	}
}

// checkRoom returns an error if there is no memory for another definition. One user may take half of the memory.
func (t *topology) checkRoom(d *definition) error {
	limit, size := t.server.config.memoryShare(), d.memory()
	if t.memory+size > limit || d.user != "" && t.memoryOfUser[d.user]+size > limit/2 {
		return wire.PreconditionFailed.Errorf("too many exchanges, queues and bindings: delete some, or raise amqp.memory.bytes")
	}
	return nil
}

func (t *topology) countMemory(d *definition, sign int64) {
	size := sign * d.memory()
	t.memory += size
	t.memoryOfUser[d.user] += size
	if t.memoryOfUser[d.user] == 0 {
		delete(t.memoryOfUser, d.user)
	}
}

// create adds an exchange or a binding, and stores it if it is durable.
func (t *topology) create(d *definition) error {
	if err := t.checkRoom(d); err != nil {
		return err
	}
	if d.isDurable {
		if err := t.server.Store.Append(store.Durable, d.creation()).Wait(); err != nil {
			return err
		}
	}

	t.insert(d)
	return nil
}

// insert adds an exchange or a binding in memory.
func (t *topology) insert(d *definition) {
	t.countMemory(d, 1)
	t.mu.Lock()
	defer t.mu.Unlock()
	if d.kind == kindExchange {
		t.exchanges[d.address] = d
		return
	}

	key := d.key()
	inner(inner(t.bySource, d.source()), d.routingKey)[key] = d
	inner(t.byDestination, d.destination)[key] = d
}

// inner returns a map within a map, and adds it if it is missing.
func inner[K comparable, M ~map[string]V, V any](outer map[K]M, key K) M {
	if outer[key] == nil {
		outer[key] = M{}
	}
	return outer[key]
}

// prune deletes a map within a map if it is empty.
func prune[K comparable, M ~map[string]V, V any](outer map[K]M, key K) {
	if len(outer[key]) == 0 {
		delete(outer, key)
	}
}

// erase deletes the stored form of definitions.
func (t *topology) erase(definitions ...*definition) error {
	var last *store.PendingAppend
	for _, d := range definitions {
		if d.isDurable || d.kind == kindQueue {
			if last = t.server.Store.Append(store.Durable, d.deletion()); last.Err() != nil {
				break
			}
		}
	}

	if last == nil {
		return nil
	}
	return last.Wait()
}

// unbind deletes bindings, and the auto-delete exchanges that have no bindings afterwards.
func (t *topology) unbind(removed bindings) error {
	if err := t.erase(slices.Collect(maps.Values(removed))...); err != nil {
		return err
	}

	t.mu.Lock()
	for key, b := range removed {
		t.countMemory(b, -1)
		delete(t.bySource[b.source()][b.routingKey], key)
		delete(t.byDestination[b.destination], key)
		prune(t.bySource[b.source()], b.routingKey)
		prune(t.bySource, b.source())
		prune(t.byDestination, b.destination)
	}
	t.mu.Unlock()

	for _, b := range removed {
		if e := t.exchanges[b.source()]; e != nil && e.isAutoDelete && t.bySource[e.address] == nil {
			if err := t.deleteExchange(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// bindingsOf returns the bindings from and to a queue or an exchange.
func (t *topology) bindingsOf(a address) bindings {
	found := bindings{}
	maps.Copy(found, t.byDestination[a])
	for _, withKey := range t.bySource[a] {
		maps.Copy(found, withKey)
	}
	return found
}

func (t *topology) deleteExchange(e *definition) error {
	if err := t.erase(e); err != nil {
		return err
	}

	t.countMemory(e, -1)
	t.mu.Lock()
	delete(t.exchanges, e.address)
	t.mu.Unlock()
	return t.unbind(t.bindingsOf(e.address))
}

// createQueue creates a queue with its topic and its group. Transient queues are stored too, so that the next start
// can delete their topics.
func (t *topology) createQueue(ctx context.Context, d *definition, declarer *conn) (*queue, error) {
	if err := t.checkRoom(d); err != nil {
		return nil, err
	}

	spec := topic.Spec{Name: d.resource(), Partitions: 1, Settings: map[string]string{
		topic.CleanupPolicy:  "delete",
		topic.RetentionMs:    "-1",
		topic.RetentionBytes: "-1",
		topic.TransitGroups:  d.resource(),
	}}
	if header := d.arguments[argLaneHeader]; header.Exists() {
		spec.Settings[topic.LaneHeader] = header.Text()
	}
	if d.user != "" {
		ctx = topic.ForUser(ctx)
	}

	_, err := t.server.Topics.CreateWith(ctx, spec, func(id topic.ID) store.Entry {
		d.topicID = id
		return d.creation()
	})
	if errors.Is(err, kerr.TopicAlreadyExists) {
		return nil, wire.AccessRefused.Errorf("AMQP has not created topic %s: delete it, or rename the queue", spec.Name)
	} else if err != nil {
		return nil, err
	}

	q, err := t.openQueue(d, declarer)
	if err != nil {
		return nil, errors.Join(err, t.eraseQueue(d))
	}
	return q, nil
}

func (t *topology) openQueue(d *definition, declarer *conn) (*queue, error) {
	q, err := newQueue(t.server, d, declarer)
	if err != nil {
		return nil, err
	}

	t.countMemory(d, 1)
	t.byStorage.Store(q.storage, q)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.queues[d.address] = q
	return q, nil
}

// eraseQueue deletes the topic of a queue, and then its stored definition.
func (t *topology) eraseQueue(d *definition) error {
	err := t.server.Topics.Delete(context.Background(), []topic.ID{d.topicID})[0]
	if err != nil && !errors.Is(err, kerr.UnknownTopicID) {
		return err
	}
	return t.erase(d)
}

// deleteQueue deletes a queue with its messages and bindings, and cancels its consumers.
func (t *topology) deleteQueue(q *queue) error {
	if err := t.eraseQueue(q.definition); err != nil {
		return err
	}

	t.countMemory(q.definition, -1)
	t.byStorage.Delete(q.storage)
	t.mu.Lock()
	delete(t.queues, q.address)
	t.mu.Unlock()

	q.cancelConsumers()
	t.server.logFailure("deleting the group of a queue", q.group.Delete())
	return t.unbind(t.bindingsOf(q.address))
}

// deleteIfAbandoned deletes a queue if [queue.isAbandoned] reports true. Unlike the other methods, it locks t.changing itself.
func (t *topology) deleteIfAbandoned(q *queue) {
	if q == nil || t.server.draining.Err() != nil || !q.isAbandoned() {
		return
	}

	t.changing.Lock()
	defer t.changing.Unlock()
	if t.queues[q.address] == q && q.isAbandoned() {
		t.server.logFailure("deleting an unused queue", t.deleteQueue(q))
	}
}
