package lake

import (
	"context"
	"slices"
	"time"
)

// endFiles publishes all open files of a partition. It may be called again after an error.
func (t *task) endFiles(ctx context.Context, p *partition) error {
	p.isEnding = true
	for _, f := range p.files() {
		if f.Rows > 0 {
			if err := t.publish(ctx, f); err != nil {
				return err
			}
		}
		t.removeFile(f)
	}

	if p.records > 0 {
		t.Host.RequestCommit()
	}
	p.records, p.bytes, p.isEnding = 0, 0, false
	p.release()
	return nil
}

func (t *task) publish(ctx context.Context, f *file) error {
	if err := t.changeFile(f, f.Close); err != nil {
		return err
	}

	topic := f.slot.key.Topic
	if err := f.Publish(ctx); err != nil {
		t.Meter.Add(topic, publishErrorsMetric, 1)
		return err
	}
	t.warnOfOtherConnector(f.Contents, f.Found)
	t.warnOfDuplicates(f)
	t.Meter.Add(topic, filesMetric, int64(len(t.formats)))
	t.Meter.Add(topic, rowsMetric, int64(f.Rows))
	t.Meter.Add(topic, bytesMetric, f.Size())
	return nil
}

// isFull reports whether the files of a partition must end because of the records that they have.
func (t *task) isFull(p *partition) bool {
	return p.records >= t.cfg.RecordsPerFile() || p.bytes >= t.cfg.RotateBytes
}

// endAll ends the files of all partitions.
func (t *task) endAll(ctx context.Context) error {
	return t.endWhere(ctx, func(*partition) bool { return true })
}

// endDue ends the files whose time has come, and those that failed to end before.
func (t *task) endDue(ctx context.Context) error {
	now := t.now()
	return t.endWhere(ctx, func(p *partition) bool {
		due := t.dueTime(p)
		return p.isEnding || (!due.IsZero() && !now.Before(due))
	})
}

func (t *task) endWhere(ctx context.Context, mustEnd func(p *partition) bool) error {
	var ending []*partition
	for p := range t.active {
		if mustEnd(p) {
			ending = append(ending, p)
		}
	}
	slices.SortFunc(ending, comparePartitions)

	for _, p := range ending {
		if err := t.endFiles(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// dueTime returns when the clock ends the open files of a partition, or the zero time if it never does.
func (t *task) dueTime(p *partition) (due time.Time) {
	if t.cfg.RotateSchedule > 0 {
		due = nextBoundary(p.firstWriteAt, t.cfg.RotateSchedule, t.partitioner.Zone)
	}
	if t.cfg.RotateIdle > 0 {
		due = earlier(due, p.lastWriteAt.Add(t.cfg.RotateIdle))
	}
	return due
}

// nextBoundary returns the first time after another that is a multiple of a span since midnight.
func nextBoundary(after time.Time, span time.Duration, zone *time.Location) time.Time {
	year, month, day := after.In(zone).Date()
	midnight := time.Date(year, month, day, 0, 0, 0, 0, zone)
	return midnight.Add((after.Sub(midnight)/span + 1) * span)
}

// earlier returns the earlier of two times. The zero time stands for never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// scheduleFlush has Flush called when the next files are due. So they end although no record
// comes.
func (t *task) scheduleFlush() {
	var due time.Time
	for p := range t.active {
		due = earlier(due, t.dueTime(p))
	}
	if !due.IsZero() {
		t.FlushAt(time.Now().Add(due.Sub(t.now())))
	}
}
