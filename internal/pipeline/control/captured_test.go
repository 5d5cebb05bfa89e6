package control

import (
	"testing"
	"time"
)

// captureWorld stores the time of its source as the leader does.
type captureWorld struct {
	*lagWorld
	stored time.Time
	writes int
}

func (w *captureWorld) runFor(seconds int) {
	for range seconds {
		w.now = w.now.Add(time.Second)
		w.lags = MeasureLags(w.lags, w.flow, Backlogs{}, w.now, w.find)
		if until, isDue := w.lags.CaptureToStore(w.stored); isDue {
			w.stored, w.writes = until, w.writes+1
		}
	}
}

func TestANewLeaderCountsTheLagFromTheStoredCapture(t *testing.T) {
	w := captureWorld{lagWorld: newLagWorld(t)}

	w.runFor(70)
	w.flow.Source.IsUnreachable = true
	w.runFor(600)
	if w.writes != 4 {
		t.Errorf("the time was stored %d times, want three times while it advanced, and once afterwards", w.writes)
	}

	w.lags = ResumeLags(w.stored, w.now)
	w.expect(time.Minute, 11*time.Minute)
	w.flow.Source.IsUnreachable = false
	w.expect(time.Second, 0)
}

func TestASourceThatIsBehindIsStoredNoMoreOften(t *testing.T) {
	w := captureWorld{lagWorld: newLagWorld(t)}
	w.flow.Source.Log.Behind = time.Hour

	w.runFor(70)

	if w.writes != 3 {
		t.Errorf("the time was stored %d times in 70 seconds, want 3", w.writes)
	}
}

func TestTheStoredCaptureIsCorrectedWhenASourceTurnsOutToBeBehind(t *testing.T) {
	w := captureWorld{lagWorld: newLagWorld(t)}
	w.runFor(1)

	w.flow.Source.Log.Behind = time.Hour
	w.runFor(1)

	if want := w.now.Add(-time.Hour); !w.stored.Equal(want) {
		t.Errorf("the stored time is %v, want %v", w.stored, want)
	}
	if _, isDue := (Lags{}).CaptureToStore(w.stored); isDue {
		t.Error("a worker without a measurement would replace the stored time")
	}
}
