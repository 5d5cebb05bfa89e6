package lake

import (
	"context"
	"io"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/lake/internal/cloud"
	"github.com/penstockio/penstock/connectors/lake/internal/config"
	"github.com/penstockio/penstock/connectors/lake/internal/paths"
	"github.com/penstockio/penstock/connectors/lake/internal/rows"
)

// task is the sink's table.Writer. It writes the files of its topic partitions.
type task struct {
	*table.Task
	setup
	cfg  *config.Settings
	now  func() time.Time
	rows *rows.Maker

	partitions    map[connectapi.TopicPartition]*partition
	lastPartition *partition // saves a lookup, since most records follow one of the same partition

	// A task may have thousands of partitions, so the work for each batch looks only at those with open files.
	active    map[*partition]bool
	openFiles int
	memory    int64 // of the open files, in bytes

	batchTime  time.Time // when the present call of Write began
	batchFiles []*file   // that rows of the present batch were staged in

	reportedAt time.Time // when the gauges were last set
	fatalErr   error     // writing a file has failed, and its rows are lost. All further calls return it.
}

func open(
	ctx context.Context, cfg Config, host connectapi.SinkContext, now func() time.Time,
) (*task, connectapi.SinkTask, error) {
	c := config.Of(cfg)
	s, err := newSetup(c, now)
	if err != nil {
		return nil, nil, err
	}

	t := &task{
		setup:      s,
		cfg:        c,
		now:        now,
		partitions: map[connectapi.TopicPartition]*partition{},
		active:     map[*partition]bool{},
	}
	options := table.Options{ReaderOptions: table.ReaderOptions{Raw: true}}
	sinkTask, err := table.Open(ctx, host, options, func(toolkit *table.Task) (table.Writer, error) {
		t.Task, t.rows = toolkit, rows.NewMaker(c, s.formats, s.partitioner, toolkit.Status)
		if remote, isBucket := s.store.(*cloud.Store); isBucket {
			remote.ReportStallsTo(t.Meter.NewWait().Set)
		}
		t.watchFolder()
		return t, nil
	})
	return t, sinkTask, err
}

// Assigned adds partitions, and removes the unfinished files that an earlier run has left of them.
func (t *task) Assigned(_ context.Context, offsets connectapi.Offsets) (connectapi.Offsets, error) {
	t.warnOfMissingFolder(offsets)

	tempPrefixes := map[string]bool{}
	for tp, offset := range offsets {
		t.removePartition(tp)
		t.partitions[tp] = newPartition(tp, offset)
		tempPrefixes[paths.TempPrefix(tp)] = true
	}
	return nil, t.store.RemoveUnfinished(tempPrefixes)
}

// Revoked removes partitions. The offsets of their open files were not committed, so these records come again.
func (t *task) Revoked(_ context.Context, revoked []connectapi.TopicPartition, _ bool) error {
	for _, tp := range revoked {
		t.removePartition(tp)
	}
	return nil
}

func (t *task) removePartition(tp connectapi.TopicPartition) {
	p := t.partitions[tp]
	if p == nil {
		return
	}

	for _, f := range p.files() {
		t.removeFile(f)
	}
	if p.hold != nil {
		p.hold.Release()
	}
	delete(t.partitions, tp)
	t.lastPartition = nil
}

// Flush ends the files that are due, or all files.
func (t *task) Flush(ctx context.Context, all bool) error {
	if t.fatalErr != nil {
		return t.fatalErr
	}
	defer t.setGauges()
	t.watchFolder()

	end := t.endDue
	if all {
		end = t.endAll
	}
	if err := end(ctx); err != nil {
		return err
	}

	t.scheduleFlush()
	for _, p := range t.partitions {
		p.release()
	}
	return nil
}

// Close discards the open files. Their offsets were not committed.
func (t *task) Close(context.Context) error {
	for tp := range t.partitions {
		t.removePartition(tp)
	}

	if connected, ok := t.store.(io.Closer); ok {
		return connected.Close()
	}
	return nil
}
