package drain

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/penstockio/penstock/broker/internal/lograte"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/wait"
)

// bytesBetweenRounds is how much may be appended to transit topics before a round begins ahead of its time.
const bytesBetweenRounds = 64 << 20

// Transit moves the log starts of transit topics to the smallest position of their groups. It does so in rounds, in one
// goroutine for all topics.
type Transit struct {
	store  *store.Store
	topics *topic.Registry
	groups Groups
	log    *slog.Logger

	missedLog lograte.Limiter

	deletedRecords prometheus.Counter
	missedRecords  prometheus.Counter
	heldBytes      prometheus.Gauge

	appendedBytes atomic.Int64 // since the last round began
	isDue         wait.Signal
	stop          context.CancelFunc // nil before Start
	running       sync.WaitGroup

	// logStarts has, for each transit topic, where its partitions began after the last round. It belongs to the rounds.
	logStarts map[topic.ID][]int64
}

// NewTransit returns a Transit that does nothing before Start. reg may be nil.
func NewTransit(s *store.Store, topics *topic.Registry, groups Groups, log *slog.Logger, reg prometheus.Registerer) *Transit {
	metrics := promauto.With(reg)
	return &Transit{
		store:  s,
		topics: topics,
		groups: groups,
		log:    log.With("component", "transit"),
		isDue:  wait.NewSignal(),
		deletedRecords: metrics.NewCounter(prometheus.CounterOpts{
			Name: "penstock_broker_transit_deleted_records_total",
			Help: "Records of transit topics that were deleted because all their groups had passed them.",
		}),
		missedRecords: metrics.NewCounter(prometheus.CounterOpts{
			Name: "penstock_broker_transit_missed_records_total",
			Help: "Records of transit topics that retention or a user deleted before a group had passed them, once for each group.",
		}),
		heldBytes: metrics.NewGauge(prometheus.GaugeOpts{
			Name: "penstock_broker_transit_held_bytes",
			Help: "Bytes of the record batches that transit topics keep. Deleted ones take disk space until their segment goes.",
		}),
	}
}

// Start begins the rounds.
func (t *Transit) Start(interval time.Duration) {
	ctx, stop := context.WithCancel(context.Background())
	t.stop = stop
	t.running.Go(func() { t.repeat(ctx, interval) })
}

// Close ends the rounds. The store must still be open.
func (t *Transit) Close() {
	if t.stop != nil {
		t.stop()
		t.running.Wait()
	}
}

// NoteAppended tells that so many bytes were appended to a transit topic. It never blocks.
func (t *Transit) NoteAppended(bytes int) {
	if t.appendedBytes.Add(int64(bytes)) >= bytesBetweenRounds {
		t.appendedBytes.Store(0)
		t.isDue.Set()
	}
}

func (t *Transit) repeat(ctx context.Context, interval time.Duration) {
	timer := time.NewTimer(interval)
	defer timer.Stop()

	hasFailed := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case <-t.isDue:
		}

		err := t.Round(ctx)
		if err != nil && !hasFailed && ctx.Err() == nil {
			t.log.Warn("deleting records of transit topics failed; it is tried again", "error", err)
		}
		hasFailed = err != nil
		timer.Reset(interval)
	}
}

// Round deletes what the groups of all transit topics have passed. Only one round may run at a time.
func (t *Transit) Round(ctx context.Context) error {
	t.appendedBytes.Store(0)
	transitTopics := t.topics.TransitTopics()

	moves := map[queue.ID]int64{}
	logStarts := make(map[topic.ID][]int64, len(transitTopics))
	var planErr error
	for _, tp := range transitTopics {
		if err := ctx.Err(); err != nil {
			return err
		}
		starts, err := t.plan(tp, moves)
		if err != nil { // the other topics go on
			starts, planErr = t.logStarts[tp.ID], fmt.Errorf("topic %q: %w", tp.Name, err)
		}
		logStarts[tp.ID] = starts
	}
	t.logStarts = logStarts

	deleted, err := t.store.DeletePassedRecords(ctx, moves)
	t.deletedRecords.Add(float64(deleted))
	t.heldBytes.Set(float64(t.sizeOf(transitTopics)))
	if err != nil {
		return fmt.Errorf("moving the log starts of %d partitions: %w", len(moves), err)
	}
	return planErr
}

// plan adds the new log starts of a topic's queues to moves, and reports records that its groups have missed. It returns
// where each partition begins after the moves.
func (t *Transit) plan(tp *topic.Topic, moves map[queue.ID]int64) (logStarts []int64, err error) {
	// The log starts are read before the positions. Otherwise a group that keeps up could seem to be behind them.
	bounds := make([]store.Bounds, tp.AllPartitions())
	passed := make([]int64, len(bounds)) // by all groups
	for i := range bounds {
		q, _ := tp.QueueEvenIfClosed(int32(i))
		bounds[i], _ = t.store.Bounds(q) // all 0 if the topic was deleted meanwhile
		passed[i] = bounds[i].LastStable
	}

	for _, group := range tp.Config.TransitGroups {
		positions, err := t.groups.Positions(group, tp)
		if err != nil {
			return nil, err
		}
		r := reader{group, positions}
		for i := range bounds {
			position, isValid := r.position(int32(i), bounds[i])
			if !isValid {
				position = 0
			}
			passed[i] = min(passed[i], position)
		}
		t.reportMissed(tp, r, bounds)
	}

	for i := range bounds {
		if passed[i] > bounds[i].LogStart {
			q, _ := tp.QueueEvenIfClosed(int32(i))
			moves[q] = passed[i]
		}
		passed[i] = max(passed[i], bounds[i].LogStart)
	}
	return passed, nil
}

// reportMissed reports the records that others have deleted since the last round, although a group had not passed them.
// The first round of a topic does not know what was reported before, and reports all that follow a position.
func (t *Transit) reportMissed(tp *topic.Topic, r reader, bounds []store.Bounds) {
	earlier := t.logStarts[tp.ID]
	var missed int64
	for i := range bounds {
		from, isKnown := r.positions[int32(i)]
		if i < len(earlier) {
			from, isKnown = max(from, earlier[i]), true
		}
		if isKnown {
			missed += max(bounds[i].LogStart-from, 0)
		}
	}
	if missed == 0 {
		return
	}

	t.missedRecords.Add(float64(missed))
	t.missedLog.Log(t.log, slog.LevelError, "records of a transit topic were deleted before a group had passed them; "+
		"look after the group, or raise retention.ms and retention.bytes of the topic",
		"topic", tp.Name, "group", r.group, "records", missed)
}

func (t *Transit) sizeOf(topics []*topic.Topic) (total int64) {
	for _, tp := range topics {
		for partition := range tp.AllPartitions() {
			q, _ := tp.QueueEvenIfClosed(partition)
			size, _ := t.store.Size(q) // 0 if the topic was deleted meanwhile
			total += size
		}
	}
	return total
}
