package types

import (
	"testing"
	"time"
)

func TestDaysAgreeWithPackageTime(t *testing.T) {
	for date := time.Date(0, 1, 1, 0, 0, 0, 0, time.UTC); date.Year() <= 9999; date = date.Add(day) {
		if got := DateTimeOf(date); !got.IsValid() || got.days() != date.Unix()/86400 {
			t.Fatalf("%v is %+v, day %d", date, got, got.days())
		}
	}
}
