package service

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/access"
	"github.com/penstockio/penstock/rest/api"
)

func (r *recorder) recordEvents(h *history, status api.PipelineStatus) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h.events.Observe(status, time.Now())
}

// TableEvents returns what this worker has seen happen to the tables of a pipeline while it was the leader, the latest first.
// Without a name, it returns the events of all pipelines that the caller may see.
func (r *recorder) TableEvents(ctx context.Context, name string) ([]api.TableEvent, error) {
	names := []string{name}
	if name == "" {
		names = r.configs.PipelineNames()
	}

	events := []api.TableEvent{}
	for _, each := range names {
		p, err := r.pipelines.find(ctx, each, access.Describe)
		if err != nil && name != "" {
			return nil, err
		} else if err != nil {
			continue
		}

		h := r.historyOf(p)
		r.mu.Lock()
		events = append(events, h.events.Events()...)
		r.mu.Unlock()

		slices.SortStableFunc(events, func(a, b api.TableEvent) int { return b.At.Compare(a.At) })
		events = events[:min(len(events), api.MaxTableEvents)]
	}
	return events, nil
}
