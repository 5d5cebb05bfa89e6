package load

import "time"

// No row of a range is written before the range's bounds are in a stored offset (I2). With the state in a bucket, storing an offset
// takes an upload, and a busy pipeline makes only one in two seconds. A usual range is copied in a fraction of that time, so the
// copiers would mostly wait. Each copier's ranges are therefore stretched until they take about stretchedTime. Like a wide range,
// such a range does not fit into its copier, and its transaction in the source waits for the targets.

const (
	stretchedTime = 10 * time.Second

	// These are multiples of a usual range.
	firstStretch = 4
	maxStretch   = 64
)

// stretchedRange is the last range of a load that a copier has got.
type stretchedRange struct {
	factor    int
	grantedAt time.Time
}

// nextStretch returns how many times longer than usual the range is that a copier gets now.
func (w *workerSet) nextStretch(l *load, copier copierID, now time.Time) int {
	if !w.settings.HasSlowOffsets || l.shared != nil || l.hasVectors() { // a shared snapshot stores no bounds, and a model is slower
		return 1
	}

	factor := firstStretch
	if last, exists := l.stretched[copier]; exists {
		const maxGrowth = 4
		growth := min(stretchedTime.Seconds()/now.Sub(last.grantedAt).Seconds(), maxGrowth)
		factor = min(max(int(float64(last.factor)*growth), 1), maxStretch)
	}

	if l.stretched == nil {
		l.stretched = map[copierID]stretchedRange{}
	}
	l.stretched[copier] = stretchedRange{factor, now}
	return factor
}
