package traffic

import (
	"math"
	"slices"
	"testing"
	"time"
)

// flow notes a reading each second, at an odd time within it, and returns the time of the last one.
func flow(m *Meter, start time.Time, seconds int, rate uint64, lag int64) time.Time {
	m.recent[0].At = start
	for i := range seconds {
		start = start.Add(time.Second + time.Duration(i%3-1)*time.Millisecond)
		m.Note(Reading{At: start, Records: uint64(i+1) * rate, Lag: lag, Delay: Unknown})
	}
	return start
}

var noon = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

func TestASteadyFlowIsDrawnAsALine(t *testing.T) {
	var s Store
	flow(s.Sink("out", 0), noon, 400, 1000, 7)
	end := flow(s.Source("in", 0), noon.Add(400*time.Millisecond), 400, 500, Unknown)

	for _, p := range s.Points([]string{"in", "out"}, FiveMinutes, end) {
		if !p.IsKnown || math.Abs(p.In-500) > 2 || math.Abs(p.Out-1000) > 2 || p.Lag != 7 || p.Delay != Unknown {
			t.Fatalf("got %+v", p)
		}
	}
	for _, task := range s.Tasks() {
		if want := map[string]float64{"in": 500, "out": 1000}[task.Connector]; math.Abs(task.Rate-want) > 2 {
			t.Errorf("%s has the rate %v", task.Connector, task.Rate)
		}
	}
}

func TestTimesWithoutATaskAreUnknown(t *testing.T) {
	var s Store
	first := s.Sink("c", 0)
	end := flow(first, noon, 400, 10, 100)
	first.Close()
	end = flow(s.Sink("c", 0), end.Add(100*time.Second), 20, 10, 5)

	points := s.Points([]string{"c"}, FiveMinutes, end)

	unknown := slices.DeleteFunc(slices.Clone(points), func(p Point) bool { return p.IsKnown })
	if last := points[len(points)-1]; len(unknown) < 48 || len(unknown) > 50 || last.Lag != 5 {
		t.Errorf("%d points are unknown, and the last one is %+v", len(unknown), last)
	}
	if slices.ContainsFunc(s.Points([]string{"c"}, FiveMinutes, end.Add(time.Hour)), func(p Point) bool { return p.IsKnown }) {
		t.Error("old points are shown as new ones")
	}
}

func TestNothingStaysOfAConnector(t *testing.T) {
	var s Store
	m := s.Sink("c", 0)
	flow(m, noon, 3, 10, 100)

	m.Close()
	s.Forget("c")

	if left := len(s.meters) + len(s.lags) + len(s.histories); left > 0 {
		t.Errorf("%d entries are left", left)
	}
}
