package polling

import (
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// cursorOf returns the cursor of the first rule that matches a table.
func (s *System) cursorOf(id sourcedb.TableID) pollspec.Cursor {
	for _, c := range s.spec.Cursors {
		if tablestream.Matches(c.Match, nameOf(id)) {
			return c
		}
	}
	return pollspec.Cursor{}
}

// cursorScan returns the table's own spelling of a cursor, and its scan. Both are zero if the table can't be read by that cursor.
func (t *Table) cursorScan(c pollspec.Cursor) (CursorScan, string) {
	names := t.columnNames()
	i := slices.Index(names, c.Column)
	if i < 0 {
		i = slices.IndexFunc(names, func(name string) bool { return strings.EqualFold(name, c.Column) })
	}

	scan, hasCursors := t.Scan.(CursorScan)
	if !hasCursors || i < 0 || c.Column == "" {
		return nil, ""
	}
	return scan, names[i]
}

// stepBack returns the value of a cursor that lies an overlap before another, in the same form. It returns a value that is neither
// a number nor a time as it is, so that only the rows which share it are read again.
func stepBack(value string, overlap int64) string {
	if match := decimalNumber.FindStringSubmatch(value); match != nil {
		n, _ := new(big.Rat).SetString(value) // the pattern has checked it
		return n.Sub(n, big.NewRat(overlap, 1)).FloatString(len(match[1]))
	}

	if at, layout, isTime := parseTime(value); isTime {
		earlier := time.Unix(max(at.Unix()-overlap, time.Time{}.Unix()), 0)
		return earlier.UTC().Format(layout) + value[len(layout):] // a fraction and a zone stay
	}
	return value
}

const layoutWithT = "2006-01-02T15:04:05"

// parseTime returns the time with which a value begins, without its fraction and its zone.
func parseTime(value string) (at time.Time, layout string, isTime bool) {
	for _, layout := range []string{time.DateTime, layoutWithT, time.DateOnly} {
		if at, err := time.Parse(layout, value[:min(len(value), len(layout))]); err == nil && len(value) >= len(layout) {
			return at, layout, true
		}
	}
	return at, "", false
}

func parseNumber(value string) (*big.Rat, bool) {
	if _, err := strconv.ParseFloat(value, 64); err != nil {
		return nil, false
	}
	return new(big.Rat).SetString(value)
}

var decimalNumber = regexp.MustCompile(`^-?(?:0|[1-9]\d{0,99})(?:\.(\d{1,99}))?$`)
