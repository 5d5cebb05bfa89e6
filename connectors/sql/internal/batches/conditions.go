package batches

import (
	"fmt"

	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/cells"
	"github.com/penstockio/penstock/connectors/sql/internal/statements"
)

const codeCalendar = "calendar-unknown"

func (b *Batch) warnOfUnavailableValues(c *Change) {
	b.Status.Set(c.Table.NeedsResync(table.CodeUnavailable, b.RecordOf(c).Original.Topic,
		"table %s has new rows without their values of %.100s, which the source has left out. Have its database log whole rows "+
			"(MySQL: binlog_row_image=FULL; PostgreSQL: REPLICA IDENTITY FULL), and resync the table", c.Table.Name, c.lacks))
}

func (b *Batch) warnOfCalendar(target *catalog.Table, e *cells.Encoder) {
	assumed := "PROLEPTIC_GREGORIAN"
	if e.Field().IsJulian {
		assumed = "LEGACY"
	}
	b.Status.Set(target.DataLoss(codeCalendar, e.Column().Name,
		"column %s of table %s gets dates before 1582, which are some days off unless their source has the calendar %s. "+
			"Set date.calendar.system as in the source", e.Column().Name, target.Name, assumed))
}

// Rounding says which column would round a number of the change. It returns "" if none would.
func (c *Change) Rounding() string {
	if len(c.rounded) == 0 || c.Verb == statements.Remove {
		return ""
	}
	column := c.rounded[0]
	return fmt.Sprintf("column %s of table %s has the type %s, and would round a number with more digits. To keep it, give the "+
		"column a wider type", column.Name, c.Table.Name, column.Declaration)
}

// WarnOfRounding is called for a batch that is committed.
func (b *Batch) WarnOfRounding() {
	warned := map[*cells.Column]bool{}
	for i := range b.Changes {
		c := &b.Changes[i]
		for _, column := range c.rounded {
			if c.Err == nil && c.Verb != statements.Remove && !warned[column] {
				warned[column] = true
				b.Status.Set(c.Table.DataLoss(table.CodeValueRounded, column.Name,
					"column %s of table %s has the type %s, and rounds numbers with more digits. Give it a wider type, "+
						"and write the records again",
					column.Name, c.Table.Name, column.Declaration))
			}
		}
	}
}
