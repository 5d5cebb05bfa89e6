package pipelines

import (
	"context"
	"time"
)

// learnTablesUntil is learnTables with a deadline. The job that follows reports what has not caught up.
func (s *session) learnTablesUntil(ctx context.Context, name string, deadline time.Time) error {
	limited, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()

	if err := s.learnTables(limited, name); limited.Err() == nil {
		return err
	}
	return ctx.Err()
}

// timeUntil returns the member within of a request.
func timeUntil(deadline time.Time) string {
	return max(time.Until(deadline).Round(time.Second), time.Second).String()
}
