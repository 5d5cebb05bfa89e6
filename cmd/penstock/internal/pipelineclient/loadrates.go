package pipelineclient

import (
	"fmt"
	"math"
	"time"
)

// loadRates works out how fast loads go, from the statuses that a command has seen.
type loadRates map[[2]string]loadSamples // by table and target

// loadSamples has the first and the last count of a load's rows that were seen to grow.
type loadSamples struct {
	first, last loadSample
	hasGrown    bool
}

type loadSample struct {
	rows int64
	at   time.Time
}

// next returns the rates after another status. A resync that waits for its turn shows the rows of the last load, so the
// measurement begins when the count grows.
func (l loadRates) next(rows []TableRow, now time.Time) loadRates {
	rates := loadRates{}
	for _, r := range rows {
		if !r.IsBeingLoaded() {
			continue
		}

		key, sample := [2]string{r.Name, r.Target}, loadSample{r.Rows, now}
		s, isKnown := l[key]
		switch {
		case !isKnown || r.Rows < s.last.rows:
			s = loadSamples{last: sample}
		case r.Rows > s.last.rows && !s.hasGrown:
			s = loadSamples{first: sample, last: sample, hasGrown: true}
		case r.Rows > s.last.rows:
			s.last = sample
		}
		rates[key] = s
	}
	return rates
}

// describe returns the rows of a table, and as far as they are known, the ranges and the average rate of its load, and the
// time that is left.
func (l loadRates) describe(r TableRow, now time.Time) string {
	return l.describeWithin(r, now, math.MaxInt)
}

// describeWithin is like describe for a limited width. The ranges give way first, and the time that is left never does.
func (l loadRates) describeWithin(r TableRow, now time.Time, width int) string {
	const minSpan = 2 * time.Second
	var ranges, speed, timeLeft string
	if r.ExpectedRanges > 1 {
		ranges = fmt.Sprintf(", %d of about %d ranges", r.Ranges, r.ExpectedRanges)
	}

	if s := l[[2]string{r.Name, r.Target}]; s.hasGrown && s.last.at.Sub(s.first.at) >= minSpan {
		rate := float64(s.last.rows-s.first.rows) / now.Sub(s.first.at).Seconds()
		speed = fmt.Sprintf(", %.0f rows/s", rate)
		if left := r.ExpectedRows - r.Rows; left > 0 {
			const maxSeconds = 1e9 // so that it fits into a duration
			timeLeft = fmt.Sprintf(", %s left", time.Duration(min(float64(left)/rate+1, maxSeconds))*time.Second)
		}
	}

	for _, details := range []string{ranges + speed, speed, ""} {
		if text := r.describeRows() + " rows" + details + timeLeft; len(text) <= width {
			return text
		}
	}
	return fmt.Sprint(r.Rows, " rows", timeLeft)
}
