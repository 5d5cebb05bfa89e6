package lake

import (
	"context"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/connectors/lake/internal/rows"
)

// maxStagedRows is how many rows a file collects before it drains them.
const maxStagedRows = 128

// BeginBatch ends the files that are due, and looks at the records.
func (t *task) BeginBatch(ctx context.Context, records *connectapi.Records) error {
	if t.fatalErr != nil {
		return t.fatalErr
	}

	t.watchFolder()
	if err := t.endDue(ctx); err != nil {
		return err
	}
	t.batchTime = t.now()
	t.learnColumns(records)
	return nil
}

// learnColumns looks ahead at the first values without a schema of each topic partition. So the first file has the
// columns of a whole batch, and does not end at each record that has a new member.
func (t *task) learnColumns(records *connectapi.Records) {
	if !t.rows.InfersColumns() {
		return
	}

	for r := range records.All() {
		p := t.partitionOf(r)
		if r.Value.IsNull() {
			continue
		}
		if r.Value.Schema() != nil {
			return // most likely all have one
		}
		t.rows.Sample(&p.schemas, r)
	}
}

// Admit leaves out a record that was taken before its files failed to end.
func (t *task) Admit(r *connectapi.Record) (bool, error) {
	return r.Original.Offset >= t.partitionOf(r).next, nil
}

// EndBatch lets go of the batch, and keeps the memory within its budget.
func (t *task) EndBatch(ctx context.Context, err error) error {
	if t.fatalErr == nil {
		err = errors.Join(err, t.drainBatch())
	}
	if err == nil {
		err = t.keepBudget(ctx)
	}

	t.scheduleFlush()
	if t.now().Sub(t.reportedAt) >= reportInterval {
		t.setGauges()
	}
	return err
}

// drainBatch makes sure that nothing refers to the batch (I4), and removes the files that have got no row.
func (t *task) drainBatch() error {
	for _, f := range t.batchFiles {
		f.isInBatch = false

		switch {
		case f.IsClosed:
		case f.Rows == 0:
			t.removeFile(f)
		default:
			if err := t.changeFile(f, f.Drain); err != nil {
				return err
			}
		}
	}

	clear(t.batchFiles)
	t.batchFiles = t.batchFiles[:0]
	t.rows.EndBatch()
	return nil
}

func (t *task) partitionOf(r *connectapi.Record) *partition {
	tp := connectapi.TopicPartition{Topic: r.Original.Topic, Partition: r.Original.Partition}
	if t.lastPartition != nil && t.lastPartition.tp == tp {
		return t.lastPartition
	}

	if t.partitions[tp] == nil {
		t.partitions[tp] = newPartition(tp, r.Original.Offset)
	}
	t.lastPartition = t.partitions[tp]
	return t.lastPartition
}

// Write adds the record of a change to its file, leaves it out, or fails it. Then it ends the files of the
// partition if they are full.
func (t *task) Write(ctx context.Context, c *table.Change) error {
	r, p := c.Record, t.partitionOf(c.Record)
	row, recordTime, err := t.prepare(p, c)
	if err == nil && row != nil {
		err = t.write(ctx, pendingRecord{p, r, row, recordTime})
	}

	switch {
	case err == nil:
		if p.hold == nil {
			p.hold = t.NewHold("")
			p.hold.Add(r.Original)
		}
	case !table.IsRejection(err):
		return err
	default:
		if unfit := t.unfit(c, err); unfit != nil {
			return unfit
		}
		t.Meter.Add(r.Topic, errorsMetric, 1)
		if t.Fail(r, err); connectapi.EndsAtFailure(t.Host) {
			return nil // the record comes again
		}
	}

	p.next = r.Original.Offset + 1
	if p.isEnding || t.isFull(p) {
		return t.endFiles(ctx, p)
	}
	return nil
}

// prepare returns the row of a record, which is nil if it is left out. It returns the record's time, too, if
// rotate.interval.ms needs it.
func (t *task) prepare(p *partition, c *table.Change) (row *rows.Row, recordTime time.Time, err error) {
	row, err = t.rows.Make(&p.schemas, c)
	if err == nil && row != nil && t.cfg.RotateInterval > 0 {
		recordTime, err = t.partitioner.Time(c.Record)
	}
	return row, recordTime, table.Reject(err)
}

// unfit returns the error with which the toolkit replaces the values that an encoder has refused, or nil if that would not help.
func (t *task) unfit(c *table.Change, err error) error {
	limits, isBeyond := encoding.LimitsOf(err)
	if !isBeyond {
		return nil
	}

	unfit := &table.UnfitError{Table: c.Record.Topic, Limits: limits, Err: err, KeepsKey: !t.rows.WritesKeys()}
	if limits.OnlyTimesOfDay && t.cfg.TimeType != "micros" {
		unfit.Advice = "With time.type=micros, later files keep them as microseconds"
		unfit.Remedy = connectapi.Remedy{Action: connectapi.ActionConfigure, Settings: map[string]string{"time.type": "micros"}}
	}
	return unfit
}

// pendingRecord is a record that is about to be written.
type pendingRecord struct {
	partition *partition
	record    *connectapi.Record
	row       *rows.Row
	time      time.Time
}

// write adds the row of a record to its file, unless a published file holds it already.
func (t *task) write(ctx context.Context, r pendingRecord) error {
	s, err := t.slotWithFile(ctx, r)
	if err != nil {
		return err
	}

	// The row is staged first, so that a record which failed before a restart fails again and is not taken for published.
	f, offset := s.file, r.record.Original.Offset
	if err := f.Stage(r.row.Values, r.record); err != nil {
		return table.Reject(err)
	}

	isPublished, err := t.isPublished(ctx, s, offset)
	if err != nil {
		f.Unstage()
		return err
	}
	r.partition.count(r.record, r.time, t.batchTime) // published or not, so that later files end at the same records
	if isPublished {
		f.Unstage()
		return nil
	}

	f.Keep(offset, t.batchTime)
	r.partition.isEnding = f.MustEndWith(offset)
	if f.StagedRows >= maxStagedRows {
		return t.changeFile(f, f.Drain)
	}
	return nil
}

// isPublished reports whether a published file holds the record of a slot with an offset. If the slot's file has no rows
// yet, the record would be its first: then the file gets its name, and the store is asked for that name.
func (t *task) isPublished(ctx context.Context, s *slot, offset int64) (bool, error) {
	isPublished, err := s.replays.Skip(offset)
	if isPublished || err != nil || s.file.Rows > 0 {
		return isPublished, err
	}

	name := t.namer.Name(s.partition.tp, s.key.Topic, s.key.Folder, offset)
	published, err := s.file.Begin(ctx, name, &s.partition.listings)
	if published == nil || err != nil {
		return false, err
	}

	t.Host.Log().Info("records come again that a published file holds; they are left out",
		"file", published.Path, "first", published.First, "last", published.Last)
	t.warnOfOtherConnector(s.file.Contents, published.Contents)
	s.replays.Add(published)
	return s.replays.Skip(offset)
}

// reachesPublished reports whether a slot has an open file that must end, since a published one begins at an offset.
func (s *slot) reachesPublished(ctx context.Context, offset int64) (bool, error) {
	if s.file == nil {
		return false, nil
	}
	return s.file.ReachesPublished(ctx, offset)
}

// slotWithFile returns the slot of a record, with an open file that takes its row. It may end files for that.
func (t *task) slotWithFile(ctx context.Context, r pendingRecord) (*slot, error) {
	p := r.partition
	s := p.slot(r.row.Slot)

	isTooLate := t.cfg.RotateInterval > 0 && p.records > 0 && r.time.Sub(p.firstRecordTime) >= t.cfg.RotateInterval
	hasOtherColumns := s.file != nil && !s.file.Accepts(r.row.Layouts)
	if hasOtherColumns && s.file.Rows == 0 {
		t.removeFile(s.file)
		hasOtherColumns = false
	}
	isAtEndOfGap, err := s.reachesPublished(ctx, r.record.Original.Offset)
	if err != nil {
		return nil, err
	}
	if isTooLate || hasOtherColumns || isAtEndOfGap {
		if err := t.endFiles(ctx, p); err != nil {
			return nil, err
		}
	}

	if s.file == nil {
		if err := t.makeRoomForFile(ctx); err != nil {
			return nil, err
		}
		s = p.slot(r.row.Slot) // the slots of a partition are removed when its files end
		t.addFile(s, r.row)
	}

	if !s.file.isInBatch {
		s.file.isInBatch = true
		t.batchFiles = append(t.batchFiles, s.file)
	}
	return s, nil
}
