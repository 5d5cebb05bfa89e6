package pipelineclient

import (
	"testing"
	"time"
)

func TestOnlySlowStatusesInARowDelayTheNext(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	pacer := statusPacer{began: now}

	for i, step := range []struct{ took, want time.Duration }{
		{took: time.Second, want: 0},
		{took: time.Millisecond, want: 0},
		{took: 100 * time.Millisecond, want: 0},
		{took: 200 * time.Millisecond, want: 1180 * time.Millisecond},
		{took: time.Second, want: 2380 * time.Millisecond},
		{took: time.Second, want: 5 * time.Second},
	} {
		shortest, longest := pacer.pauses(now, now.Add(step.took))

		if shortest != step.want || longest < max(shortest, 20*time.Millisecond) {
			t.Errorf("after status %d the pause is %v to %v, want it to begin at %v", i, shortest, longest, step.want)
		}
	}
}
