package stats

import (
	"math"
	"slices"
)

// Median returns the median of the values, or NaN if there are none. For an even number of values, it returns the mean
// of the two in the middle. It does not modify the slice.
func Median(values []float64) float64 {
	n := len(values)
	if n == 0 {
		return math.NaN()
	}

	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}
