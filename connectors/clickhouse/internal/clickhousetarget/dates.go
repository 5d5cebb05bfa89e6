package clickhousetarget

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/clickhouse/internal/server"
)

// Current servers hold the years 0 to 9999, and older ones 1900 to 2299. A date beyond those becomes the nearest one. That must
// not happen in a key, where it would merge rows. So a key gets the number of its date as it is, which all servers store and
// compare, although they show it as another date.

// readYears asks the server once which years it holds.
func (t *Target) readYears(ctx context.Context) error {
	if t.years.Load() != nil {
		return nil
	}
	rows, err := t.client.Query(ctx, "SELECT ifNull(toString(toDate32OrNull('9999-12-31')), ''), "+
		"ifNull(toString(toDateTime64OrNull('9999-12-31 00:00:00', 6, 'UTC')), '')")
	if err != nil {
		return fmt.Errorf("asking which dates the server holds: %w", err)
	}

	isKept := func(column int) bool { return len(rows) > 0 && strings.HasPrefix(rows[0][column], "9999-12-31") }
	t.years.Store(&years{hasAllDates: isKept(0), hasAllTimestamps: isKept(1)})
	return nil
}

// years says which types hold all years from 0 to 9999.
type years struct{ hasAllDates, hasAllTimestamps bool }

// The parts of a fidelity.
const (
	exactKeys     = "exact keys"
	allDates      = "all dates"
	allTimestamps = "all timestamps"
)

// holdsAllYears reports whether the server holds those of a kind, and returns the part of a fidelity that says so.
func (t *Target) holdsAllYears(k table.Kind) (holds bool, part string) {
	known := t.years.Load()
	if k == table.Date {
		return known != nil && known.hasAllDates, allDates
	}
	return known != nil && known.hasAllTimestamps, allTimestamps
}

// limitsOfDates returns the limits of a column with dates or timestamps.
func (t *Target) limitsOfDates(c replica.Column) table.Limits {
	limits := server.Limits
	if holds, _ := t.holdsAllYears(c.Type.Kind); holds {
		limits = table.Limits{MaxYear: 9999}
	}
	limits.OnlyShowsYears, limits.OnlyMicroseconds = c.IsKey, c.Type.IsInstantText()
	return limits
}

// Fidelity implements [replica.Auditor].
func (t *Target) Fidelity() string {
	parts := []string{exactKeys}
	for _, k := range []table.Kind{table.Date, table.Timestamp} {
		if holds, part := t.holdsAllYears(k); holds {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ", ")
}

// Audit implements [replica.Auditor]. It looks for the dates that others were replaced with, also in rows that are deleted: a
// delete may have hit another row with the same replacement.
func (t *Target) Audit(ctx context.Context, of *replica.Table, fidelity string) (*replica.Finding, error) {
	for _, c := range of.Columns {
		holds, part := t.holdsAllYears(c.Type.Kind)
		if c.IsKey {
			holds, part = true, exactKeys
		}
		if !c.Type.Kind.HasDate() || c.Role != "" || !holds || strings.Contains(fidelity, part) {
			continue
		}

		replacements := "'1900-01-01', '2299-12-31'"
		if c.Type.Kind != table.Date {
			replacements = "'1900-01-01 00:00:00', '2299-12-31 23:59:59.999999'"
		}
		if c.Type.Unit == time.Nanosecond {
			replacements = "'1900-01-01 00:00:00', '2261-12-31 23:59:59.999999'"
		}

		found, err := t.client.Search(ctx, fmt.Sprintf("FROM %s WHERE %s IN (%s)", t.client.Table(nameOf(of)), server.Quote(c.Name), replacements))
		switch {
		case server.IsMissingTable(err), server.IsMissingColumn(err): // the next write notices that
		case err != nil:
			return nil, err
		case found:
			text := "column " + c.Name + " may have dates before 1900 or after 2299 that were replaced"
			return &replica.Finding{Code: table.CodeDateOutOfRange, Text: text}, nil
		}
	}
	return nil, nil
}
