package service

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/worker/topics"
)

// storeCaptures keeps the [topics.Capture] of each pipeline's source up to date, until ctx ends. Only the leader has
// measurements, so only the leader writes.
func (s *flowSet) storeCaptures(ctx context.Context) {
	for wait.Sleep(ctx, maintenanceInterval) {
		for _, name := range s.configs.PipelineNames() {
			p, _ := s.configs.Pipeline(name)
			for _, source := range sourcesOf(p) {
				if err := s.storeCapture(ctx, name, source); err != nil && ctx.Err() == nil {
					s.log.Debug("storing the progress of a source failed, trying again", "pipeline", name, "error", err)
				}
			}
		}
	}
}

func (s *flowSet) storeCapture(ctx context.Context, name, source string) error {
	stored := s.statuses.Capture(source)
	until, isDue := s.lagsOf(source).CaptureToStore(stored.Until)

	// A report has no retention if the binlog never expires, but also if the task has not asked yet. So such a report does not
	// cause a write by itself.
	next := topics.Capture{Until: until, Retention: stored.Retention}
	if report := s.statuses.TableReports(source)[0]; report != nil && (isDue || report.Log.Retention > 0) {
		next.Retention = report.Log.Retention
	}
	hasNewRetention := !until.IsZero() && next.Retention != stored.Retention
	if !isDue && !hasNewRetention {
		return nil
	}
	if p, exists := s.configs.Pipeline(name); !exists || p.IsDeleting || p.Cutover != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := s.statuses.PutCapture(ctx, source, next)
	s.noteWrite(err)
	return err
}

// writeFailure is why the leader's own writes to the broker fail. The tasks can't report that, since their reports are writes too.
type writeFailure struct {
	err         error
	since, last time.Time
}

func (s *flowSet) noteWrite(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if now := time.Now(); err == nil {
		s.writeFailure = writeFailure{}
	} else if now.Sub(s.writeFailure.last) > longWait {
		s.writeFailure = writeFailure{err, now, now}
	} else {
		s.writeFailure.err, s.writeFailure.last = err, now
	}
}

// brokerFailure returns why the broker has taken no writes for a while, or nil.
func (s *flowSet) brokerFailure() error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if f := s.writeFailure; f.last.Sub(f.since) >= longWait/3 && time.Since(f.last) < longWait {
		return f.err
	}
	return nil
}

// The task of a source reports when its binlog or slot is in danger. A paused pipeline needs these metrics from the leader as
// well: its task looks healthy until its buffers are full, and after a restart it has no task at all.
var (
	pipelineRetentionUsed = prometheus.NewDesc("penstock_pipeline_log_retention_used_ratio",
		"Lag of a pipeline's source, divided by the time for which its database keeps the binlog. "+
			"It is missing if that has no limit.",
		[]string{"pipeline", "connector"}, nil)
	pipelineSlotUnwatched = prometheus.NewDesc("penstock_pipeline_slot_unwatched",
		"1 while a pipeline with a replication slot is paused, and has no task that reports how much WAL the slot keeps.",
		[]string{"pipeline", "connector"}, nil)
)

func (e *editor) collectSource(values chan<- prometheus.Metric, status api.PipelineStatus, source api.PipelineConnector) {
	if retention := e.statuses.Capture(source.Connector).Retention; retention > 0 {
		used := float64(source.LagMillis) / float64(retention.Milliseconds())
		values <- gauge(pipelineRetentionUsed, used, status.Name, source.Connector)
	}

	if len(status.Resources) > 0 {
		isUnwatched := 0
		if status.IsPaused && !source.HasListed {
			isUnwatched = 1
		}
		values <- gauge(pipelineSlotUnwatched, isUnwatched, status.Name, source.Connector)
	}
}
