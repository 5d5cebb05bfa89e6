package iceberg

import (
	"fmt"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
)

var metrics = []connectapi.Metric{
	{Name: "commits", Help: "Snapshots with records.", Counter: true},
	{Name: "rows", Help: "Rows in committed data files.", Counter: true},
	{Name: "bytes", Unit: "bytes", Help: "Bytes of committed data files.", Counter: true},
	{Name: "errors", Help: "Records and commits that have failed.", Counter: true},
	{Name: "commit_lag_seconds", Unit: "seconds", Help: "How long the oldest record has waited for its commit."},
	{Name: "buffered", Unit: "bytes", Help: "Memory of the rows that wait."},
	{Name: "skipped", Help: "Records that were left out because their table has them already.", Counter: true},
	{Name: "compacted", Unit: "bytes", Help: "Bytes that compactions have written.", Counter: true},
	{Name: "upkeep_errors", Help: "Runs of the upkeep that have failed.", Counter: true},
}

const errorsMetric = "errors"

// The codes of the sink's own conditions. It also reports some of package table.
const (
	codeChangesAppended = "changes-appended"
	codeRepeatedKey     = "repeated-key"
	codeEmptyValue      = "empty-value"
	codeNoKey           = "no-key"
	codePartialKey      = "partial-key"
	codeChangingID      = "changing-id-column"
	codeRowsMove        = "rows-may-move"
	codeRolledBack      = "rolled-back"
	codeRecordsLost     = "records-lost"
	codeUpkeepFailed    = "upkeep-failed"
	codeIdleSetting     = "idle-setting"
)

// status tells users what a task does.
type status struct {
	task       *task
	lastSkip   string // the table for which a record was left out, until the next commit
	lastCommit string
	said       map[[2]string]bool // by table and code
	isLoaded   map[string]bool    // by table: the task has had events of a snapshot; see noteSnapshot
}

// report sends the metrics and the activity to the worker.
func (s *status) report() {
	t := s.task
	t.Meter.Set("buffered", float64(t.bufferedBytes))
	t.Meter.Set("compacted", float64(t.housekeeper.compactedBytes.Load()))
	t.Meter.Set("upkeep_errors", float64(t.housekeeper.failures.Load()))
	t.Meter.SetByTable("commit_lag_seconds", t.Lags())

	var upkeepErr string
	if err := t.housekeeper.lastError.Load(); err != nil {
		upkeepErr = (*err).Error()
	}
	for code, message := range map[string]string{codeUpkeepFailed: upkeepErr, codeIdleSetting: t.named.warning(t.writers)} {
		if message == "" {
			t.Status.Clear(code, connectapi.Subject{})
		} else {
			s.set(connectapi.SeverityWarning, "", code, message)
		}
	}

	switch {
	case s.lastSkip != "":
		t.Status.SetActivity(fmt.Sprintf("%d records were left out, because table %s is past their offsets, as after a crash "+
			"or a reset. Those that were skipped the first time stay out too: to get them, see penstock lake drop --help",
			t.Meter.Count("skipped"), s.lastSkip))
	case s.lastCommit != "":
		t.Status.SetActivity(fmt.Sprintf("%d rows were committed, the last %s", t.Meter.Count("rows"), s.lastCommit))
	}
}

// indexing shows the progress of building an index.
func (s *status) indexing(table string, rowsLeft int64) {
	const rowsWorthShowing = 2_000_000 // they take some seconds
	if rowsLeft >= rowsWorthShowing {
		s.task.Status.SetActivity(fmt.Sprintf("building the index of table %s: the keys of %d rows are left", table, rowsLeft))
	}
}

func (s *status) set(severity connectapi.Severity, table, code, message string) {
	s.said[[2]string{table, code}] = true
	s.task.Status.Set(connectapi.Condition{Code: code, Subject: connectapi.Subject{Table: table}, Severity: severity, Message: message})
}

func (s *status) hasWarned(table, code string) bool {
	return s.said[[2]string{table, code}]
}

// warn shows that a table lacks rows or has wrong ones.
func (s *status) warn(table, code, format string, args ...any) {
	s.set(connectapi.SeverityDataLoss, table, code, fmt.Sprintf(format, args...))
}

// warnOnce is like warn, unless the task has reported that code for the table.
func (s *status) warnOnce(table, code, format string, args ...any) {
	if !s.hasWarned(table, code) {
		s.warn(table, code, format, args...)
	}
}

// showOnce is like warnOnce, for what may be harmless.
func (s *status) showOnce(table, code, format string, args ...any) {
	if !s.hasWarned(table, code) {
		s.set(connectapi.SeverityWarning, table, code, fmt.Sprintf(format, args...))
	}
}

// needsResync shows what a new snapshot of a topic repairs.
func (s *status) needsResync(severity connectapi.Severity, table, topic, code, message string) {
	s.task.Status.Set(connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Topic: topic, Table: table},
		Severity: severity,
		Message:  message,
		Remedy:   connectapi.Remedy{Action: connectapi.ActionResync},
	})
}

// skip counts a record that a table has already. That is usual after a crash, but not what a reset of offsets is meant for.
func (s *status) skip(w *writer, e *event) {
	s.lastSkip = w.name
	if s.task.Meter.Add("", "skipped", 1); s.task.Meter.Count("skipped") == 1 {
		s.task.Host.Log().Info("records below a table's offsets are left out, even if they were skipped the first time; to write "+
			"them, drop the table (penstock lake drop)",
			"table", w.name, "topic", e.origin.Topic, "partition", e.origin.Partition,
			"from", e.origin.Offset, "until", w.progress.of(e.partition()).Next)
	}
}

// howToFillAgain returns the remedy for a table that lacks records. A reset alone would leave out those below its last one.
func (s *settings) howToFillAgain(table string) string {
	return fmt.Sprintf("To fill it again: stop the connector, drop the table if it exists (penstock lake drop %s %s), reset the "+
		"offsets, and resume. If the topic no longer has all records, also have the source load the table again (penstock "+
		"connector snapshot). A snapshot alone leaves the rows that were deleted", s.connector, table)
}

// created notes a new table. start is the offset at which the task has begun with the record's partition.
func (s *status) created(table string, e *event, start int64) {
	s.task.Host.Log().Info("created a table", "table", table)

	hasOwnTopic := s.task.settings.RouteField == ""
	if start > 0 && hasOwnTopic && !s.task.receipts.hasLost[table] {
		s.lacksEarlierRows(table, e.origin.Topic, fmt.Sprintf("it was created at offset %d of topic %s", e.origin.Offset, e.origin.Topic))
	}
}

func earlierRowsWarning(table string) string { return "table " + table + " lacks its earlier rows" }

// lacksEarlierRows warns of a table that begins in the middle of its topic. It has no wrong rows, so a snapshot mends it.
func (s *status) lacksEarlierRows(table, topic, reason string) {
	if !s.isLoaded[table] {
		s.needsResync(connectapi.SeverityDataLoss, table, topic, toolkit.CodeTargetLost, fmt.Sprintf("%s: %s. Resync the table. If its "+
			"source can't do that: stop the connector, drop the table if it exists (penstock lake drop %s %s), reset the offsets, and resume",
			earlierRowsWarning(table), reason, s.task.settings.connector, table))
	}
}

// noteSnapshot withdraws the warnings that a snapshot mends, if an event shows that the source loads the table again. An earlier
// task may have given them.
func (s *status) noteSnapshot(table string, e *event) {
	if !e.isRead || s.isLoaded[table] || !mayBeginSnapshot(e) {
		return
	}

	s.isLoaded[table] = true
	for code, text := range map[string]string{toolkit.CodeTargetLost: earlierRowsWarning(table), toolkit.CodeOlderRows: olderRowsWarning(table)} {
		s.task.Status.Resolve(connectapi.Resolution{Code: code, Subject: connectapi.Subject{Table: table}})
		s.task.Status.Resolve(connectapi.Resolution{MessagePrefix: text}) // as an earlier release has stored it
	}
}

// mayBeginSnapshot reports whether an event can be the first one of a snapshot of its table.
func mayBeginSnapshot(e *event) bool {
	mark, _ := textAt(e.envelope, snapshotMarkPath)
	return e.isRead && (mark == "incremental" || strings.HasPrefix(mark, "first"))
}

var snapshotMarkPath = []string{"source", "snapshot"}

// lostRecords warns that a table had the record at an offset, and no longer has it.
func (s *status) lostRecords(table string, tp connectapi.TopicPartition, offset int64) {
	s.warn(table, codeRecordsLost, "table %s has lost records, up to offset %d of topic %s, partition %d. It was probably restored from a backup. "+
		"%s", table, offset, tp.Topic, tp.Partition, s.task.settings.howToFillAgain(table))
}

// checkRepeated warns if rows are appended from offsets that the table already has from another history of the topic.
func (s *status) checkRepeated(table string, tp connectapi.TopicPartition, stored position, span *span) {
	if stored.History != span.History && span.first < stored.Next {
		s.warn(table, toolkit.CodeTopicRecreated, "topic %s was restored from a backup or created again. If its source sends rows a second time, table %s has "+
			"them twice, since they are only appended", tp.Topic, table)
	}
}

// leftOut warns of empty JSON values for which a table has no columns.
func (s *status) leftOut(table string, paths []string, e *event) {
	s.showOnce(table, codeEmptyValue, "table %s has no column for %.200s, which is empty at offset %d of topic %s. Until a value tells "+
		"its type, such rows will have null instead of [] or {}. To keep those, add the column yourself, or give the records a schema",
		table, strings.Join(paths, ", "), e.origin.Offset, e.origin.Topic)
}

// checkRecreated warns if rows are changed by a topic that has replaced the one from which the table has its rows.
func (s *status) checkRecreated(table string, tp connectapi.TopicPartition, stored position, span *span) {
	if stored.History != "" && !connectapi.IsSameTopic(stored.History, span.History) {
		s.warnOnce(table, toolkit.CodeTopicRecreated, "topic %s was deleted and created again. If the sink had not read all of it, table %s "+
			"lacks those changes. In that case: %s", tp.Topic, table, startAgain)
	}
}

func olderRowsWarning(table string) string {
	return "older rows of table " + table + " may differ from the source"
}

// altered notes that a table was altered for an event.
func (s *status) altered(table string, a alteration, e *event) {
	if a.schema != nil {
		s.task.Host.Log().Info("changed the schema of a table", "table", table, "schema", a.schema.String())
	}
	if len(a.doubts) == 0 {
		return
	}

	s.isLoaded[table] = false
	if mayBeginSnapshot(e) {
		return
	}

	// If the source's own rows have changed, it loads the table again or has a lasting warning. It knows nothing of a column
	// that the sink has emptied, or that has the values of another.
	severity := connectapi.SeverityWarning
	if a.emptiesColumn || a.hasDoubtfulNames {
		severity = connectapi.SeverityDataLoss
	}
	message := fmt.Sprintf("%s: %s. Resync the table, unless the source does so by itself", olderRowsWarning(table), strings.Join(a.doubts, "; "))
	if a.hasDoubtfulNames {
		message += ". If no column has taken over the name of another, acknowledge this"
	}
	s.needsResync(severity, table, e.origin.Topic, toolkit.CodeOlderRows, message)
}

func (s *status) committed(w *writer, c *commit) {
	s.task.Meter.Add(w.name, "commits", 1)
	for _, f := range c.files {
		s.task.Meter.Add(w.name, "rows", f.Count())
		s.task.Meter.Add(w.name, "bytes", f.FileSizeBytes())
	}
	s.lastSkip = ""
	s.lastCommit = fmt.Sprintf("to table %s at %s", w.name, time.Now().UTC().Format(time.RFC3339))

	if slices.ContainsFunc(w.buffer.entries, func(e entry) bool { return e.leftOut != nil }) {
		s.warn(w.name, toolkit.CodeUnavailable, "table %s has the value %s, null or zero in rows for which it had no earlier value to keep. "+
			"Have the source load the table again", w.name, s.task.settings.Placeholder)
	}
	if w.buffer.doubt != "" {
		s.warn(w.name, toolkit.CodeOutOfOrder, "table %s may have old values or deleted rows: %s. To be sure of its rows: %s", w.name, w.buffer.doubt, startAgain)
	}
}
