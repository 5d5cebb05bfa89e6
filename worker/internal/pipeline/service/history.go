package service

import (
	"context"
	"maps"
	"math"
	"sync"
	"time"

	"github.com/penstockio/penstock/access"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/rest/api"
	"github.com/penstockio/penstock/runtime/traffic"
	"github.com/penstockio/penstock/worker/topics"
)

const (
	recordingInterval = time.Second

	// A status is expensive with many tables. So the lag is looked up again only after this multiple of the time that it took.
	lagLookupPause = 50
)

// recorder keeps a day of each pipeline in memory, for the plots of the console. Every worker records the rows that it loads, and the
// leader also records the lag.
type recorder struct {
	*environment
	pipelines *editor

	mu        sync.Mutex
	histories map[string]*history // by the id of the pipeline
}

type history struct {
	// These are protected by recorder.mu.
	timeline   *traffic.Timeline
	loadedRows int64 // since the last entry of the timeline

	// These belong to recordHistories.
	lagSeconds float64
	lagIsDue   time.Time
}

// recordHistories works until ctx ends.
func (r *recorder) recordHistories(ctx context.Context) {
	for wait.Sleep(ctx, recordingInterval) {
		ids := map[string]bool{}
		for _, name := range r.configs.PipelineNames() {
			if p, exists := r.configs.Pipeline(name); exists {
				ids[p.ID] = true
				r.record(p)
			}
		}

		r.mu.Lock()
		maps.DeleteFunc(r.histories, func(id string, _ *history) bool { return !ids[id] })
		r.mu.Unlock()
	}
}

func (r *recorder) record(p topics.Pipeline) {
	h := r.historyOf(p)
	if began := time.Now(); !r.herder.Leads() {
		h.lagSeconds = traffic.Unknown
	} else if began.After(h.lagIsDue) {
		h.lagSeconds = float64(r.pipelines.describePipeline(p).LagMillis) / 1000
		h.lagIsDue = began.Add(min(lagLookupPause*time.Since(began), time.Minute))
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	h.timeline.Note(time.Now(), h.loadedRows, h.lagSeconds)
	h.loadedRows = 0
}

func (r *recorder) historyOf(p topics.Pipeline) *history {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.histories[p.ID] == nil {
		r.histories[p.ID] = &history{timeline: traffic.NewTimeline(time.Now())}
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
	ofTasks := r.runtime.Traffic().Points(connectorsOf(p), span, now)
	r.mu.Lock()
	points := h.timeline.Points(span, now)
	r.mu.Unlock()

	for i, point := range points {
		shown := func(value float64) *float64 {
			if !point.IsKnown || value == traffic.Unknown {
				return nil
			}
			return new(math.Round(value*1000) / 1000)
		}
		series.Times = append(series.Times, point.At.Unix())
		series.Delay = append(series.Delay, shown(point.Delay))
		series.Out = append(series.Out, shown(ofTasks[i].Out))
		series.Loaded = append(series.Loaded, shown(point.In))
	}
	return series, nil
}
