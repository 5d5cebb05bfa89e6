package cdc

import (
	"context"
	"errors"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/internal/pipeline/source"
)

const (
	// idleWait is how long a stream waits for a transaction before the driver looks at signals and timers.
	idleWait = source.IdleWait

	// reportInterval is the longest time between two updates of the status.
	reportInterval = time.Second
)

// timers say when the periodic work of a stream is due.
type timers struct {
	heartbeat, heartbeatQuery, report, offset time.Time

	lastOffset connectapi.Offset // that was flushed because its timer was due
}

// follow reads a stream until a consistent snapshot is due.
func (d *Driver) follow(ctx context.Context, s Stream) error {
	isSnapshotDue := func() (bool, error) { return len(d.state.ConsistentJobs) > 0, nil }
	if scheduler, ok := s.(SnapshotScheduler); ok {
		isSnapshotDue = scheduler.IsSnapshotDue
	}

	d.timers = timers{}
	if r := d.Replicator(); r != nil {
		return r.engine.Follow(ctx, engineLog{s, d}, isSnapshotDue)
	}
	return d.runStream(ctx, s, isSnapshotDue, func() error {
		if isBusy, err := d.stepIncremental(ctx, s); isBusy || err != nil {
			return err
		}
		return d.readNext(ctx, s)
	})
}

// CatchUp reads a stream until hasArrived returns true. Incremental snapshots wait meanwhile.
func (d *Driver) CatchUp(ctx context.Context, s Stream, hasArrived func() bool) error {
	isDone := func() (bool, error) { return hasArrived(), nil }

	d.timers = timers{}
	if r := d.Replicator(); r != nil {
		return r.engine.CatchUp(ctx, engineLog{s, d}, isDone)
	}
	return d.runStream(ctx, s, isDone, func() error { return d.readNext(ctx, s) })
}

// runStream repeats a step, and handles signals and timers in between. It is the loop for Debezium's events.
func (d *Driver) runStream(ctx context.Context, s Stream, isDone func() (bool, error), step func() error) error {
	defer d.RestartIncremental() // a fence belongs to its stream

	for ctx.Err() == nil {
		if err := d.signals.handleTopic(); err != nil {
			return err
		}
		if done, err := isDone(); err != nil {
			return err
		} else if done {
			return d.out.Flush(ctx)
		}

		if err := step(); err != nil {
			return err
		}

		now := time.Now()
		if err := maintain(ctx, s, now); err != nil {
			return err
		}
		if err := d.doPeriodicWork(ctx, s, now); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func maintain(ctx context.Context, s Stream, now time.Time) error {
	if maintainer, ok := s.(Maintainer); ok {
		return maintainer.Maintain(ctx, now)
	}
	return nil
}

// readNext reads the next transaction. Records are not held back while it waits for that.
func (d *Driver) readNext(ctx context.Context, s Stream) error {
	patience, err := d.out.box.FlushIfDue(ctx, min(idleWait, d.options.OffsetInterval))
	if err != nil {
		return err
	}
	return s.ReadNext(ctx, patience)
}

func (d *Driver) doPeriodicWork(ctx context.Context, s Stream, now time.Time) error {
	isDue := func(next *time.Time, interval time.Duration) bool {
		if now.Before(*next) {
			return false
		}
		*next = now.Add(interval)
		return true
	}

	if interval := d.settings.HeartbeatInterval; interval > 0 && isDue(&d.timers.heartbeat, interval) {
		if err := d.sendHeartbeat(); err != nil {
			return err
		}
	}
	if isDue(&d.timers.report, min(reportInterval, d.options.OffsetInterval)) {
		if err := d.signals.handleFile(); err != nil {
			return err
		}
		if err := d.Report(s); err != nil {
			return err
		}
	}

	// The offset also moves while the captured tables are quiet, so that the server can remove its log.
	if isDue(&d.timers.offset, d.options.OffsetInterval) {
		if current := d.db.Checkpoint().Offset; current != d.timers.lastOffset {
			d.timers.lastOffset = current
			return d.out.Flush(ctx)
		}
	}
	return nil
}

func (d *Driver) sendHeartbeat() error {
	d.out.addHeartbeat()
	executor, canExecute := d.db.(Executor)
	if !canExecute || d.settings.HeartbeatQuery == "" || time.Now().Before(d.timers.heartbeatQuery) {
		return nil
	}

	err := executor.Exec(d.settings.HeartbeatQuery)
	if failed, ok := errors.AsType[*sourcedb.WaitError](err); ok {
		d.timers.heartbeatQuery = time.Now().Add(failed.Pause)
		d.status.Set(connectapi.Condition{
			Code:     CodeHeartbeatQueryFailed,
			Severity: connectapi.SeverityWarning,
			Message:  fmt.Sprintf("heartbeat.action.query has failed: %.1200s", failed.Reason),
		})
		return nil
	}

	d.status.Clear(CodeHeartbeatQueryFailed, connectapi.Subject{})
	return err
}

// Report updates the task's activity and metrics. The driver does so between transactions, and a stream may within a
// long one.
func (d *Driver) Report(s Stream) error {
	metrics := map[string]float64{}
	lag, err := s.Lag(metrics)
	if err != nil {
		return err
	}

	metrics["seconds_behind_source"], metrics["bytes_behind_source"] = float64(lag.Seconds), float64(lag.Bytes)
	d.out.counts.addTo(metrics)
	activity := fmt.Sprintf("streaming, %d s and %d bytes behind", lag.Seconds, lag.Bytes)
	d.status.report(activity+d.describeIncremental(metrics)+lag.Details, d.db.Position(), metrics)
	return nil
}
