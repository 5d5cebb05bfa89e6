package dateformat

import "time"

const (
	secondsPerDay     = 24 * 60 * 60
	daysPerFourYears  = 4*365 + 1
	firstGregorianDay = -141427 // 15 October 1582, in days since 1970

	// The Julian calendar repeats every four years. Its days are found by moving them into four years in which Go's
	// calendar has the same leap day, and is ahead by a known number of days.
	referenceYear = 1970
	julianLag     = 13
)

// date is a day in Java's calendar. The year before 1 is 0.
type date struct {
	year  int
	month time.Month
	day   int
}

// dateOf returns the date for a number of days since 1970.
func dateOf(days int64) date {
	var cycles int64
	if days < firstGregorianDay {
		cycles = floorDivide(days, daysPerFourYears)
		days -= cycles*daysPerFourYears + julianLag
	}
	year, month, day := time.Unix(days*secondsPerDay, 0).UTC().Date()
	return date{year: year + 4*int(cycles), month: month, day: day}
}

// days returns the number of days since 1970. Month and day may be out of their ranges.
func (d date) days() int64 {
	if days := d.gregorianDays(); days >= firstGregorianDay {
		return days
	}
	cycles := floorDivide(int64(d.year-referenceYear), 4)
	d.year -= 4 * int(cycles)
	return d.gregorianDays() + cycles*daysPerFourYears + julianLag
}

func (d date) gregorianDays() int64 {
	return time.Date(d.year, d.month, d.day, 0, 0, 0, 0, time.UTC).Unix() / secondsPerDay
}

func (d date) dayOfYear() int {
	return int(d.days()-date{year: d.year, month: time.January, day: 1}.days()) + 1
}

// yearOfEra returns a year as it is written, before or after Christ.
func (d date) yearOfEra() int { return max(d.year, 1-d.year) }

func floorDivide(a, b int64) int64 {
	if a%b < 0 {
		return a/b - 1
	}
	return a / b
}
