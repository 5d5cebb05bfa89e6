package maintenance

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
)

// clock is the time by which records expire. It goes no faster than the monotonic clock since it was first read, so
// that a wall clock that jumps ahead does not expire records that are to be kept. It is safe for concurrent use.
type clock struct {
	wall  func() time.Time
	since func(time.Time) time.Duration

	once      sync.Once
	firstWall time.Time // what the wall clock said when the clock was first read
	firstRead time.Time // that moment by the monotonic clock
}

// now returns the time in Unix ms.
func (c *clock) now() int64 {
	wall := c.wall()
	c.once.Do(func() {
		c.firstWall, c.firstRead = wall, time.Now()
	})
	return min(wall.UnixMilli(), c.firstWall.Add(c.since(c.firstRead)).UnixMilli())
}

// batchTime returns the time from which the age of a batch is counted: the highest timestamp in its queue up to this
// batch. If a producer's clock was ahead, that is in the future and would keep all later batches too long. Then it is
// the time of the append. So it is if no record has a timestamp (-1), since those would expire at once.
func (c *common) batchTime(q queue.ID, e *index.Entry, now int64) (int64, error) {
	hasTimestamp := e.MaxTime >= 0
	if hasTimestamp && e.MaxTime <= now {
		return e.MaxTime, nil
	}

	appended, err := c.appendTime(q, e)
	if errors.Is(err, commitlog.ErrGone) || errors.As(err, new(*commitlog.CorruptError)) {
		return max(e.MaxTime, now), nil // relocated meanwhile, or damaged: kept for now
	}
	if !hasTimestamp {
		return appended, err
	}
	return min(appended, e.MaxTime), err
}

// appendTime returns when a batch was appended, in Unix ms. An evicted one is downloaded for that.
func (c *common) appendTime(q queue.ID, e *index.Entry) (int64, error) {
	appended, err := c.Batches.AppendTime(e)
	if !errors.Is(err, commitlog.ErrEvicted) {
		return appended, err
	}

	if err := c.checkCopying(e); err != nil {
		return 0, err
	}
	_, appended, err = c.Batches.Evicted.Read(context.Background(), nil, q, e)
	return appended, err
}
