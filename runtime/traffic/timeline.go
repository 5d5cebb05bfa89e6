package traffic

import "time"

// Timeline is the history of something that is not a task, such as a pipeline. Its records are shown as [Point.In]. It is not
// safe for concurrent use.
type Timeline struct {
	history *history
	last    time.Time
}

// NewTimeline returns an empty timeline that begins at a time.
func NewTimeline(start time.Time) *Timeline {
	return &Timeline{history: newHistory(false), last: start}
}

// Note adds the records that were counted since the last call, and the present delay in seconds or Unknown. It should be called
// about once a second.
func (t *Timeline) Note(now time.Time, records int64, delay float64) {
	t.history.add(t.last, now, cell{records: float32(records), delay: float32(delay)})
	t.last = now
}

// Points returns the history over a span that ends at a time, the oldest point first.
func (t *Timeline) Points(span Span, end time.Time) []Point {
	points := emptyPoints(span, end)
	t.history.addTo(points, span)
	return points
}
