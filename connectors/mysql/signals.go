package mysql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-mysql-org/go-mysql/replication"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdc"
	"github.com/penstockio/penstock/connectors/mysql/internal/schema"
	"github.com/penstockio/penstock/connectors/mysql/internal/server"
	"github.com/penstockio/penstock/connectors/mysql/internal/values"
)

// signalReader reads the rows of the signal table, whatever the filters say about it.
type signalReader struct {
	images  *values.ImageReader
	schemas []*connectapi.Schema
}

func newSignalReader(definition *schema.Table, m *replication.TableMapEvent, o *values.Options) (*signalReader, error) {
	var columns []int
	for i, column := range definition.Columns {
		if !column.IsInvisible && len(columns) < 3 {
			columns = append(columns, i)
		}
	}

	table, err := values.NewTable(definition, columns, o)
	if err != nil {
		return nil, err
	}
	images, err := table.NewImageReader(m)
	return &signalReader{images, table.Schemas()}, err
}

// read calls handle with the signal in each new row, and with the reason if the row is none.
func (r *signalReader) read(rows values.Rows, handle func(cdc.Signal, error) error) error {
	if rows.Kind != values.Insert {
		return nil
	}
	return r.images.Read(rows, func(_, after *cdc.Row) error { return handle(cdc.SignalOfRow(after, r.schemas)) })
}

// relaySignals passes the signals of the topic on to the task. If the task does not get to a stop-snapshot, because it
// is reading rows for an earlier signal, that is interrupted.
func (t *task) relaySignals(ctx context.Context, fromTopic <-chan cdc.TopicSignal) {
	const patience = time.Second
	var check <-chan time.Time

	for {
		select {
		case <-ctx.Done():
			return

		case signal := <-fromTopic:
			select {
			case t.signals <- signal:
			case <-ctx.Done():
			}
			if signal.Type == cdc.StopSnapshot && signal.Err == nil {
				check = time.After(patience)
			}

		case <-check:
			if len(t.signals) == 0 {
				continue
			}
			if conn := t.interruptible.Load(); conn != nil {
				t.wasInterrupted.Store(true)
				conn.Abort()
			}
			check = time.After(patience)
		}
	}
}

// allowInterruption lets relaySignals abort the task's connections until the result is called.
func (t *task) allowInterruption() (end func()) {
	t.interruptible.Store(t.conn)
	return func() { t.interruptible.Store(nil) }
}

// handleTopicSignals handles the signals that have come from the signal topic.
func (s *stream) handleTopicSignals() error {
	for {
		if s.nextSignal == nil {
			select {
			case signal := <-s.signals:
				s.nextSignal = &signal
			default:
				return nil
			}
		}

		if s.offset.Signals.IsNew(s.nextSignal) {
			if err := s.handleSignal(s.nextSignal.Signal, s.nextSignal.Err); err != nil {
				return err
			}
			s.offset.Signals.Advance(s.nextSignal)
		}
		s.nextSignal = nil
	}
}

// handleFileSignals handles the signals in signal.file.
func (s *stream) handleFileSignals() error {
	if len(s.fileSignals) == 0 {
		var err error
		if s.fileSignals, err = s.settings.TakeFileSignals(); err != nil {
			s.status.warn(warning{"no signals are taken from signal.file", s.settings.SignalFile}, "error", err)
		}
	}

	for ; len(s.fileSignals) > 0; s.fileSignals = s.fileSignals[1:] {
		if err := s.handleSignal(s.fileSignals[0], nil); err != nil {
			return err
		}
	}
	return nil
}

// handleSignal does what a signal asks for, unless there is a problem with it. A bad signal never fails the task.
func (s *stream) handleSignal(signal cdc.Signal, problem error) error {
	if isWatermark := strings.HasPrefix(signal.Type, "snapshot-window-"); isWatermark {
		return nil
	}
	if problem == nil {
		problem = s.obey(&signal)
	}

	switch {
	case problem == nil:
		s.status.signalAccepted(signal.ID)
		s.log.Info("signal received", "id", signal.ID, "type", signal.Type, "tables", signal.Data.Tables,
			"message", signal.Data.Message)
	case server.IsTransient(problem):
		return problem
	default:
		s.status.signalFailed(signal.ID, problem)
	}
	return nil
}

func (s *stream) obey(signal *cdc.Signal) (err error) {
	o := &s.offset
	switch signal.Type {
	case cdc.LogMessage:
		return nil
	case cdc.ExecuteSnapshot:
		err = s.addJobs(signal)
	case cdc.StopSnapshot:
		err = s.stopJobs(signal)
	case cdc.PauseSnapshot:
		if len(o.incrementalJobs) > 0 && !o.IsPaused {
			o.IsPaused = true
			s.incremental.notify(signal.ID, "PAUSED", nil)
		}
	case cdc.ResumeSnapshot:
		if o.IsPaused {
			o.IsPaused = false
			s.incremental.notify(signal.ID, "RESUMED", nil)
		}
	default:
		return fmt.Errorf("its type %q is not known", signal.Type)
	}

	o.IsPaused = o.IsPaused && len(o.incrementalJobs) > 0
	s.incremental = incremental{stream: s} // it begins again with the jobs that are left
	return err
}

// stopJobs removes the jobs that a signal names. A signal without a type means both kinds of snapshots.
func (s *stream) stopJobs(signal *cdc.Signal) (err error) {
	o := &s.offset
	if mayMeanBlocking := signal.IsBlocking() || signal.Data.Type == ""; mayMeanBlocking && !o.isInFirstSnapshot() {
		o.snapshotJobs, err = signal.Stop(o.snapshotJobs)
	}
	if err != nil || signal.IsBlocking() {
		return err
	}

	before := len(o.incrementalJobs)
	if o.incrementalJobs, err = signal.Stop(o.incrementalJobs); len(o.incrementalJobs) < before {
		s.incremental.notify(signal.ID, "ABORTED", nil)
	}
	return err
}

func (s *stream) addJobs(signal *cdc.Signal) error {
	ids, err := s.conn.Tables(s.settings.captures)
	if err != nil {
		return err
	}
	var tables []cdc.TableID
	for _, id := range ids {
		tables = append(tables, toCDC(id))
	}

	jobs, err := signal.Jobs(tables)
	if err != nil {
		return err
	}
	if !slices.Concat(s.offset.snapshotJobs, s.offset.incrementalJobs, jobs).FitIntoOffset() {
		return errors.New("too many tables would wait, or their conditions are too long; send it later, or in parts")
	}
	s.status.forgetFailedSignals()

	queue := &s.offset.snapshotJobs
	if !signal.IsBlocking() {
		queue = &s.offset.incrementalJobs
		s.offset.countForReload(reloadCount{Signal: jobs[0].SignalID, Asked: len(jobs)})
		s.incremental.notify(jobs[0].SignalID, "STARTED", map[string]string{"data_collections": jobs.Names()})
	}
	for _, job := range jobs {
		*queue = queue.Add(job)

		if !signal.IsBlocking() && job.Condition == "" && s.settings.hasOverride(fromCDC(job.Table)) {
			const text = "an incremental snapshot does not use snapshot.select.statement.overrides, so it sends all rows. " +
				"To limit them, run penstock connector snapshot with --blocking or --where"
			s.status.warnAndShow(warning{text, job.Table.String()})
		}
	}
	return nil
}
