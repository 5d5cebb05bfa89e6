package alerts

import (
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/series"
)

// pointsInWindow is about how many values of a series are remembered.
const pointsInWindow = 20

type point struct {
	at    time.Time
	value float64
}

// histories holds the earlier values of series, the oldest first.
type histories map[historyKey][]point

type historyKey struct{ query, labels string }

// overTime returns a function of the values that each series of a metric has had in a window. compute gets at least two,
// of which the last is the present one. Unlike in Prometheus, a series that has ended has no result.
func overTime(
	of expr, window time.Duration, call func(Speed, string) string, compute func(Speed, []point) float64,
) expr {
	promQL := func(speed Speed) string { return call(speed, of.promQL(speed)+"["+speed.promQL(window)+"]") }

	return expr{
		metrics: of.metrics,
		promQL:  promQL,
		evaluate: func(r *round) (results []series.Sample) {
			query := promQL(r.speed)
			for _, s := range of.evaluate(r) {
				if points := r.remember(historyKey{query, s.Labels.Key()}, s.Value, r.speed.of(window)); len(points) > 1 {
					results = append(results, series.Sample{Labels: s.Labels, Value: compute(r.speed, points)})
				}
			}
			return results
		},
	}
}

// remember returns the values of a series in a window, with the present one.
func (r *round) remember(key historyKey, value float64, window time.Duration) []point {
	earlier := r.earlier[key]
	for len(earlier) > 0 && r.now.Sub(earlier[0].at) > window {
		earlier = earlier[1:]
	}

	points := append(slices.Clip(earlier), point{r.now, value})
	r.kept[key] = earlier
	if len(earlier) == 0 || r.now.Sub(earlier[len(earlier)-1].at) >= window/pointsInWindow {
		r.kept[key] = points
	}
	return points
}

// increase returns how much a counter of events has grown. Prometheus estimates that, so its result is rounded.
func increase(counter expr, window time.Duration) expr {
	return overTime(counter, window,
		func(_ Speed, values string) string { return "round(increase(" + values + "))" },
		func(_ Speed, points []point) float64 { return growth(points) })
}

// rate returns how much a counter has grown in a second.
func rate(counter expr, window time.Duration) expr {
	return overTime(counter, window,
		func(_ Speed, values string) string { return "rate(" + values + ")" },
		func(speed Speed, points []point) float64 { return growth(points) / speed.of(window).Seconds() })
}

// growth returns how much a counter has grown. If it falls, it has begun anew.
func growth(points []point) (sum float64) {
	for i, p := range points[1:] {
		if before := points[i].value; p.value >= before {
			sum += p.value - before
		} else {
			sum += p.value
		}
	}
	return sum
}

// delta returns how much a gauge has changed.
func delta(gauge expr, window time.Duration) expr {
	return overTime(gauge, window,
		func(_ Speed, values string) string { return "delta(" + values + ")" },
		func(_ Speed, points []point) float64 { return points[len(points)-1].value - points[0].value })
}

// predict returns the value that a gauge will have after some time, by the straight line that fits its values best.
func predict(gauge expr, window, after time.Duration) expr {
	call := func(speed Speed, values string) string {
		return fmt.Sprintf("predict_linear(%s, %v)", values, speed.of(after).Seconds())
	}

	return overTime(gauge, window, call, func(speed Speed, points []point) float64 {
		now, n := points[len(points)-1].at, float64(len(points))
		var meanX, meanY float64
		for _, p := range points {
			meanX += p.at.Sub(now).Seconds() / n
			meanY += p.value / n
		}

		var covariance, variance float64
		for _, p := range points {
			x := p.at.Sub(now).Seconds() - meanX
			covariance += x * (p.value - meanY)
			variance += x * x
		}
		return meanY + covariance/variance*(speed.of(after).Seconds()-meanX)
	})
}
