package pipeline

import (
	"testing"
	"time"
)

func TestANewLeaderCountsTheLagFromTheStoredCapture(t *testing.T) {
	w := newLagWorld(t)
	var stored time.Time
	writes := 0
	runFor := func(seconds int) {
		for range seconds {
			w.now = w.now.Add(time.Second)
			w.lags = MeasureLags(w.lags, w.flow, Backlogs{}, w.now, w.find)
			if until, isDue := w.lags.CaptureToStore(stored); isDue {
				stored, writes = until, writes+1
			}
		}
	}

	runFor(70)
	w.flow.Source.IsUnreachable = true
	runFor(600)
	if writes != 4 {
		t.Errorf("the time was stored %d times, want three times while it advanced, and once afterwards", writes)
	}

	w.lags = ResumeLags(stored, w.now)
	w.expect(time.Minute, 11*time.Minute)
	w.flow.Source.IsUnreachable = false
	w.expect(time.Second, 0)
}
