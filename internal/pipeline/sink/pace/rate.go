package pace

import (
	"math"
	"slices"
	"time"
)

// rateWindow is long enough for two commits of each busy table.
const rateWindow = 2 * MaxInterval

// Rate measures how fast a total has grown in the last ten minutes. The zero value is ready to use.
type Rate struct{ samples []sample }

type sample struct {
	at    time.Time
	total int64
}

// PerMinute notes the total, and returns its growth a minute. It is 0 until it has been measured for a minute.
func (r *Rate) PerMinute(now time.Time, total int64) int64 {
	if len(r.samples) == 0 || now.Sub(r.samples[len(r.samples)-1].at) >= sampleInterval {
		r.samples = slices.DeleteFunc(r.samples, func(s sample) bool { return now.Sub(s.at) > rateWindow })
		r.samples = append(r.samples, sample{now, total})
	}

	first, last := r.samples[0], r.samples[len(r.samples)-1]
	if span := last.at.Sub(first.at); span >= time.Minute {
		return int64(math.Round(float64(last.total-first.total) / span.Minutes()))
	}
	return 0
}
