package broker

import (
	"slices"
	"sync"

	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/brokerinfo/topicwatch"
)

// TopicWatcher returns what tells a worker in this process which topics have changed.
func (b *Broker) TopicWatcher() topicwatch.Watcher { return b.watcher }

// topicWatcher implements [topicwatch.Watcher].
type topicWatcher struct {
	broker *Broker

	mu        sync.Mutex
	callbacks map[queue.ID][]*func()
}

func newTopicWatcher(b *Broker) *topicWatcher {
	w := &topicWatcher{broker: b, callbacks: map[queue.ID][]*func(){}}
	b.store.Watch(func(advances []store.Advance) {
		for _, advance := range advances {
			w.notify(advance.Queue)
		}
	})
	return w
}

func (w *topicWatcher) Version() uint64 { return w.broker.topics.Version() }

func (w *topicWatcher) EndFetch(clientID string) { w.broker.server.EndLocalFetch(clientID) }

func (w *topicWatcher) Offsets(name string) (start, end int64, exists bool) {
	_, bounds, exists := w.find(name)
	return bounds.LogStart, bounds.HighWatermark, exists
}

// find returns the only queue of a topic.
func (w *topicWatcher) find(name string) (_ queue.ID, _ store.Bounds, exists bool) {
	t := w.broker.topics.Get(name)
	if t == nil || t.Partitions() != 1 {
		return 0, store.Bounds{}, false
	}

	q, _ := t.Queue(0)
	bounds, err := w.broker.store.Bounds(q)
	return q, bounds, err == nil
}

func (w *topicWatcher) AfterChange(name string, end int64, f func()) (cancel func()) {
	w.mu.Lock() // a change is visible before notify is called, so none is missed
	defer w.mu.Unlock()

	q, bounds, exists := w.find(name)
	if !exists || bounds.HighWatermark != end {
		return nil
	}
	w.callbacks[q] = append(w.callbacks[q], &f)
	return func() { w.remove(q, &f) }
}

func (w *topicWatcher) remove(q queue.ID, f *func()) {
	w.mu.Lock()
	defer w.mu.Unlock()

	w.callbacks[q] = slices.DeleteFunc(w.callbacks[q], func(other *func()) bool { return other == f })
	if len(w.callbacks[q]) == 0 {
		delete(w.callbacks, q)
	}
}

func (w *topicWatcher) noteDeleted(t *topic.Topic) {
	if q, exists := t.QueueEvenIfClosed(0); exists {
		w.notify(q)
	}
}

func (w *topicWatcher) notify(q queue.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for _, f := range w.callbacks[q] {
		(*f)()
	}
	delete(w.callbacks, q)
}
