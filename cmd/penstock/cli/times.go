package cli

import (
	"time"

	"github.com/penstockio/penstock/rest/api"
)

const timeForms = "a time such as 2026-11-29T10:00, or an age such as 90m"

// parseTime parses a time or an age. A time without a zone is local.
func parseTime(text string) (t time.Time, ok bool) {
	if age, err := time.ParseDuration(text); err == nil && age > 0 {
		return time.Now().Add(-age), true
	}
	return parseDate(text)
}

// parseLaterTime parses a time, or a delay from now on.
func parseLaterTime(text string) (t time.Time, ok bool) {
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

// parseDestination returns the value of --to as a worker expects it.
func parseDestination(text string) (string, error) {
	if text == api.Earliest || text == api.Latest {
		return text, nil
	}
	if t, ok := parseTime(text); ok {
		return t.Format(time.RFC3339Nano), nil
	}
	return "", usageErrorf("--to must be earliest, latest, %s, not %q", timeForms, text)
}
