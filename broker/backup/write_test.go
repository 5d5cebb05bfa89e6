package backup

import "testing"

func TestEndsAreThoseOfOneMoment(t *testing.T) {
	// Both logs grow with each of the first looks at them. At each moment their ends are equal.
	for growingLooks := range int64(8) {
		now := int64(0)
		end := func() int64 {
			now++
			return min(now, growingLooks)
		}

		if main, cold := durableEnds(end, end); main != cold {
			t.Errorf("the main log is cut at moment %d, and the cold log at moment %d", main, cold)
		}
	}
}
