package sink

import (
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// maxWarnings limits how many warnings a task shows. Its status has no room for more.
const maxWarnings = 10

var metrics = []connectapi.Metric{
	{Name: "written", Unit: "records", Counter: true, Help: "Records that have inserted or updated a row."},
	{Name: "deleted", Unit: "records", Counter: true, Help: "Records that have deleted a row, or emptied a table."},
	{Name: "skipped_deletes", Unit: "records", Counter: true, Help: "Deletes without delete.enabled."},
	{Name: "skipped_truncations", Unit: "records", Counter: true, Help: "Truncate events without truncate.enabled."},
	{Name: "repeated", Unit: "records", Counter: true, Help: "Records that exactly_once has left out."},
	{Name: "transactions", Counter: true, Help: "Batches that were committed."},
}

// status is what a task shows to users.
type status struct {
	host     connectapi.SinkContext
	counts   map[string]float64 // by the name of the metric
	warnings []string           // all of them are lasting

	recovered int // see batch
}

// count adds a batch that is committed to the metrics.
func (s *status) count(b *batch) {
	var written, deleted float64
	for i := range b.changes {
		switch c := &b.changes[i]; {
		case c.err != nil:
		case c.verb == remove || c.verb == truncate:
			deleted++
		default:
			written++
		}
	}

	s.counts["written"] += written
	s.counts["deleted"] += deleted
	s.counts["skipped_deletes"] += float64(b.skippedDeletes)
	s.counts["skipped_truncations"] += float64(b.skippedTruncations)
	s.counts["repeated"] += float64(b.repeated)
	s.recovered += b.recovered
	if len(b.changes) > 0 {
		s.counts["transactions"]++
	}
}

// report sends the metrics, the warnings, and what was left out.
func (s *status) report() {
	var parts []string
	for _, skipped := range []struct{ metric, text string }{
		{"skipped_deletes", "tombstones and delete events, since delete.enabled is false"},
		{"skipped_truncations", "truncate events, since truncate.enabled is false"},
		{"repeated", "records that the table of offsets counts as written"},
	} {
		if n := s.counts[skipped.metric]; n > 0 {
			parts = append(parts, fmt.Sprintf("left out %.0f %s", n, skipped.text))
		}
	}
	if s.recovered > 0 {
		parts = append(parts, fmt.Sprintf("went back for %d records that Kafka counts as written, "+
			"but the table of offsets does not", s.recovered))
	}

	activity := strings.Join(parts, "; ")
	if len(s.warnings) > 0 {
		activity = connectapi.WarningPrefix + strings.Join(s.warnings, "\n") + connectapi.ActivitySeparator + activity
	}
	s.host.ReportActivity(activity)
	s.host.Report("", s.counts)
}

// warn shows a lasting warning, once.
func (s *status) warn(format string, args ...any) {
	text := strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " ")
	if slices.Contains(s.warnings, connectapi.LastingPrefix+text) {
		return
	}

	s.warnings = append(s.warnings[max(0, len(s.warnings)-maxWarnings+1):], connectapi.LastingPrefix+text)
	s.host.Log().Warn(text)
	s.report()
}

func (s *status) warnOfLeftOutValues(t *table, columns string) {
	s.warn("table %s has new rows without their values of %.100s, which the source has left out. "+
		"Have its database log whole rows (MySQL: binlog_row_image=FULL; PostgreSQL: REPLICA IDENTITY FULL), "+
		"and take a new snapshot", t.name, columns)
}

func (s *status) warnOfOlderRows(t *table, reason string) {
	s.warn("older rows of table %s may differ from the source: %.500s. Compare them, or have the source load the table again "+
		"(penstock connector snapshot) unless it does so by itself. Then run penstock connector acknowledge", t.name, reason)
}

func (s *status) warnOfUnwrittenRecords(tp connectapi.TopicPartition, committed int64) {
	s.warn("topic %s was created again, and the database lacks its records below offset %d of partition %d. "+
		"Unless you have skipped them, fill the tables anew, as docs/connectors/jdbc-sink.md describes",
		tp.Topic, committed, tp.Partition)
}

func (s *status) warnOfReusedOffsets(tp connectapi.TopicPartition, stored int64) {
	s.warn("records below offset %d of topic %s, partition %d, are left out as written, but their timestamps are later "+
		"than that. If Kafka was restored from a backup, they are new: lower the stored offset, as "+
		"docs/connectors/jdbc-sink.md describes", stored, tp.Topic, tp.Partition)
}

func (s *status) warnOfCalendar(t *table, e *encoder) {
	assumed := "PROLEPTIC_GREGORIAN"
	if e.field.isJulian {
		assumed = "LEGACY"
	}
	s.warn("column %s of table %s gets dates before 1582, which are some days off unless their source has the calendar "+
		"%s. Set date.calendar.system as in the source", e.column.Name, t.name, assumed)
}

func (s *status) warnOfLostTable(t *table) {
	s.warn("table %s did not exist and was created, although the connector had written or skipped records for it before. "+
		"If it should have those, fill it anew, as docs/connectors/jdbc-sink.md describes", t.name)
}

func (s *status) warnOfPossiblyLostTable(t *table, topic string) {
	s.warn("table %s did not exist and was created, although the connector had read topic %s before. "+
		"If earlier records went to this table, it lacks them: fill it anew, as docs/connectors/jdbc-sink.md describes",
		t.name, topic)
}

// warnOfRounding is called for a batch that is committed.
func (s *status) warnOfRounding(b *batch) {
	warned := map[*column]bool{}
	for i := range b.changes {
		c := &b.changes[i]
		for _, rounding := range c.rounded {
			if c.err == nil && c.verb != remove && !warned[rounding] {
				warned[rounding] = true
				s.warn("column %s of table %s has the type %s, and rounds numbers with more digits. "+
					"Give it a wider type, and write the records again",
					rounding.Name, c.table.name, rounding.Declaration)
			}
		}
	}
}
