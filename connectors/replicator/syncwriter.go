package replicator

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

const (
	syncPause    = 20 * time.Millisecond  // between two flushes
	maxSyncDelay = 250 * time.Millisecond // of an offset sync that is not due
	maxDueSyncs  = 10_000                 // that wait to be written; without the others, translation is less exact
)

// span stands for consecutive rows of a task that have consecutive offsets in a partition of the source.
type span struct {
	partition *partition // nil for checkpoints and heartbeats
	first     int64
	count     int
}

func (s span) continuesWith(p *partition, offset int64) bool {
	return s.partition == p && s.first+int64(s.count) == offset
}

// progress is what a syncWriter knows of a partition.
type progress struct {
	latest  offsetSync // for the last record that the target has
	queued  offsetSync // the last one that was due
	written offsetSync // the last one that flush has written as the latest
}

// syncWriter writes offset syncs. It is safe for concurrent use, except that one flush runs at a time.
type syncWriter struct {
	*flow
	hasTopic bool // used by flush
	hasDue   wait.Signal

	mu       sync.Mutex
	expected []span // the rows that the worker has not reported yet, in their order
	progress map[*partition]*progress
	due      []*kgo.Record
}

func newSyncWriter(f *flow) *syncWriter {
	return &syncWriter{flow: f, hasDue: wait.NewSignal(), progress: map[*partition]*progress{}}
}

// expect notes rows that were added to a batch. A nil writer does nothing.
func (w *syncWriter) expect(spans []span) {
	if w == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.expected = append(w.expected, spans...)
}

// produced notes where the next rows were written.
func (w *syncWriter) produced(rows []connectapi.ProducedRow) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for len(rows) > 0 && len(w.expected) > 0 {
		s := &w.expected[0]
		n := min(s.count, len(rows))
		if s.partition != nil {
			w.advance(s.partition, s.first, rows[:n])
		}

		rows, s.first, s.count = rows[n:], s.first+int64(n), s.count-n
		if s.count == 0 {
			w.expected = w.expected[1:]
		}
	}
}

// advance notes where the records of a partition were written, from an offset on.
func (w *syncWriter) advance(p *partition, first int64, rows []connectapi.ProducedRow) {
	if w.progress[p] == nil {
		w.progress[p] = &progress{}
	}
	state := w.progress[p]

	for i, row := range rows {
		if row.Topic != p.route.Topic || row.Partition != p.Partition { // a transform has dropped or moved it
			continue
		}

		last, next := state.latest, offsetSync{upstream: first + int64(i), downstream: row.Offset, count: 1}
		if next.upstream == last.upstream+1 && next.downstream == last.downstream+1 {
			next.count += last.count
		} else {
			w.queueIfDue(p, state) // the run has ended
		}

		state.latest = next
		if hasGoneBack := next.upstream <= last.upstream || next.downstream <= last.downstream; last.count == 0 || hasGoneBack {
			w.queue(p, state)
		}
	}
	w.queueIfDue(p, state)
}

func (w *syncWriter) queueIfDue(p *partition, state *progress) {
	if state.latest != state.queued && state.latest.upstream-state.queued.upstream >= w.cfg.MaxOffsetLag {
		w.queue(p, state)
	}
}

func (w *syncWriter) queue(p *partition, state *progress) {
	if len(w.due) < maxDueSyncs {
		_, topic := w.syncsTopic()
		state.queued, w.due = state.latest, append(w.due, encodeSync(topic, p.TopicPartition, state.latest))
		w.hasDue.Set()
	}
}

// flushWhenDue is the job of a writer. An offset sync that a kill has lost makes groups read records again, so it hurries.
func (w *syncWriter) flushWhenDue(ctx context.Context) error {
	if w.hasTopic {
		select {
		case <-w.hasDue:
		case <-time.After(maxSyncDelay):
		case <-ctx.Done():
			return nil
		}
	}
	return w.flush(ctx)
}

// flush writes the offset syncs that are due, and the latest one of each partition.
func (w *syncWriter) flush(ctx context.Context) error {
	cluster, topic := w.syncsTopic()
	if !w.hasTopic {
		replicas := w.cfg.replication("offset-syncs.topic.replication.factor", w.cfg.SyncsReplicas)
		if err := cluster.ensureOwnTopic(ctx, topic, replicas); err != nil {
			return fmt.Errorf("%w; offset-syncs.topic.location chooses the cluster", err)
		}
		w.hasTopic = true
	}

	records, latest := w.takeDue(topic)
	if err := produce(ctx, cluster.client, records); err != nil {
		w.hasTopic = false
		cluster.client.PurgeTopicsFromProducing(topic) // it may have been deleted
		return fmt.Errorf("writing offset syncs to topic %s of the %s cluster: %w", topic, cluster.role, err)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	for state, written := range latest {
		state.written = written
	}
	return nil
}

func (w *syncWriter) takeDue(topic string) (records []*kgo.Record, latest map[*progress]offsetSync) {
	w.mu.Lock()
	defer w.mu.Unlock()

	records, w.due, latest = w.due, nil, map[*progress]offsetSync{}
	for p, state := range w.progress {
		if state.latest != state.written {
			records, latest[state] = append(records, encodeSync(topic, p.TopicPartition, state.latest)), state.latest
		}
	}
	return records, latest
}

// produce writes records, and returns when ctx ends even if they are in flight.
func produce(ctx context.Context, client *kgo.Client, records []*kgo.Record) error {
	if len(records) == 0 {
		return nil
	}

	done := make(chan error, 1)
	go func() { done <- client.ProduceSync(ctx, records...).FirstErr() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
