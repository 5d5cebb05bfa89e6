package elasticsearch

import (
	"strconv"
	"testing"
	"time"
)

func TestTimesAreWrittenAsPackageTimeWritesThem(t *testing.T) {
	for year := 0; year <= 9999; year += 101 {
		for _, nanos := range []int{0, 1, 1000, 120_000_000, 999_999_999} {
			at := time.Date(year, time.Month(1+year%12), 1+year%28, year%24, year%60, year%59, nanos, time.UTC)
			for kind, layout := range map[kind]string{kindDate: time.DateOnly, kindNanos: time.RFC3339Nano} {
				got := string((&node{kind: kind}).appendISO(nil, at))

				if want := strconv.Quote(at.Format(layout)); got != want {
					t.Errorf("got %s, want %s", got, want)
				}
			}
		}
	}
}
