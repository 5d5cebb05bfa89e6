package sink

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/wait"
)

// lagInterval is how often the lag is measured. With thousands of partitions, each measurement is followed by a pause of
// lagPauseFactor times its duration.
const (
	lagInterval    = 5 * time.Second
	lagPauseFactor = 50
	maxLagInterval = time.Minute
)

// measureLag measures how many records follow after the group's offsets in the task's partitions, until ctx ends. It
// asks the broker instead of using what was fetched: a task that hangs fetches nothing, and its lag matters most.
// It also lets old failures of fetches expire.
func (t *Task) measureLag(ctx context.Context) {
	admin := kadm.NewClient(t.client)
	for next := time.Now(); wait.Sleep(ctx, lagInterval); {
		t.expireFetchFailure(ctx, time.Now())
		if began := time.Now(); !began.Before(next) {
			t.updateLag(ctx, admin)
			if t.partitions.count() >= minPacedPartitions {
				next = began.Add(min(lagPauseFactor*time.Since(began), maxLagInterval))
			}
		}
	}
}

// updateLag sets the lag of each partition. It keeps the old values if the broker does not answer, which shows
// elsewhere.
func (t *Task) updateLag(ctx context.Context, admin *kadm.Client) {
	offsets := t.partitions.committedOrStart()
	if len(offsets) == 0 {
		t.lag.Store(new(int64))
		t.cfg.Metrics.unread.Set(0)
		return
	}
	all, err := t.listBounds(ctx, admin, offsets)
	if err != nil {
		return
	}

	var total, unread int64
	for tp, b := range all {
		offset := offsets[tp]

		// The partition may have moved meanwhile. Its lag is set under the lock, so that it can't appear again after
		// forgetLag.
		t.partitions.ifLagIsNew(tp, measuredLag{b, offset}, func() { t.cfg.Metrics.setLag(tp, b.start, offset, b.end) })
		total += max(b.end-max(offset, b.start), 0)
		unread += t.partitions.unread(tp, b.start, b.end)
	}
	t.lag.Store(&total)
	t.cfg.Metrics.unread.Set(float64(unread))
}

// offsetBounds are the offsets at which a partition starts and ends.
type offsetBounds struct{ start, end int64 }

// measuredLag is what the lag of a partition follows from.
type measuredLag struct {
	offsetBounds
	committed int64
}

// listBounds returns the bounds of some partitions. It leaves out those for which the broker has an error.
func (t *Task) listBounds(
	ctx context.Context, admin *kadm.Client, of connectapi.Offsets,
) (map[connectapi.TopicPartition]offsetBounds, error) {
	all, unknown := make(map[connectapi.TopicPartition]offsetBounds, len(of)), map[string]bool{}
	for tp := range of {
		if t.watcher == nil || tp.Partition != 0 {
			unknown[tp.Topic] = true
		} else if start, end, exists := t.watcher.Offsets(tp.Topic); exists {
			all[tp] = offsetBounds{start, end}
		} else {
			unknown[tp.Topic] = true
		}
	}
	if len(unknown) == 0 {
		return all, nil
	}

	ctx, cancel := context.WithTimeout(ctx, lagInterval)
	defer cancel()
	names := slices.Collect(maps.Keys(unknown))
	ends, err := admin.ListEndOffsets(ctx, names...)
	if err != nil {
		return nil, err
	}
	starts, err := admin.ListStartOffsets(ctx, names...)

	for tp := range of {
		start, hasStart := starts.Lookup(tp.Topic, tp.Partition)
		end, hasEnd := ends.Lookup(tp.Topic, tp.Partition)
		if hasStart && hasEnd && start.Err == nil && end.Err == nil {
			all[tp] = offsetBounds{start.Offset, end.Offset}
		}
	}
	return all, err
}

// Lag returns the lag of all partitions as it was last measured, or -1 before that.
func (t *Task) Lag() int64 {
	if lag := t.lag.Load(); lag != nil {
		return *lag
	}
	return -1
}
