package service

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/traffic"
	"github.com/penstockio/penstock/worker/topics"
)

const (
	recordingInterval = time.Second

	// The task of a target counts the rows that it has stored in these metrics. The number of its records would say little,
	// since one record may have thousands of rows.
	writtenRowsMetric = "replica_rows"
	deletedRowsMetric = "replica_deletes"

	// Looking up the lag is expensive with many tables. The pause after a lookup is this many times as long as the lookup.
	lagPauseFactor = 50
)

// recorder keeps a day of each pipeline in memory, for the plots of the console. Every worker records the rows that it loads
// and writes, and the leader also records the lag and the events of its tables.
type recorder struct {
	*environment
	pipelines *editor

	mu        sync.Mutex
	histories map[string]*history // by the id of the pipeline
}

type history struct {
	// These are protected by recorder.mu.
	loaded     *traffic.Timeline // it also has the lag
	written    *traffic.Timeline
	targets    map[string]*traffic.Timeline // their lags, by name
	loadedRows int64                        // since the last entry
	events     control.EventLog

	// These belong to recordHistories.
	lagSeconds float64
	targetLags map[string]float64 // in seconds; nil unless this worker leads
	lagIsDue   time.Time
	lookedAt   time.Time
	counters   map[api.TaskID]float64 // the rows that each task had stored at the last entry
}

// recordHistories works until ctx ends.
func (r *recorder) recordHistories(ctx context.Context) {
	for wait.Sleep(ctx, recordingInterval) {
		ids, tasks := map[string]bool{}, sync.OnceValue(func() []traffic.Task { return r.runtime.Traffic().Tasks() })
		for _, name := range r.configs.PipelineNames() {
			if p, exists := r.configs.Pipeline(name); exists {
				ids[p.ID] = true
				r.record(p, tasks())
			}
		}

		r.mu.Lock()
		maps.DeleteFunc(r.histories, func(id string, _ *history) bool { return !ids[id] })
		r.mu.Unlock()
	}
}

func (r *recorder) record(p topics.Pipeline, tasks []traffic.Task) {
	h := r.historyOf(p)
	isUnchanged := h.lagSeconds == 0 && r.pipelines.flows.isIdleSince(p, h.lookedAt)
	if began := time.Now(); !r.herder.Leads() {
		h.lagSeconds, h.targetLags = traffic.Unknown, nil
	} else if began.After(h.lagIsDue) && !isUnchanged {
		status := r.pipelines.describePipeline(p)
		r.recordEvents(h, status)
		h.lagSeconds, h.lookedAt = float64(status.LagMillis)/1000, began
		h.targetLags = map[string]float64{}
		for _, target := range status.Targets {
			h.targetLags[target.Name] = float64(target.LagMillis) / 1000
		}
		h.lagIsDue = began.Add(min(lagPauseFactor*time.Since(began), time.Minute))
	}

	writtenRows, now := h.countWrittenRows(p, tasks), time.Now()

	r.mu.Lock()
	defer r.mu.Unlock()
	h.loaded.Note(now, h.loadedRows, h.lagSeconds)
	h.written.Note(now, writtenRows, traffic.Unknown)
	h.loadedRows = 0
	h.noteTargetLags(p, now)
}

// noteTargetLags gives each target of a pipeline an entry, and forgets the removed targets. The caller holds recorder.mu.
func (h *history) noteTargetLags(p topics.Pipeline, now time.Time) {
	maps.DeleteFunc(h.targets, func(name string, _ *traffic.Timeline) bool {
		_, exists := p.File.Targets[name]
		return !exists
	})

	for name := range p.File.Targets {
		if h.targets[name] == nil {
			h.targets[name] = traffic.NewTimeline(now.Add(-recordingInterval))
		}
		lag, isKnown := h.targetLags[name]
		if !isKnown {
			lag = traffic.Unknown
		}
		h.targets[name].Note(now, 0, lag)
	}
}

// countWrittenRows returns how many rows the tasks of a pipeline on this worker have stored since the last call.
func (h *history) countWrittenRows(p topics.Pipeline, tasks []traffic.Task) (rows int64) {
	counters := map[api.TaskID]float64{}
	for _, task := range tasks {
		counter := task.Reported[writtenRowsMetric] + task.Reported[deletedRowsMetric]
		if counter == 0 || p.Connectors[task.Connector] == nil {
			continue
		}

		id := api.TaskID{Connector: task.Connector, Task: task.ID}
		before := h.counters[id]
		if counter < before { // the task has restarted
			before = 0
		}
		rows, counters[id] = rows+int64(counter-before), counter
	}

	h.counters = counters
	return rows
}

func (r *recorder) historyOf(p topics.Pipeline) *history {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.histories[p.ID] == nil {
		r.histories[p.ID] = &history{
			loaded:  traffic.NewTimeline(time.Now()),
			written: traffic.NewTimeline(time.Now()),
			targets: map[string]*traffic.Timeline{},
		}
	}
	return r.histories[p.ID]
}

func (r *recorder) countLoadedRows(p topics.Pipeline, rows int64) {
	h := r.historyOf(p)

	r.mu.Lock()
	defer r.mu.Unlock()
	h.loadedRows += rows
}

// PipelineSeries returns the part of a pipeline's history that this worker has.
func (r *recorder) PipelineSeries(ctx context.Context, name string, span traffic.Span) (series api.PipelineSeries, err error) {
	p, err := r.pipelines.find(ctx, name, access.Describe)
	if err != nil {
		return series, err
	}

	h, now := r.historyOf(p), time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()

	written := h.written.Points(span, now)
	for i, point := range h.loaded.Points(span, now) {
		series.Times = append(series.Times, point.At.Unix())
		series.Delay = append(series.Delay, plotted(point, point.Delay))
		series.Written = append(series.Written, plotted(point, written[i].In))
		series.Loaded = append(series.Loaded, plotted(point, point.In))
	}

	series.TargetDelays = map[string][]*float64{}
	for name := range p.File.Targets {
		delays := make([]*float64, len(series.Times)) // another worker may know them
		if timeline := h.targets[name]; timeline != nil {
			for i, point := range timeline.Points(span, now) {
				delays[i] = plotted(point, point.Delay)
			}
		}
		series.TargetDelays[name] = delays
	}
	return series, nil
}

// plotted returns a value at a point in time, or nil if it is not known.
func plotted(point traffic.Point, value float64) *float64 {
	if !point.IsKnown || value == traffic.Unknown {
		return nil
	}
	return new(math.Round(value*1000) / 1000)
}
