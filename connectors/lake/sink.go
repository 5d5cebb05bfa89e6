package lake

import (
	"context"
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Sink is the connector lake.
var Sink = connectapi.Sink[Config]{
	Info: connectapi.Info{
		Name:         "lake",
		Version:      Version,
		Capabilities: capabilities,
		Doc: "Writes records into files of Parquet, Avro, JSON, CSV or bytes in a local folder or an S3-compatible store, " +
			"with one folder for each topic.",
		Aliases:   []string{"io.confluent.connect.s3.S3SinkConnector", "S3SinkConnector"},
		OtherKeys: otherKeys,
		Metrics:   declaredMetrics,
	},
	Validate: validate,
	Open: func(_ context.Context, cfg Config, host connectapi.SinkContext) (connectapi.SinkTask, error) {
		return open(cfg, host, time.Now)
	},
}

// task writes the files of its topic partitions.
type task struct {
	settings
	cfg    *Config
	host   connectapi.SinkContext
	now    func() time.Time
	rows   *rowMaker
	status *status

	partitions    map[connectapi.TopicPartition]*partition
	lastPartition *partition // saves a lookup, since most records follow one of the same partition

	// A task may have thousands of partitions, so the work for each batch looks only at those with open files.
	active    map[*partition]bool
	openFiles int
	memory    int64 // of the open files, in bytes

	batchTime  time.Time // when the present call of Write began
	batchFiles []*file   // that rows of the present batch were staged in

	timer    *time.Timer // asks the worker for a commit
	timerDue time.Time   // zero if the timer does not run

	metrics  metrics
	fatalErr error // writing a file has failed, and its rows are lost. All further calls return it.

	// isFailing is set when a record has failed for which the worker ends the task. No later record is taken: its file would be
	// published, but its offset not committed, and the next task may write other files.
	isFailing bool
}

var (
	_ connectapi.Committer = (*task)(nil)
	_ connectapi.Assigner  = (*task)(nil)
)

func open(cfg Config, host connectapi.SinkContext, now func() time.Time) (*task, error) {
	s, err := newSettings(&cfg, now)
	if err != nil {
		return nil, err
	}

	if bucket, isS3 := s.store.(*s3Store); isS3 {
		bucket.reportStallsTo(func(waitingFor string) { host.Report(waitingFor, nil) })
	}

	status := newStatus(host)
	t := &task{
		settings:   s,
		cfg:        &cfg,
		host:       host,
		now:        now,
		rows:       newRowMaker(&cfg, s, status),
		status:     status,
		partitions: map[connectapi.TopicPartition]*partition{},
		active:     map[*partition]bool{},
		timer:      time.AfterFunc(time.Hour, host.RequestCommit),
		metrics:    newMetrics(),
	}
	t.timer.Stop()
	t.watchFolder()
	return t, nil
}

// watchFolder warns if the lake is a local folder that was removed. The next file makes it again, which would hide that.
func (t *task) watchFolder() {
	if local, ok := t.store.(*localStore); ok && local.wasRemoved() {
		t.status.warn(lostFolder, fmt.Sprintf("%sfolder %s was removed while the connector ran, so the lake lacks "+
			"the earlier records. To write them again, reset the offsets of the connector",
			connectapi.LastingPrefix, local.root))
	}
}

// warnOfMissingFolder warns if the lake is a local folder that does not exist, although records were committed.
func (t *task) warnOfMissingFolder(committed connectapi.Offsets) {
	local, isLocal := t.store.(*localStore)
	if t.watchFolder(); !isLocal || local.hasRoot {
		return
	}

	for _, offset := range committed {
		if offset > 0 {
			t.status.warn(lostFolder, fmt.Sprintf("%sfolder %s did not exist, although the connector has committed "+
				"offsets, so the lake lacks the earlier records. See whether a disk is not mounted. To write them "+
				"again, reset the offsets",
				connectapi.LastingPrefix, local.root))
			return
		}
	}
}

// Assigned adds partitions, and removes the unfinished files that an earlier run has left of them.
func (t *task) Assigned(_ context.Context, offsets connectapi.Offsets) (connectapi.Offsets, error) {
	t.warnOfMissingFolder(offsets)

	tempPrefixes := map[string]bool{}
	for tp, offset := range offsets {
		t.removePartition(tp)
		t.partitions[tp] = newPartition(tp, offset)
		tempPrefixes[tempPrefix(tp)] = true
	}
	return nil, t.store.removeUnfinished(tempPrefixes)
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
	delete(t.partitions, tp)
	t.lastPartition = nil
}

// Commit ends the files that are due, or all files, and returns the offsets below which all records are published (I3).
func (t *task) Commit(ctx context.Context, all bool) (connectapi.Offsets, error) {
	if t.fatalErr != nil {
		return nil, t.fatalErr
	}
	defer t.report()
	t.watchFolder()

	end := t.endDue
	if all {
		end = t.endAll
	}
	if err := end(ctx); err != nil {
		return nil, err
	}

	t.timerDue = time.Time{} // the timer may have fired a moment too early, and must be set again then
	t.setTimer()

	offsets := make(connectapi.Offsets, len(t.partitions))
	for tp, p := range t.partitions {
		p.advanceDurable()
		if p.durable >= 0 {
			offsets[tp] = p.durable
		}
	}
	return offsets, nil
}

// Close discards the open files. Their offsets were not committed.
func (t *task) Close(context.Context) error {
	t.timer.Stop()
	for tp := range t.partitions {
		t.removePartition(tp)
	}
	return nil
}
