package sink

import (
	"context"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/internal/objstore/traffic"
	"github.com/penstockio/penstock/internal/pipeline/sink/pace"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// In an object store each commit costs money, so the changes of a streaming table may wait longer than Traits.Linger. Package pace
// says for how long. Nothing else is delayed: a barrier, a schema change or a full buffer commits the table as it always does.

// scheduleInterval is the least time between two schedules of commits. Making one looks at all tables.
const scheduleInterval = time.Second

// pacer measures the commits of a task's tables, and has package pace schedule them.
type pacer struct {
	scheduler *pace.Scheduler
	rules     []streamspec.FreshnessRule
	traffic   *traffic.Counter // may be nil

	holdsBack bool // the target's linger is so long that changes count as held back even without a schedule

	scheduledAt time.Time
	shownBytes  int // see showHeldChanges
	writes      pace.Rate
}

func newPacer(cfg replica.Config, traits replica.Traits) (*pacer, error) {
	rules, err := streamspec.ParseFreshnessRules(cfg.FreshnessRules)
	if err != nil {
		return nil, connectapi.ConfigError(streamspec.FreshnessRulesKey, err)
	}
	return &pacer{
		scheduler: pace.NewScheduler(int(cfg.WritesPerMinute), traits.Linger),
		rules:     rules,
		traffic:   traits.Traffic,
		holdsBack: connectapi.TableCommits{Interval: traits.Linger}.HoldsBack(),
	}, nil
}

// isCharged reports whether a target has sent requests to an object store.
func isCharged(counter *traffic.Counter) bool { return counter.Usage() != traffic.Usage{} }

// newTable returns the pace of a table, or nil if its commits neither cost anything nor have an interval that is long or its own.
func (p *pacer) newTable(source replica.Name) *pace.Table {
	fixed := streamspec.FreshnessOf(p.rules, source)
	if fixed == 0 && p.traffic == nil && !p.holdsBack {
		return nil
	}
	return pace.NewTable(time.Now(), fixed)
}

// decides reports whether the schedule says when a table commits its changes. The table may be nil.
func (p *pacer) decides(t *pace.Table) bool {
	return t != nil && (t.IsFixed() || p.scheduler.IsLimiting())
}

func (p *pacer) noteTraffic(now time.Time) {
	if isCharged(p.traffic) {
		p.scheduler.NoteTraffic(now, p.traffic.Usage().Writes)
	}
}

// noteChanges tells the pace of a streaming table that its buffer has got changes.
func (w *tableWriter) noteChanges() {
	if w.pace != nil && w.buffer != nil && isStreaming(&w.table.state) && isStreaming(&w.table.stored) {
		w.pace.NoteChanges(time.Now(), max(w.buffer.Changes, 1))
	}
}

// writeMeasured writes the buffer, and tells the scheduler what the commit has cost.
func (w *tableWriter) writeMeasured(ctx context.Context) error {
	if w.pace == nil || !w.pace.IsWaiting() {
		return w.writeBuffer(ctx)
	}

	c := pace.Commit{
		Began:     time.Now(),
		RowBytes:  int64(w.buffer.Size() + w.buffer.SpooledBytes),
		IsAwaited: w.table.state.Barrier > w.answeredBarrier(),
	}
	var counter traffic.Counter
	if err := w.writeBuffer(traffic.WithCounter(ctx, &counter)); err != nil {
		return err
	}

	c.Ended, c.Writes, c.BytesWritten = time.Now(), counter.Usage().Writes, counter.Usage().BytesWritten
	w.pacer.scheduler.NoteCommit(w.pace, c)
	return nil
}

// isPaced reports whether the table has changes that wait for their time in the schedule.
func (d *dispatcher) isPaced(t *topic) bool {
	if t.replica == nil || t.failure != nil || d.transactions != nil || !isStreaming(&t.replica.table.state) {
		return false
	}
	return d.pacer.decides(t.replica.writer.pace) && t.replica.writer.pace.IsWaiting()
}

// mayHoldBack reports whether the commit of a record can wait. That is so for changes, and for a definition that only repeats a
// barrier which the table has answered.
func (w *tableWriter) mayHoldBack(r *streamformat.Record) bool {
	isRepeat := r.Kind == streamformat.Describe && r.Ranges == nil && r.Scope == nil && w.table.state.Barrier == w.answeredBarrier()
	return r.Kind == streamformat.Changes || isRepeat
}

// schedulePaced leaves the time of a table's commit to the schedule. Until the next schedule is made, the table is due at the
// latest time that any may choose.
func (d *dispatcher) schedulePaced(t *topic) {
	if w := t.replica.writer; w.pace.Due().IsZero() {
		d.flushAt(t, time.Now().Add(streamspec.MaxFreshness))
		d.task.FlushAt(d.pacer.scheduledAt.Add(scheduleInterval))
	}
	d.showHeldChanges()
}

// showHeldChanges updates the status whenever the buffers have grown by an eighth. The worker has to know which records only wait,
// or it would take them for a backlog.
func (d *dispatcher) showHeldChanges() {
	const minGrowth = 16 << 10
	d.pacer.shownBytes = min(d.pacer.shownBytes, d.memory.bufferedBytes)
	if d.memory.bufferedBytes-d.pacer.shownBytes > max(d.pacer.shownBytes/8, minGrowth) {
		d.pacer.shownBytes = d.memory.bufferedBytes
		d.status.noteChange()
	}
}

// followSchedule renews the schedule if that is old, and makes the tables due whose time in it has come.
func (d *dispatcher) followSchedule() {
	now := time.Now()
	d.pacer.noteTraffic(now)
	if now.Sub(d.pacer.scheduledAt) >= scheduleInterval {
		d.renewSchedule(now)
		d.reviewStorage(now)
	}

	for _, t := range d.topicsInOrder() {
		if !d.isPaced(t) {
			continue
		}

		switch due := t.replica.writer.pace.Due(); {
		case due.IsZero():
			d.task.FlushAt(d.pacer.scheduledAt.Add(scheduleInterval))
		case now.Before(due):
			d.task.FlushAt(due)
		default:
			d.flushAt(t, now)
		}
	}
}

func (d *dispatcher) renewSchedule(now time.Time) {
	var tables []*pace.Table
	partsOf := map[replica.Name][]*pace.Table{}
	for _, t := range d.topicsInOrder() {
		if t.replica == nil || !d.pacer.decides(t.replica.writer.pace) {
			continue
		}

		tables = append(tables, t.replica.writer.pace)
		if name := t.replica.table.name; d.shared != nil {
			name.Table, _ = streamspec.CutPartName(name.Table)
			partsOf[name] = append(partsOf[name], t.replica.writer.pace)
		}
	}

	d.pacer.scheduledAt = now
	d.pacer.scheduler.Schedule(now, tables)
	for _, parts := range partsOf {
		pace.Align(parts)
	}
}
