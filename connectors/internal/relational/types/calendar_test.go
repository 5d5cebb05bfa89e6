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

func TestDaysOfDistantYearsAgreeWithPackageTime(t *testing.T) {
	for year := -5_900_000; year <= 5_900_000; year += 97 {
		for _, date := range []DateTime{{Year: year, Month: 2, Day: 28}, {Year: year, Month: 3, Day: 1}} {
			if want := date.Time().Unix() / 86400; date.days() != want {
				t.Fatalf("%+v is day %d, want %d", date, date.days(), want)
			}
		}
	}
}
