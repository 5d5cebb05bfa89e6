package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	toolkit "github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rowops"
	"github.com/penstockio/penstock/connectors/tableformats/internal/settings"
)

// The codes of the sink's own conditions. It also reports some of package table.
const (
	CodeChangesAppended = "changes-appended"
	CodeRepeatedKey     = "repeated-key"
	codeEmptyValue      = "empty-value"
	CodeNoKey           = "no-key"
	CodePartialKey      = "partial-key"
	CodeChangingID      = "changing-id-column"
	CodeRowsMove        = "rows-may-move"
	CodeRolledBack      = "rolled-back"
	CodeRecordsLost     = "records-lost"
	CodeUpkeepFailed    = "upkeep-failed"
	CodeIdleSetting     = "idle-setting"
)

// Status tells users what a task does.
type Status struct {
	task     *toolkit.Task
	settings *settings.Settings

	lastSkip   string // the table for which a record was left out, until the next commit
	lastCommit string
	said       map[[2]string]bool // by table and code
	isLoaded   map[string]bool    // by table: the task has had events of a snapshot; see NoteSnapshot
}

// New returns the status of a task.
func New(task *toolkit.Task, s *settings.Settings) *Status {
	return &Status{task: task, settings: s, said: map[[2]string]bool{}, isLoaded: map[string]bool{}}
}

// Skipped counts a record that a table has already. That is usual after a crash, but not what a reset of offsets is meant for.
// until is the offset at which the table ends.
func (s *Status) Skipped(table string, origin connectapi.Origin, until int64) {
	s.lastSkip = table
	if s.task.Meter.Add("", "skipped", 1); s.task.Meter.Count("skipped") == 1 {
		s.task.Host.Log().Info("records below a table's offsets are left out, even if they were skipped the first time; to write "+
			"them, drop the table (penstock lake drop)",
			"table", table, "topic", origin.Topic, "partition", origin.Partition, "from", origin.Offset, "until", until)
	}
}

// Committed counts a commit with its data files.
func (s *Status) Committed(table string, files []iceberg.DataFile) {
	s.task.Meter.Add(table, "commits", 1)
	for _, f := range files {
		s.task.Meter.Add(table, "rows", f.Count())
		s.task.Meter.Add(table, "bytes", f.FileSizeBytes())
	}
	s.lastSkip = ""
	s.lastCommit = fmt.Sprintf("to table %s at %s", table, time.Now().UTC().Format(time.RFC3339))
}

// ShowActivity shows the last skipped record or commit.
func (s *Status) ShowActivity() {
	switch t := s.task; {
	case s.lastSkip != "":
		t.Status.SetActivity(fmt.Sprintf("%d records were left out, because table %s is past their offsets, as after a crash "+
			"or a reset. Those that were skipped the first time stay out too: to get them, see penstock lake drop --help",
			t.Meter.Count("skipped"), s.lastSkip))
	case s.lastCommit != "":
		t.Status.SetActivity(fmt.Sprintf("%d rows were committed, the last %s", t.Meter.Count("rows"), s.lastCommit))
	}
}

// ShowWhile shows a warning about the whole task, or clears it if the message is empty.
func (s *Status) ShowWhile(code, message string) {
	if message == "" {
		s.task.Status.Clear(code, connectapi.Subject{})
	} else {
		s.set(connectapi.SeverityWarning, "", code, message)
	}
}

// Indexing shows the progress of building an index.
func (s *Status) Indexing(table string, rowsLeft int64) {
	const rowsWorthShowing = 2_000_000 // they take some seconds
	if rowsLeft >= rowsWorthShowing {
		s.task.Status.SetActivity(fmt.Sprintf("building the index of table %s: the keys of %d rows are left", table, rowsLeft))
	}
}

func (s *Status) set(severity connectapi.Severity, table, code, message string) {
	s.said[[2]string{table, code}] = true
	s.task.Status.Set(connectapi.Condition{
		Code:     code,
		Subject:  connectapi.Subject{Table: table},
		Severity: severity,
		Message:  message,
	})
}

// HasWarned reports whether the task has reported a code for a table.
func (s *Status) HasWarned(table, code string) bool {
	return s.said[[2]string{table, code}]
}

// Warn shows that a table lacks rows or has wrong ones.
func (s *Status) Warn(table, code, format string, args ...any) {
	s.set(connectapi.SeverityDataLoss, table, code, fmt.Sprintf(format, args...))
}

// WarnOnce is like warn, unless the task has reported that code for the table.
func (s *Status) WarnOnce(table, code, format string, args ...any) {
	if !s.HasWarned(table, code) {
		s.Warn(table, code, format, args...)
	}
}

// ShowOnce is like WarnOnce, for what may be harmless.
func (s *Status) ShowOnce(table, code, format string, args ...any) {
	if !s.HasWarned(table, code) {
		s.set(connectapi.SeverityWarning, table, code, fmt.Sprintf(format, args...))
	}
}

// LeftOut warns of empty JSON values for which a table has no columns.
func (s *Status) LeftOut(table string, paths []string, e *rowops.Event) {
	s.ShowOnce(table, codeEmptyValue,
		"table %s has no column for %.200s, which is empty at offset %d of topic %s. Until a value tells "+
			"its type, such rows will have null instead of [] or {}. To keep those, add the column yourself, "+
			"or give the records a schema",
		table, strings.Join(paths, ", "), e.Origin.Offset, e.Origin.Topic)
}

// LostRecords warns that a table had the record at an offset, and no longer has it.
func (s *Status) LostRecords(table string, tp connectapi.TopicPartition, offset int64) {
	s.Warn(table, CodeRecordsLost,
		"table %s has lost records, up to offset %d of topic %s, partition %d. It was probably restored from a backup. %s",
		table, offset, tp.Topic, tp.Partition, s.settings.HowToFillAgain(table))
}
