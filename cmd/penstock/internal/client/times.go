package client

import (
	"time"

	"github.com/penstockio/penstock/cmd/penstock/internal/exit"
	"github.com/penstockio/penstock/rest/api"
)

// TimeForms describes the accepted forms of a time, for the help of flags.
const TimeForms = "a time such as 2026-11-29T10:00, or an age such as 90m"

// ParseTime parses a time or an age. A time without a zone is local.
func ParseTime(text string) (t time.Time, ok bool) {
	if age, err := time.ParseDuration(text); err == nil && age > 0 {
		return time.Now().Add(-age), true
	}
	return parseDate(text)
}

// ParseLaterTime parses a time, or a delay from now on.
func ParseLaterTime(text string) (t time.Time, ok bool) {
	if delay, err := time.ParseDuration(text); err == nil {
		return time.Now().Add(delay), true
	}
	return parseDate(text)
}

func parseDate(text string) (t time.Time, ok bool) {
	layouts := []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly}
	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, text, time.Local); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}

// ParseDestination returns the value of --to as a worker expects it.
func ParseDestination(text string) (string, error) {
	if text == api.Earliest || text == api.Latest {
		return text, nil
	}
	if t, ok := ParseTime(text); ok {
		return t.Format(time.RFC3339Nano), nil
	}
	return "", exit.UsageErrorf("--to must be earliest, latest, %s, not %q", TimeForms, text)
}

// PreciseTime is RFC 3339 with milliseconds.
const PreciseTime = "2006-01-02T15:04:05.000Z07:00"

// TimeUnlessZero formats a time, or returns "" for the zero time.
func TimeUnlessZero(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Format(PreciseTime)
}
