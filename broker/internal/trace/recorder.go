package trace

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/batch"
	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/keyindex"
	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/parked"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/limits/shorten"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	retention = 7 * 24 * time.Hour

	// maxQueuedBytes bounds the memory of the events that are not written yet. Each takes eventBytes beside its texts.
	maxQueuedBytes = 16 << 20
	eventBytes     = 200

	maxTextBytes  = 256 // of each text that a client chooses, but for the message id
	maxBatchBytes = 12 << 10

	// gatherTime is how long events wait for others, so that they share an append.
	gatherTime = 100 * time.Millisecond
)

// Recorder keeps the traces of a broker. It is safe for concurrent use.
type Recorder struct {
	store    store.API
	topics   *topic.Registry
	index    *keyindex.Index
	maxBytes int64
	log      *slog.Logger

	written, dropped prometheus.Counter

	mu          sync.Mutex
	queued      []Event
	queuedBytes int

	writing   wait.Mutex // keeps the events in order, and guards hasPolicy
	hasPolicy bool       // the hidden queue exists, with the settings of this run

	hasEvents  wait.Signal
	stop       context.CancelFunc
	running    sync.WaitGroup
	failureLog lograte.Limiter
}

// Backend holds the parts of the broker that a Recorder needs.
type Backend struct {
	Store       store.API
	Topics      *topic.Registry
	Index       *keyindex.Index
	ShareGroups *sharegroup.Coordinator // not started yet
}

// New returns a recorder that keeps about maxBytes of events. reg may be nil.
func New(b Backend, maxBytes int64, log *slog.Logger, reg prometheus.Registerer) *Recorder {
	events := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "penstock_broker_trace_events_total",
		Help: "Events of the message trace. dropped: they came faster than they were written, or the disk refused them.",
	}, []string{"outcome"})
	if reg != nil {
		reg.MustRegister(events)
	}

	r := &Recorder{
		store:     b.Store,
		topics:    b.Topics,
		index:     b.Index,
		maxBytes:  maxBytes,
		log:       log.With("component", "trace"),
		written:   events.WithLabelValues("written"),
		dropped:   events.WithLabelValues("dropped"),
		writing:   wait.NewMutex(),
		hasEvents: wait.NewSignal(),
		stop:      func() {},
	}
	b.ShareGroups.Observe(r.isTraced, r.noteOfGroup)
	return r
}

// Start must be called when the store has started.
func (r *Recorder) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	r.stop = cancel
	r.running.Go(func() {
		for ctx.Err() == nil {
			select {
			case <-ctx.Done():
			case <-r.hasEvents:
				wait.Sleep(ctx, gatherTime)
			}
			r.flush(context.Background())
		}
	})
}

// Close writes the last events. The store must still be open.
func (r *Recorder) Close() {
	r.stop()
	r.running.Wait()
}

func (r *Recorder) isTraced(id topic.ID) bool {
	t := r.topics.GetByID(id)
	return t != nil && t.Config.IsTraced
}

var kindsOfGroups = map[sharegroup.EventKind]Kind{
	sharegroup.EventDelivered: Delivered,
	sharegroup.EventAccepted:  Acknowledged,
	sharegroup.EventReleased:  Released,
	sharegroup.EventAbandoned: Expired,
	sharegroup.EventGivenUp:   GivenUp,
}

func (r *Recorder) noteOfGroup(e sharegroup.Event) {
	r.add(Event{
		Kind:      kindsOfGroups[e.Kind],
		Topic:     e.ID.Topic,
		Partition: e.ID.Partition,
		First:     e.First,
		Last:      e.Last,
		Client:    e.Member,
		Group:     e.Group,
		Lane:      e.Lane,
		Attempt:   int(e.Deliveries),
	})
}

// KindOf returns the kind of the event for a decision on a parked message.
func KindOf(decision parked.State) Kind {
	return map[parked.State]Kind{parked.Committed: Committed, parked.RolledBack: RolledBack, parked.Recalled: Recalled}[decision]
}

// Note records an event of a producer, if the topic is traced.
func (r *Recorder) Note(t *topic.Topic, e Event) {
	if t.Config.IsTraced {
		e.Topic = t.ID
		r.add(e)
	}
}

func (r *Recorder) add(e Event) {
	e.Time = time.Now().UnixMilli()
	size := eventBytes + len(e.MessageID)
	for _, text := range e.texts() {
		*text = shorten.Cut(*text, maxTextBytes)
		size += len(*text)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if r.queuedBytes+size > maxQueuedBytes {
		r.dropped.Inc()
		return
	}
	r.queued, r.queuedBytes = append(r.queued, e), r.queuedBytes+size
	r.hasEvents.Set()
}

// flush returns when the events that were noted before are durable or dropped, or when ctx ends.
func (r *Recorder) flush(ctx context.Context) {
	if r.writing.Lock(ctx) != nil {
		return
	}
	defer r.writing.Unlock()

	r.mu.Lock()
	events := r.queued
	r.queued, r.queuedBytes = nil, 0
	r.mu.Unlock()
	if len(events) == 0 {
		return
	}

	if err := r.write(events); err != nil {
		r.dropped.Add(float64(len(events)))
		r.failureLog.Log(r.log, slog.LevelWarn, "events of the message trace were dropped", "events", len(events), "error", err)
		return
	}
	r.written.Add(float64(len(events)))
}

func (r *Recorder) write(events []Event) error {
	if !r.hasPolicy {
		policy := store.Policy{Delete: true, RetentionMs: retention.Milliseconds(), RetentionBytes: r.maxBytes}
		if err := r.store.Append(store.Durable, store.AppendOpenEntries(nil, policy, queue.Trace)...).Wait(); err != nil {
			return err
		}
		r.hasPolicy = true
	}

	w := batchWriter{store: r.store}
	var records []batch.Record
	for i := range events {
		records = events[i].appendRecords(records[:0])
		for _, record := range records {
			if err := w.add(record); err != nil {
				return err
			}
		}
	}
	return w.append(store.Durable)
}

// batchWriter appends records to the hidden queue in small batches, since a search reads whole ones.
type batchWriter struct {
	store   store.API
	records []batch.Record
	size    int
	buffer  []byte
}

func (w *batchWriter) add(r batch.Record) error {
	if w.size >= maxBatchBytes {
		if err := w.append(store.Buffered); err != nil {
			return err
		}
	}
	w.records, w.size = append(w.records, r), w.size+len(r.Key)+len(r.Value)+10
	return nil
}

func (w *batchWriter) append(d store.Durability) error {
	if len(w.records) == 0 {
		return nil
	}
	w.buffer = batch.Encode(w.buffer, time.Now().UnixMilli(), w.records...)
	w.records, w.size = w.records[:0], 0
	return w.store.Append(d, store.Entry{Kind: commitlog.KindData, Queue: queue.Trace, Batch: w.buffer}).Wait()
}
