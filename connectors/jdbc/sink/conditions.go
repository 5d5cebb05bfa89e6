package sink

import (
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/jdbc/sink/internal/cells"
)

// The codes of conditions that only this sink has.
const (
	codeUnlogged       = "table-unlogged"
	codeRowSecurity    = "row-level-security"
	codeConflictClause = "conflict-clause"
	codeAmbiguousKey   = "key-without-zone"
	codeCalendar       = "calendar-unknown"
	codeOffsetsReused  = "offsets-reused"
	codeNameShortened  = "table-name-shortened"
	codeKeysMerged     = "keys-merged" // the worker has it too, for what transforms merge
)

// warn reports that data in a table may be missing or wrong. The column may be empty.
func (t *task) warn(code string, target *knownTable, column, format string, args ...any) {
	t.Status.Set(dataLoss(code, connectapi.Subject{Table: target.name.String(), Column: column}, format, args...))
}

// warnWithResync is like warn, for what a resync of the source's table fixes.
func (t *task) warnWithResync(code string, target *knownTable, topic, format string, args ...any) {
	c := dataLoss(code, connectapi.Subject{Topic: topic, Table: target.name.String()}, format, args...)
	c.Remedy.Action = connectapi.ActionResync
	t.Status.Set(c)
}

func dataLoss(code string, subject connectapi.Subject, format string, args ...any) connectapi.Condition {
	return connectapi.Condition{
		Code:     code,
		Subject:  subject,
		Severity: connectapi.SeverityDataLoss,
		Message:  fmt.Sprintf(format, args...),
	}
}

func (t *task) warnOfUnavailableValues(c *change) {
	t.warnWithResync(table.CodeUnavailable, c.table, t.batch.recordOf(c).Original.Topic,
		"table %s has new rows without their values of %.100s, which the source has left out. Have its database log whole rows "+
			"(MySQL: binlog_row_image=FULL; PostgreSQL: REPLICA IDENTITY FULL), and resync the table", c.table.name, c.lacks)
}

func (t *task) warnOfOlderRows(target *knownTable, e *event, column, reason string) {
	c := table.OlderRows(target.name.String(), e.Record.Original.Topic, reason)
	c.Subject.Column = column
	t.Status.Set(c)
}

func (t *task) warnOfTruncation(target *knownTable, topic string) {
	t.Status.Set(dataLoss(table.CodeOutOfOrder, connectapi.Subject{Topic: topic, Table: target.name.String()},
		"table %s was truncated out of order with the records of another partition, so it lacks rows or has old ones. "+
			"Empty it, and resync it. A topic with one partition keeps the order", target.name))
}

// warnOfLostTable warns of a table that was created, although the connector had done something before.
func (t *task) warnOfLostTable(target *knownTable, topic, before string) {
	t.warnWithResync(table.CodeTargetLost, target, topic,
		"table %s did not exist and was created, although the connector had %s. Resync it, or reset the offsets", target.name, before)
}

func (t *task) warnOfUnwrittenRecords(tp connectapi.TopicPartition, committed int64) {
	t.Status.Set(dataLoss(table.CodeTopicRecreated, connectapi.Subject{Topic: tp.Topic},
		"topic %s was created again, and the database lacks its records below offset %d of partition %d. "+
			"Unless you have skipped them, refill the tables, as docs/connectors/jdbc-sink.md describes",
		tp.Topic, committed, tp.Partition))
}

func (t *task) warnOfReusedOffsets(tp connectapi.TopicPartition, stored int64) {
	t.Status.Set(dataLoss(codeOffsetsReused, connectapi.Subject{Topic: tp.Topic},
		"records below offset %d of topic %s, partition %d, are left out as written, but their timestamps are later "+
			"than that. If Kafka was restored from a backup, they are new: lower the stored offset, as "+
			"docs/connectors/jdbc-sink.md describes", stored, tp.Topic, tp.Partition))
}

func (t *task) warnOfCalendar(target *knownTable, e *cells.Encoder) {
	assumed := "PROLEPTIC_GREGORIAN"
	if e.Field().IsJulian {
		assumed = "LEGACY"
	}
	t.warn(codeCalendar, target, e.Column().Name, "column %s of table %s gets dates before 1582, which are some days off unless "+
		"their source has the calendar %s. Set date.calendar.system as in the source", e.Column().Name, target.name, assumed)
}

// warnOfRounding is called for a batch that is committed.
func (t *task) warnOfRounding() {
	warned := map[*cells.Column]bool{}
	for i := range t.batch.changes {
		c := &t.batch.changes[i]
		for _, column := range c.rounded {
			if c.err == nil && c.verb != remove && !warned[column] {
				warned[column] = true
				t.warn(table.CodeValueRounded, c.table, column.Name, "column %s of table %s has the type %s, and rounds numbers "+
					"with more digits. Give it a wider type, and write the records again", column.Name, c.table.name, column.Declaration)
			}
		}
	}
}
