package lake

import (
	"context"
	"errors"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxStagedRows is how many rows a file collects before it drains them.
const maxStagedRows = 128

// Write adds records to their files. They are durable when those are published.
func (t *task) Write(ctx context.Context, records *connectapi.Records) error {
	if t.fatalErr != nil {
		return t.fatalErr
	}

	t.watchFolder()
	err := t.writeBatch(ctx, records)
	if t.fatalErr == nil {
		err = errors.Join(err, t.drainBatch())
	}
	if err == nil {
		err = t.keepBudget(ctx)
	}

	t.setTimer()
	if t.now().Sub(t.metrics.reportedAt) >= reportInterval {
		t.report()
	}
	return err
}

func (t *task) writeBatch(ctx context.Context, records *connectapi.Records) error {
	if err := t.endDue(ctx); err != nil {
		return err
	}
	t.batchTime = t.now()
	t.learnColumns(records)

	for r := range records.All() {
		if t.isFailing {
			break
		}

		p := t.partitionOf(r)
		if r.Original.Offset < p.next {
			continue // an earlier attempt to write this batch has taken it
		}
		if err := t.take(ctx, p, r); err != nil {
			return err
		}
	}
	return nil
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

// take writes a record, leaves it out, or fails it. Then it ends the files of the partition if they are full. An error is
// that of the task.
func (t *task) take(ctx context.Context, p *partition, r *connectapi.Record) error {
	row, recordTime, err := t.prepare(p, r)
	if err != nil {
		t.fail(r, err)
	} else if row != nil {
		if err := t.write(ctx, pendingRecord{p, r, row, recordTime}); err != nil {
			return err
		}
	}
	if t.isFailing {
		return nil
	}
	p.next = r.Original.Offset + 1

	if p.isEnding || t.isFull(p) {
		return t.endFiles(ctx, p)
	}
	return nil
}

// prepare returns the row of a record, which is nil if it is left out. It returns the record's time, too, if
// rotate.interval.ms needs it. An error is the record's fault.
func (t *task) prepare(p *partition, r *connectapi.Record) (row *row, recordTime time.Time, err error) {
	row, err = t.rows.makeRow(p, r)
	if err == nil && row != nil && t.cfg.RotateInterval > 0 {
		recordTime, err = t.partitioner.time(r)
	}
	return row, recordTime, err
}

func (t *task) fail(r *connectapi.Record, err error) {
	t.metrics.add(r.Topic, counts{errors: 1})
	r.Fail(connectapi.DataError(err))
	t.isFailing = !strings.EqualFold(strings.TrimSpace(t.cfg.Raw["errors.tolerance"]), "all")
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
		t.fail(r.record, err)
		return nil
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
