package traffic

import "time"

// Span is a time for which a history is kept.
type Span int

// The spans.
const (
	FiveMinutes Span = iota
	Hour
	Day
)

// resolutions has the number of points of each span, and the time that each stands for.
var resolutions = [...]struct {
	points int64
	step   time.Duration
}{FiveMinutes: {150, 2 * time.Second}, Hour: {360, 10 * time.Second}, Day: {720, 2 * time.Minute}}

// settling is how long after the end of a step readings may still add to it.
const settling = 1200 * time.Millisecond

// Point is the traffic during one step.
type Point struct {
	At      time.Time // when the step ended
	IsKnown bool      // a task was running
	In, Out float64   // records a second of sources, and of sinks
	Skipped float64   // records a second
	Lag     float64
	Delay   float64 // the largest one, or Unknown
}

// cell is a point as it is stored. It has numbers of records, not rates.
type cell struct {
	records, skipped, lag, delay float32
}

var emptyCell = cell{records: Unknown}

// history has a ring of cells for each span. A step is identified by its number since 1970.
type history struct {
	isSink bool
	rings  [len(resolutions)]ring
}

type ring struct {
	cells    []cell
	lastStep int64
}

func newHistory(isSink bool) *history {
	h := &history{isSink: isSink}
	for span, resolution := range resolutions {
		h.rings[span].cells = make([]cell, resolution.points+2) // with the steps that are not complete
	}
	return h
}

func stepOf(t time.Time, span Span) int64 { return t.UnixNano() / int64(resolutions[span].step) }

// add notes what has happened between two readings. If a step has ended between them, it gets its share of the records.
// Otherwise a steady flow would be drawn with teeth.
func (h *history) add(from, to time.Time, c cell) {
	for span := range Span(len(h.rings)) {
		r, step, later := &h.rings[span], stepOf(to, span), c

		if boundary := time.Unix(0, step*int64(resolutions[span].step)); from.Before(boundary) {
			share, earlier := float32(min(boundary.Sub(from).Seconds()/to.Sub(from).Seconds(), 1)), c
			earlier.records, earlier.skipped = c.records*share, c.skipped*share
			later.records, later.skipped = c.records-earlier.records, c.skipped-earlier.skipped
			r.add(step-1, earlier)
		}
		r.add(step, later)
	}
}

func (r *ring) add(step int64, c cell) {
	size := int64(len(r.cells))
	for next := max(r.lastStep+1, step-size+1); next <= step; next++ {
		r.cells[next%size] = emptyCell
	}
	r.lastStep = max(r.lastStep, step)

	if !r.has(step) { // the clock was set back
		return
	}
	if old := r.cells[step%size]; old != emptyCell {
		c.records, c.skipped, c.delay = c.records+old.records, c.skipped+old.skipped, max(c.delay, old.delay)
	}
	r.cells[step%size] = c
}

func (r *ring) has(step int64) bool {
	return r.lastStep-int64(len(r.cells)) < step && step <= r.lastStep
}

// emptyPoints returns the points of the steps that are complete at a time.
func emptyPoints(span Span, end time.Time) []Point {
	resolution := resolutions[span]
	points := make([]Point, resolution.points)
	first := stepOf(end.Add(-settling), span) - resolution.points
	for i := range points {
		points[i] = Point{At: time.Unix(0, (first+int64(i)+1)*int64(resolution.step)), Delay: Unknown}
	}
	return points
}

func (h *history) addTo(points []Point, span Span) {
	r, seconds := &h.rings[span], resolutions[span].step.Seconds()
	first := stepOf(points[0].At, span) - 1
	for i := range points {
		step := first + int64(i)
		c := r.cells[step%int64(len(r.cells))]
		if !r.has(step) || c == emptyCell {
			continue
		}

		p := &points[i]
		if h.isSink {
			p.Out += float64(c.records) / seconds
		} else {
			p.In += float64(c.records) / seconds
		}
		p.Skipped += float64(c.skipped) / seconds
		p.Lag += float64(c.lag)
		p.Delay, p.IsKnown = max(p.Delay, float64(c.delay)), true
	}
}
