package lake

import (
	"context"
	"errors"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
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

// drainBatch makes sure that nothing refers to the batch (I6), and removes the files that have got no row.
func (t *task) drainBatch() error {
	for _, f := range t.batchFiles {
		f.isInBatch = false

		switch {
		case f.isClosed:
		case f.rows == 0:
			t.removeFile(f)
		default:
			if err := t.changeFile(f, f.drain); err != nil {
				return err
			}
		}
	}

	clear(t.batchFiles)
	t.batchFiles = t.batchFiles[:0]
	t.rows.endBatch()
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

// Write adds the record of a change to its file, leaves it out, or fails it. Then it ends the files of the partition if they are full.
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
func (t *task) prepare(p *partition, c *table.Change) (row *row, recordTime time.Time, err error) {
	row, err = t.rows.makeRow(p, c)
	if err == nil && row != nil && t.cfg.RotateInterval > 0 {
		recordTime, err = t.partitioner.time(c.Record)
	}
	return row, recordTime, table.Reject(err)
}

// unfit returns the error with which the toolkit replaces the values that an encoder has refused, or nil if that would not help.
func (t *task) unfit(c *table.Change, err error) error {
	limits, isBeyond := encoding.LimitsOf(err)
	if !isBeyond {
		return nil
	}

	writesKey := t.cfg.StoresKeys || t.rows.envelopes != nil
	unfit := &table.UnfitError{Table: c.Record.Topic, Limits: limits, Err: err, KeepsKey: !writesKey}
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
	row       *row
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
	if err := f.stage(r.row, r.record); err != nil {
		return table.Reject(err)
	}

	isPublished, err := t.isPublished(ctx, s, offset)
	if err != nil {
		f.unstage()
		return err
	}
	r.partition.count(r.record, r.time, t.batchTime) // published or not, so that later files end at the same records
	if isPublished {
		f.unstage()
		return nil
	}

	f.keep(offset, t.batchTime)
	r.partition.isEnding = f.endOffset >= 0 && offset >= f.endOffset
	if f.stagedRows >= maxStagedRows {
		return t.changeFile(f, f.drain)
	}
	return nil
}

// slotWithFile returns the slot of a record, with an open file that takes its row. It may end files for that.
func (t *task) slotWithFile(ctx context.Context, r pendingRecord) (*slot, error) {
	p := r.partition
	s := p.slot(r.row.slot)

	isTooLate := t.cfg.RotateInterval > 0 && p.records > 0 && r.time.Sub(p.firstRecordTime) >= t.cfg.RotateInterval
	hasOtherColumns := s.file != nil && !s.file.accepts(r.row)
	if hasOtherColumns && s.file.rows == 0 {
		t.removeFile(s.file)
		hasOtherColumns = false
	}
	isAtEndOfGap, err := t.reachesPublished(ctx, s, r.record.Original.Offset)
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
		s = p.slot(r.row.slot) // the slots of a partition are removed when its files end
		t.addFile(s, r.row)
	}

	if !s.file.isInBatch {
		s.file.isInBatch = true
		t.batchFiles = append(t.batchFiles, s.file)
	}
	return s, nil
}
