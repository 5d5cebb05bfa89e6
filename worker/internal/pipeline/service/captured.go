package service

import (
	"context"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// storeCaptures keeps in the status topic up to when the source of each pipeline has captured all changes, until ctx ends. Otherwise
// a restart would reset the lag of a source that is down. Only the leader has measurements, so only the leader writes.
func (s *flowSet) storeCaptures(ctx context.Context) {
	for wait.Sleep(ctx, maintenanceInterval) {
		for _, name := range s.configs.PipelineNames() {
			if err := s.storeCapture(ctx, name); err != nil && ctx.Err() == nil {
				s.log.Debug("storing how far the source of a pipeline was read failed, trying again", "pipeline", name, "error", err)
			}
		}
	}
}

func (s *flowSet) storeCapture(ctx context.Context, name string) error {
	source := sourceOf(name)
	until, isDue := s.lagsOf(source).CaptureToStore(s.statuses.CapturedUntil(source))
	if p, exists := s.configs.Pipeline(name); !isDue || !exists || p.IsDeleting {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return s.statuses.PutCapturedUntil(ctx, source, until)
}
