package eventwriter

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/runtime/kafka"
)

const (
	busyPoll, idlePoll = 20 * time.Millisecond, 250 * time.Millisecond
	drainTimeout       = 4 * time.Second
	maxPendingEvents   = 8192 // and those of one more record
)

// Task writes the change events of one target.
type Task struct {
	Config
	id string

	consumer *kgo.Client
	admin    *kadm.Client
	topics   *kafka.TopicList
	limits   *kafka.BatchLimits

	status     *connectapi.Status
	reporter   reporter
	progress   atomic.Uint64
	background sync.WaitGroup

	// mu is held by whoever makes events: the loop of Run, a request of a copier, or a sweep.
	mu            sync.Mutex
	work          context.Context // of all writes. It outlasts that of Run for a moment
	isRunning     bool
	events, store producer
	tables        map[string]*table // by the topics of their streams
	writers       map[string]*table // by the topics of their events
	startOffsets  map[string]int64
	sweeps        int
	trimmable     kadm.Offsets

	buffer, scratch []byte
	buffered        int

	isUrgent     bool // somebody waits for the next checkpoint
	hasNewStatus bool

	listedAt, storedAt, committedAt, followedAt, trimmedAt, checkedAt, destinationsCheckedAt time.Time
}

func (k *Task) err() error { return cmp.Or(k.events.err(), k.store.err()) }

// Run works until ctx ends, or a write fails.
func (k *Task) Run(ctx context.Context) (err error) {
	ctx, stop := context.WithCancel(ctx)
	work, endWork := context.WithCancel(context.WithoutCancel(ctx))
	defer endWork()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(drainTimeout, endWork) })()

	k.mu.Lock()
	k.work, k.isRunning = work, true
	k.mu.Unlock()

	var fetches kgo.Fetches
	for err == nil && ctx.Err() == nil {
		var pollTimeout time.Duration
		if pollTimeout, err = k.step(ctx, fetches); err == nil {
			pollCtx, cancel := context.WithTimeout(ctx, pollTimeout)
			fetches = kafka.Poll(pollCtx, k.consumer, 0)
			cancel()
		}
	}
	stop()
	k.background.Wait()

	k.mu.Lock()
	defer k.mu.Unlock()
	k.isRunning = false
	if err != nil {
		return err
	}
	return cmp.Or(k.storeStates(work), k.followDeliveries(work), k.commitOffsets(work))
}

// step processes fetched records, and does the periodic work. It returns how long the next poll may wait.
func (k *Task) step(ctx context.Context, fetches kgo.Fetches) (pollTimeout time.Duration, err error) {
	k.mu.Lock()
	defer k.mu.Unlock()

	if err := k.takeFetches(k.work, fetches); err != nil {
		return 0, err
	}
	if err := k.checkDestinations(k.work); err != nil {
		return 0, err
	}

	isDirty, isBusy := false, false
	for _, t := range k.tables {
		k.isUrgent = k.isUrgent || t.isDirty && t.mustSeek // I3
		isDirty = isDirty || t.isDirty
		isBusy = isBusy || t.isDirty || t.isSweeping || len(t.undelivered) > 0
	}

	if k.isUrgent || (isDirty || k.events.topics != nil) && time.Since(k.storedAt) >= checkpointInterval {
		err = k.storeStates(k.work)
	}
	if err == nil {
		err = k.followDeliveries(k.work)
	}
	if err == nil && time.Since(k.committedAt) >= offsetsInterval {
		err = k.commitOffsets(k.work)
	}
	if err != nil {
		return 0, err
	}

	k.reportDeletedChanges(k.work)
	k.reportTables()
	k.findTables(k.work)
	k.steerConsumer(ctx)
	if isBusy || len(k.tables) == 0 {
		return busyPoll, nil
	}
	return idlePoll, nil
}

// takeFetches sends the events of some records. The keys of all their tables share one transaction.
func (k *Task) takeFetches(ctx context.Context, fetches kgo.Fetches) error {
	for _, f := range fetches.Errors() {
		_, isTruncation := errors.AsType[*kgo.ErrDataLoss](f.Err) // the offset of the next record shows it
		if f.Topic != "" && !isTruncation && (!kafka.IsTransient(f.Err) || errors.Is(f.Err, kerr.UnknownTopicID)) {
			return fmt.Errorf("reading topic %s: %w", f.Topic, f.Err)
		}
	}

	var taken []*table
	fetches.EachTopic(func(f kgo.FetchTopic) {
		t, records := k.tables[f.Topic], f.Records()
		if t == nil || len(records) == 0 || t.mustSeek {
			return
		}

		t.checkTopicID(kafka.TopicID(f.TopicID))
		if err := t.takeAll(ctx, records); err != nil {
			t.fail(err)
		} else {
			taken = append(taken, t)
		}
	})
	if err := k.store.commit(ctx); err != nil {
		return err
	}

	for _, t := range taken {
		if err := t.produceEvents(ctx); err != nil {
			t.fail(err)
		} else if t.failure != nil && t.cursor >= t.failedAt {
			t.clearFailure()
		}
	}
	return k.err()
}

// takeAll processes records, and stores the keys of the events that it leaves pending.
func (t *table) takeAll(ctx context.Context, records []*kgo.Record) error {
	for _, r := range records {
		if t.mustSeek || !t.takesRecords() {
			t.mustSeek = true
			break
		}

		if err := t.take(ctx, r.Offset, r.Value); err != nil {
			return err
		}
		if len(t.pending) >= maxPendingEvents {
			if err := t.send(ctx); err != nil {
				return err
			}
		}
	}
	return t.storeKeys(ctx)
}

// checkTopicID notes a gap, and reads the stream from its start, if the stream's topic was deleted and recreated.
func (t *table) checkTopicID(id string) {
	s := &t.state
	if s.TopicID != "" && id != "" && s.TopicID != id && s.Definition != nil {
		t.noteGap("the topic with its waiting changes was deleted")
		s.abandonLoad()
		s.Offset, s.Skipped, s.Position, t.isDirty, t.mustSeek = 0, 0, streamformat.Position{}, true, true
	}
	s.TopicID = cmp.Or(id, s.TopicID)
}

// findTables adds the new streams of the pipeline.
func (k *Task) findTables(ctx context.Context) {
	interval := time.Second
	if len(k.tables) == 0 {
		interval = checkpointInterval
	}
	if time.Since(k.listedAt) < interval {
		return
	}

	k.listedAt = time.Now()
	listing, err := k.topics.Since(ctx, k.listedAt)
	if err != nil {
		k.Log.Warn("listing the topics failed, trying again", "error", err)
		return
	}

	prefix := k.Spec.Prefix + ".table."
	for _, topic := range listing.Names {
		if strings.HasPrefix(topic, prefix) && k.tables[topic] == nil && k.MayRead(topic) {
			k.addTable(topic)
		}
	}
}

// steerConsumer makes the consumer read the tables that take records, each from its offset. It also starts sweeps.
func (k *Task) steerConsumer(ctx context.Context) {
	removed, added := map[string][]int32{}, map[string]map[int32]kgo.Offset{}
	isPaused := k.Pause.IsPaused()
	for topic, t := range k.tables {
		t.startSweep(ctx)

		isWanted := !isPaused && t.takesRecords()
		if t.isReading && (t.mustSeek || !isWanted) {
			t.isReading, removed[topic] = false, []int32{0}
		}
		if !t.isReading && isWanted {
			t.isReading, t.mustSeek, t.cursor = true, false, t.state.Offset
			added[topic] = map[int32]kgo.Offset{0: kgo.NewOffset().At(t.cursor)}
		}
	}

	k.consumer.RemoveConsumePartitions(removed)
	k.consumer.AddConsumePartitions(added)
}
