package keyindex

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/wait"
)

// Index is the key index of a broker. It is safe for concurrent use.
type Index struct {
	store  store.API
	topics *topic.Registry
	db     *index.DB
	log    *slog.Logger
	behind prometheus.Gauge

	marking sync.Mutex // held while a new mark is written; it is taken before mu

	mu    sync.RWMutex
	since map[topic.ID]int64 // the marks

	writing  wait.Mutex // held while blocks are changed; it guards the next two fields
	progress map[queue.ID]progress
	postings []posting // memory that is used again

	hasNewWork wait.Signal
	stop       context.CancelFunc
	running    sync.WaitGroup
	failureLog lograte.Limiter
}

// New returns an index, and registers its state machine with the store, which must not have been started. reg may be nil.
func New(s store.API, topics *topic.Registry, log *slog.Logger, reg prometheus.Registerer) *Index {
	x := &Index{
		store:  s,
		topics: topics,
		log:    log.With("component", "keyindex"),
		behind: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "penstock_broker_key_index_backlog_records",
			Help: "Offsets that the index of message ids and keys had yet to read, when it last looked.",
		}),
		since:      map[topic.ID]int64{},
		writing:    wait.NewMutex(),
		progress:   map[queue.ID]progress{},
		hasNewWork: wait.NewSignal(),
		stop:       func() {},
	}
	if reg != nil {
		reg.MustRegister(x.behind)
	}
	s.Register(newStateMachine(x), index.PrefixIndexedTopic, commitlog.KindIndexedTopic)
	return x
}

// Start must be called when the store and the topics have started, and before all other methods but Close.
func (x *Index) Start() error {
	if err := x.loadMarks(); err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(context.Background())
	x.stop = cancel
	x.running.Go(func() { x.follow(ctx) })
	return nil
}

// Close waits until the work in the background has stopped. The store must still be open.
func (x *Index) Close() {
	x.stop()
	x.running.Wait()
}

// Source is a queue that is indexed.
type Source struct {
	Queue queue.ID

	hasAllRecords bool
	isCompacted   bool
	since         int64 // Unix ms
}

// Hidden returns the source for a hidden queue.
func Hidden(q queue.ID) Source { return Source{Queue: q} }

// Partition returns the source for a partition, and false if it is not indexed.
func (x *Index) Partition(t *topic.Topic, partition int32) (Source, bool) {
	q, exists := t.QueueEvenIfClosed(partition)
	s := Source{Queue: q, hasAllRecords: t.Config.IndexesKeys, isCompacted: t.Config.Compact}
	if s.hasAllRecords {
		return s, exists
	}

	var isMarked bool
	s.since, isMarked = x.markOf(t.ID)
	return s, exists && isMarked
}

// sources returns the queues that are indexed: those of the marked topics and of some others, and the hidden ones.
func (x *Index) sources(others []topic.ID) map[queue.ID]Source {
	sources := map[queue.ID]Source{}
	for _, q := range []queue.ID{queue.Parked, queue.Trace} {
		if _, err := x.store.Bounds(q); err == nil {
			sources[q] = Hidden(q)
		}
	}

	for _, id := range append(x.markedTopics(), others...) {
		t := x.topics.GetByID(id)
		for partition := int32(0); t != nil && partition < t.AllPartitions(); partition++ {
			if s, isIndexed := x.Partition(t, partition); isIndexed {
				sources[s.Queue] = s
			}
		}
	}
	return sources
}

// topicsThatAsk returns the topics with rocketmq.index.keys=true. It looks at all topics.
func (x *Index) topicsThatAsk() (ids []topic.ID) {
	for _, t := range x.topics.All() {
		if t.Config.IndexesKeys {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

const (
	// A queue gets a block when it has manyRecords that are not indexed, and in every so many rounds if it has any.
	roundInterval   = 2 * time.Second
	manyRecords     = 16 << 10
	roundsForFewest = 15

	sweepInterval = 5 * time.Minute
)

// follow indexes what is appended, and removes what is deleted. While no queue is indexed, it only wakes for the sweeps.
func (x *Index) follow(ctx context.Context) {
	var asking []topic.ID
	var sweptAt time.Time
	for round := 0; ; round++ {
		if time.Since(sweptAt) >= sweepInterval {
			asking, sweptAt = x.topicsThatAsk(), time.Now()
			x.report(ctx, x.sweep(ctx, asking))
		}

		least := int64(manyRecords)
		if round%roundsForFewest == 0 {
			least = 1
		}
		sources := x.sources(asking)
		pause := x.indexRound(ctx, slices.Collect(maps.Values(sources)), least)
		if len(sources) == 0 {
			pause = sweepInterval
		}

		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		case <-x.hasNewWork:
		}
	}
}

// indexRound makes a block for each queue that is at least so far behind, and returns how long to pause. A large backlog
// gets half of a core.
func (x *Index) indexRound(ctx context.Context, sources []Source, least int64) (pause time.Duration) {
	began, total, hasBacklog := time.Now(), int64(0), false
	for _, s := range sources {
		behind, err := x.step(ctx, s, least)
		x.report(ctx, err)
		total += behind
		hasBacklog = hasBacklog || err == nil && behind >= manyRecords
	}

	x.behind.Set(float64(total))
	if hasBacklog {
		return min(time.Since(began), roundInterval)
	}
	return roundInterval
}

func (x *Index) report(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		x.failureLog.Log(x.log, slog.LevelWarn, "indexing message ids and keys failed, and is tried again", "error", err)
	}
}
