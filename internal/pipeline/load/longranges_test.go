package load

import (
	"testing"
	"time"
)

func TestWithSlowOffsetsRangesAreStretchedToSomeSeconds(t *testing.T) {
	const uploadTime = 2 * time.Second
	for _, c := range []struct {
		hasSlowOffsets bool
		usualTime      time.Duration // of a range
		least, most    int
	}{
		{false, 200 * time.Millisecond, 1, 1},
		{true, 10 * time.Millisecond, maxStretch, maxStretch},
		{true, 200 * time.Millisecond, 35, 40},
		{true, 4 * time.Second, 2, 2},
		{true, time.Minute, 1, 1},
	} {
		w, l, now := workerSet{settings: Settings{HasSlowOffsets: c.hasSlowOffsets}}, &load{}, time.Now()

		factor := 0
		for range 10 {
			factor = w.nextStretch(l, copierID{}, now)
			now = now.Add(uploadTime + time.Duration(factor)*c.usualTime)
		}

		if factor < c.least || factor > c.most {
			t.Errorf("%+v: a range is %d times as long as usual", c, factor)
		}
	}
}
