package wait

import (
	"context"
	"time"
)

// Sleep waits for d, or until ctx ends. It reports whether the whole time has passed, so that a loop can be written as
//
//	for wait.Sleep(ctx, pause) { … }
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()

	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
