package lake

import (
	"cmp"
	"context"
	"fmt"

	"github.com/penstockio/penstock/connectors/lake/internal/files"
	"github.com/penstockio/penstock/connectors/lake/internal/rows"
)

// addFile opens a file for a row in a slot that has none.
func (t *task) addFile(s *slot, r *rows.Row) {
	connector := fmt.Sprintf("%.100s", t.cfg.Raw["name"]) // a label has little room
	origin := files.Contents{Origin: s.partition.tp, History: s.key.History, Connector: connector}
	s.file = &file{File: files.New(t.store, origin, t.formats, r.Layouts), slot: s}

	t.openFiles++
	s.partition.openFiles++
	t.active[s.partition] = true
	t.account(s.file)
	t.showTarget(s.key.Topic)
}

// removeFile forgets an open file, whether it was published or not.
func (t *task) removeFile(f *file) {
	if err := f.Discard(); err != nil {
		t.Host.Log().Warn("removing an unfinished file", "error", err)
	}
	t.account(f)

	p := f.slot.partition
	f.slot.file = nil
	t.openFiles--
	p.openFiles--
	if p.openFiles == 0 {
		delete(t.active, p)
	}
}

// changeFile calls a method of a file that writes, and accounts for the file's memory afterwards. After an error nobody
// knows which rows the file has, so the task can't go on.
func (t *task) changeFile(f *file, write func() error) error {
	if err := write(); err != nil {
		t.fatalErr = err
		return err
	}
	t.account(f)
	return nil
}

// account updates the task's memory with what a file takes now.
func (t *task) account(f *file) {
	fixed, buffered := f.MeasureMemory()
	t.memory += fixed + buffered - f.memory
	f.memory = fixed + buffered
}

// makeRoomForFile ends files until another one may be opened.
func (t *task) makeRoomForFile(ctx context.Context) error {
	for t.cfg.MaxOpenFiles > 0 && t.openFiles >= t.cfg.MaxOpenFiles {
		if err := t.endFiles(ctx, t.longestWaiting()); err != nil {
			return err
		}
	}
	return t.keepBudget(ctx)
}

// keepBudget frees memory until the open files take no more than buffer.bytes. It first writes rows to disk, beginning
// with the file that has most. When that would free little, it ends the files that have waited longest for a record.
func (t *task) keepBudget(ctx context.Context) (err error) {
	for t.memory > t.cfg.BufferBytes && err == nil {
		if f := t.fileToSpill(); f != nil {
			err = t.changeFile(f, f.Spill)
		} else {
			err = t.endFiles(ctx, t.longestWaiting())
		}
	}
	return err
}

// fileToSpill returns the open file with the most rows in memory. It returns nil if spilling would not halve the memory of
// any file, because tiny row groups are slow to read.
func (t *task) fileToSpill() (best *file) {
	var bestBuffered int64
	for p := range t.active {
		for _, s := range p.slots {
			if s.file == nil {
				continue
			}
			if fixed, buffered := s.file.MeasureMemory(); buffered > max(fixed, bestBuffered) {
				best, bestBuffered = s.file, buffered
			}
		}
	}
	return best
}

// longestWaiting returns the partition with open files that has waited longest for a record.
func (t *task) longestWaiting() (oldest *partition) {
	for p := range t.active {
		if oldest == nil || cmp.Or(p.lastWriteAt.Compare(oldest.lastWriteAt), comparePartitions(p, oldest)) < 0 {
			oldest = p
		}
	}
	return oldest
}
