package polling

import (
	"context"
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/internal/pipeline/spec/pollspec"
)

// A round reads the rows from the cursor's last highest value on. It misses rows if writers use lower values than that, as they do
// after one outlier, or when their clock goes back. Each kind of cursor has a check against that:
//
//   - A time with a zone has no outliers, since the source leaves out those that are ahead of its clock.
//   - A time without a zone may be in any zone, so no clock tells an outlier. But no writer's clock is more than twelve hours behind
//     UTC. A round "looks back" that far whenever the cursor does not keep pace with the clock, and from time to time.
//   - A number has probes: the highest values below the part that the next round reads. One that rises shows a write there.
//   - Other values are only trusted if they look like ids that sort by time.
//
// As the last check, a comparison notes whether the cursor would have found the changed rows. If not, the table is compared in each
// round until the cursor would have found all changes of a round.

const codeCursorUnreliable = "cursor-unreliable"

const (
	maxBehindUTC      = 12 * time.Hour
	daylightSaving    = time.Hour
	roundsPerLookBack = 10
)

// cursorColumn is the cursor of an open table.
type cursorColumn struct {
	scan    CursorScan
	name    string
	overlap int64
	index   int // in a row
	schema  *connectapi.Schema
	typ     *table.Type
}

// cursorColumn returns nil if the table can't be read by the cursor.
func (t *Table) cursorColumn(c pollspec.Cursor) *cursorColumn {
	scan, name := t.cursorScan(c)
	if scan == nil {
		return nil
	}

	index := slices.Index(t.columnNames(), name)
	schema := t.Encoding.Described[index].Schema
	return &cursorColumn{
		scan:    scan,
		name:    name,
		overlap: c.Overlap,
		index:   index,
		schema:  schema,
		typ:     table.TypeOf(schema),
	}
}

// sortableID matches padded numbers, Unix times, compact dates with times, ULIDs, ObjectIds, and UUIDs of version 7.
var sortableID = regexp.MustCompile(`(?i)^(\D*0\d+|[12]\d{9,}(\.\d+)?|0[0-9a-z]{25}|[0-9a-f]{24}|[0-9a-f]{8}-[0-9a-f]{4}-7.{21})$`)

// isSortable reports whether values like a mark's can be expected to sort in the order of their writes. Random UUIDs do not, and
// neither do texts such as "31.01.2027", or "9" before "10".
func (c *cursorColumn) isSortable(m cursorMark) bool {
	_, _, isTime := parseTime(m.Value)
	isText := c.typ.Kind == table.String || c.typ.Kind == table.UUID
	return !isText || isTime || m.Value == "" || sortableID.MatchString(m.Value)
}

// lookBack returns the lowest value that a writer in any time zone may have used since a time. It is before the mark's overlap.
func (c *cursorColumn) lookBack(m cursorMark, since time.Time) string {
	at, layout, isTime := parseTime(m.Value)
	if !isTime || c.typ.Kind == table.Instant {
		return stepBack(m.Value, c.overlap)
	}

	seconds := max(int64(daylightSaving.Seconds()), at.Unix()-since.Add(-maxBehindUTC).Unix()) + c.overlap
	if layout == layoutWithT { // a text of the same day with a space sorts before it, so begin on the day before
		seconds = at.Unix() - time.Unix(at.Unix()-seconds, 0).Truncate(24*time.Hour).Unix() + 1
	}
	return stepBack(m.Value, seconds)
}

// keepsPace reports whether a time has advanced from one mark to the next as much as the clock has, within the overlap.
func (c *cursorColumn) keepsPace(last, next cursorMark, elapsed time.Duration) bool {
	from, _, _ := parseTime(last.Value)
	to, _, _ := parseTime(next.Value)
	return to.After(from) && (to.Sub(from)-elapsed).Abs().Seconds() <= float64(c.overlap)
}

// probe is the highest value of a numeric cursor below a limit.
type probe struct {
	Limit   string `json:"limit"`
	Highest string `json:"highest,omitempty"`
}

// takeProbes returns the probes below the highest value. Each steps over one more possible outlier, and the last over all values of
// a finer unit. Without an index each probe scans the table, so there are fewer.
func (c *cursorColumn) takeProbes(ctx context.Context, highest string) (probes []probe, _ error) {
	const stepsWithIndex = 3

	prober, canProbe := c.scan.(CursorProber)
	if !canProbe || !decimalNumber.MatchString(highest) {
		return nil, nil
	}
	n, _ := parseNumber(highest)
	steps := 1
	if isIndexed, err := c.scan.IsIndexed(ctx, c.name); err != nil {
		return nil, err
	} else if isIndexed {
		steps = stepsWithIndex
	}

	add := func(limit string) (err error) {
		highest, err = prober.HighestBelow(ctx, c.name, limit)
		probes = append(probes, probe{limit, highest})
		return err
	}
	for range steps {
		if err := add(stepBack(highest, c.overlap)); err != nil || highest == "" {
			return probes, err
		}
	}

	if half := n.Quo(n, big.NewRat(2, 1)).FloatString(0); c.isBelow(half, highest) {
		if err := add(half); err != nil {
			return nil, err
		}
	}
	return probes, nil
}

// hasRisen reports whether a row was written below the limit of a probe.
func (c *cursorColumn) hasRisen(ctx context.Context, probes []probe) (bool, error) {
	prober, canProbe := c.scan.(CursorProber)
	if !canProbe {
		return false, nil
	}

	for _, p := range probes {
		highest, err := prober.HighestBelow(ctx, c.name, p.Limit)
		if err != nil {
			return false, err
		}
		if highest != "" && (p.Highest == "" || c.isBelow(p.Highest, highest)) {
			return true, nil
		}
	}
	return false, nil
}

// isBelow reports whether the source sorts one value of the cursor before another.
func (c *cursorColumn) isBelow(a, b string) bool {
	x, isNumber := parseNumber(a)
	y, isOtherNumber := parseNumber(b)
	from, _, isTime := parseTime(a)
	to, _, isOtherTime := parseTime(b)

	switch {
	case c.typ.Kind == table.String:
	case isNumber && isOtherNumber:
		return x.Cmp(y) < 0
	case isTime && isOtherTime:
		return from.Before(to)
	}
	return a < b
}

// cursorAudit counts the changed rows of a comparison that a read from some value on would have found and missed.
type cursorAudit struct {
	cursor        *cursorColumn
	lowest        string
	found, missed int
}

func (a *cursorAudit) add(row *sourcedb.Row) {
	c := a.cursor
	in := connectapi.NewReader(row.Value(c.index))
	if value := in.Value(c.schema); value.IsNull() || c.isBelow(string(tablescan.AppendValue(nil, c.typ, value)), a.lowest) {
		a.missed++
	} else {
		a.found++
	}
}

// showCursorProblem sets or clears the condition of a table's cursor, which may be nil. It names no value, since that may be masked.
func showCursorProblem(status *cdc.Status, id sourcedb.TableID, c *cursorColumn, p progress) {
	subject := connectapi.Subject{Table: id.String()}

	var problem string
	switch {
	case c != nil && !c.isSortable(p.Mark):
		problem = "has values that may not sort in the order of their writes, so each round reads all rows. Choose a column " +
			"with numbers, or with times such as 2027-01-31 10:00:00"
	case c != nil && !p.MissedAt.IsZero():
		problem = "has missed rows, which a comparison has found. Each round reads all rows until the cursor works again. Check " +
			"that each write sets the column, that no row has too high a value, and that overlap covers the longest transaction"
	default:
		status.Clear(codeCursorUnreliable, subject)
		return
	}

	status.Set(connectapi.Condition{
		Code:     codeCursorUnreliable,
		Subject:  subject,
		Severity: connectapi.SeverityWarning,
		Message:  fmt.Sprintf("the cursor %s of table %s %s", c.name, id, problem),
	})
}

// showUncheckedDeletes says since when the tables that a round has read by their cursors may have rows that the source has deleted.
func (t *task) showUncheckedDeletes() {
	var oldest time.Time
	count := 0
	for _, p := range t.catalog.tables {
		if !p.deletesAsOf.IsZero() {
			if count++; count == 1 || p.deletesAsOf.Before(oldest) {
				oldest = p.deletesAsOf
			}
		}
	}
	if count == 0 {
		t.driver.Status().Clear(pollspec.CodeDeletesUnchecked, connectapi.Subject{})
		return
	}

	t.driver.Status().Set(connectapi.Condition{
		Code:     pollspec.CodeDeletesUnchecked,
		Severity: connectapi.SeverityInfo,
		Message: fmt.Sprintf("the tables with a cursor were last checked for deleted rows at %s. The first round from %s on checks "+
			"them again (compare_every)", oldest.UTC().Format(time.RFC3339), oldest.Add(t.spec.CompareEvery).UTC().Format(time.RFC3339)),
	})
}
