package scopes

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Condition returns SQL that selects exactly the rows in which an expression has one of the filter's Values. Only PostgreSQL's
// dialect differs from the others. The session must have the time zone UTC, since most times are written without a zone.
func (f *Filter) Condition(dialect, expression string) string {
	compare := func(operator string, n int64) string {
		// The operator is qualified. Otherwise a user of the database could put an operator of their own on the search path,
		// and have it run with the pipeline's privileges.
		if dialect == tablestream.PostgreSQL {
			operator = "OPERATOR(pg_catalog." + operator + ")"
		}
		return expression + " " + operator + " " + f.literal(dialect, n)
	}

	var choices []string
	for _, s := range f.Spans {
		var limits []string
		if s[0] > math.MinInt64 {
			limits = append(limits, compare(">=", s[0]))
		}
		if s[1] < math.MaxInt64 {
			limits = append(limits, compare("<", s[1]+1))
		}
		choices = append(choices, cmp.Or(strings.Join(limits, " AND "), expression+" IS NOT NULL"))
	}
	if f.HasNull {
		choices = append(choices, expression+" IS NULL")
	}
	return "(" + cmp.Or(strings.Join(choices, " OR "), "FALSE") + ")"
}

// lastTimestamp is the highest value of a TIMESTAMP in any version of MySQL or MariaDB.
const lastTimestamp = math.MaxUint32*1_000_000 + 999_999

// WithinTimestamp returns the filter for a column whose type is MySQL's TIMESTAMP. It lacks the spans that begin after all values
// of that type. The optimizer takes a comparison with such a time to be always true, and would then scan the whole table.
func (f *Filter) WithinTimestamp() *Filter {
	narrow := *f
	narrow.Spans = slices.DeleteFunc(slices.Clone(f.Spans), func(s tablestream.Span) bool { return s[0] > lastTimestamp })
	return &narrow
}

func (f *Filter) literal(dialect string, n int64) string {
	switch at, kind := time.UnixMicro(n).UTC(), f.Type.Kind; {
	case kind == table.Date:
		return "'" + at.Format(time.DateOnly) + "'"
	case kind == table.Instant && dialect == tablestream.PostgreSQL:
		return "'" + at.Format(time.RFC3339) + "'"
	case kind.HasDate():
		return "'" + at.Format(time.DateTime) + "'"
	}
	return strconv.FormatInt(n, 10)
}
