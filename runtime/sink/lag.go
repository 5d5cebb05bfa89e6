package sink

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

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
	topics := map[string]bool{}
	for tp := range offsets {
		topics[tp.Topic] = true
	}
	names := slices.Collect(maps.Keys(topics))

	ctx, cancel := context.WithTimeout(ctx, lagInterval)
	defer cancel()
	ends, err := admin.ListEndOffsets(ctx, names...)
	if err != nil {
		return
	}
	starts, err := admin.ListStartOffsets(ctx, names...)
	if err != nil {
		return
	}

	var total, unread int64
	for tp, offset := range offsets {
		end, ok := ends.Lookup(tp.Topic, tp.Partition)
		if !ok || end.Err != nil {
			continue
		}
		start, ok := starts.Lookup(tp.Topic, tp.Partition)
		if !ok || start.Err != nil {
			continue
		}

		// The partition may have moved meanwhile. Its lag is set under the lock, so that it can't appear again after
		// forgetLag.
		t.partitions.ifAssigned(tp, func() { t.cfg.Metrics.setLag(tp, start.Offset, offset, end.Offset) })
		total += max(end.Offset-max(offset, start.Offset), 0)
		unread += t.partitions.unread(tp, start.Offset, end.Offset)
	}
	t.lag.Store(&total)
	t.cfg.Metrics.unread.Set(float64(unread))
}

// Lag returns the lag of all partitions as it was last measured, or -1 before that.
func (t *Task) Lag() int64 {
	if lag := t.lag.Load(); lag != nil {
		return *lag
	}
	return -1
}
