package iceberg

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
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

// statistics are the counters of one table.
type statistics struct {
	commits, rows, bytes, errors int64
}

func (s *statistics) add(other statistics) {
	s.commits += other.commits
	s.rows += other.rows
	s.bytes += other.bytes
	s.errors += other.errors
}

// values returns the metrics that each table has.
func (s *statistics) values(commitLag time.Duration) map[string]float64 {
	return map[string]float64{
		"commits":            float64(s.commits),
		"rows":               float64(s.rows),
		"bytes":              float64(s.bytes),
		"errors":             float64(s.errors),
		"commit_lag_seconds": commitLag.Seconds(),
	}
}

// warningTime is how long a warning stays in the status.
const warningTime = 24 * time.Hour

// status tells users what a task does.
type status struct {
	task       *task
	retired    statistics // of writers that are gone
	skipped    int64
	lastSkip   string // the table for which a record was left out, until the next commit
	lastCommit string
	warnings   []string
	hasMore    bool // than are shown
	warnedAt   time.Time
	said       map[tableWarning]bool

	isLoaded    map[string]bool // by table: the task has had events of a snapshot; see noteSnapshot
	mended      []string        // the beginnings of warnings that the worker is to withdraw
	mendedShown int             // how many of them the activity has
	mendedAt    time.Time       // since when
}

// warningKind is a kind of warning that a task gives once for each table.
type warningKind int

const (
	wrongMode warningKind = iota
	repeatedKey
	emptyValue
	keylessChanges
	recreatedTopic
	partialKey
	changingIDColumn
	doubtfulOrder
	rolledBack
)

type tableWarning struct {
	table string
	kind  warningKind
}

// report sends the metrics and the activity to the worker.
func (s *status) report() {
	housekeeper := s.task.housekeeper
	values := map[string]float64{
		"buffered":      float64(s.task.bufferedBytes),
		"skipped":       float64(s.skipped),
		"compacted":     float64(housekeeper.compactedBytes.Load()),
		"upkeep_errors": float64(housekeeper.failures.Load()),
	}

	total, maxLag := s.retired, time.Duration(0)
	for name, w := range s.task.writers {
		var lag time.Duration
		if w.buffer != nil {
			lag = time.Since(w.buffer.since)
		}
		for metric, value := range w.statistics.values(lag) {
			values[connectapi.TargetMetric(metric, name)] = value
		}
		total.add(w.statistics)
		maxLag = max(maxLag, lag)
	}
	maps.Copy(values, total.values(maxLag))
	s.task.host.Report("", values)

	switch upkeepErr, idleKeys := housekeeper.lastError.Load(), s.task.named.warning(s.task.writers); {
	case time.Since(s.warnedAt) < warningTime:
		s.reportWarnings()
	case upkeepErr != nil:
		s.setActivity(connectapi.WarningPrefix + (*upkeepErr).Error())
	case idleKeys != "":
		s.setActivity(connectapi.WarningPrefix + idleKeys)
	case s.lastSkip != "":
		s.setActivity(fmt.Sprintf("%d records were left out, because table %s is past their offsets, as after a crash "+
			"or a reset. Those that were skipped the first time stay out too: to get them, see penstock lake drop --help",
			s.skipped, s.lastSkip))
	case s.lastCommit != "":
		s.setActivity(fmt.Sprintf("%d rows were committed, the last %s", total.rows, s.lastCommit))
	}
}

// wait shows what the task waits for, until the returned function is called. Most waits are too short to be shown.
func (s *status) wait(what string) (end func()) {
	shown := make(chan struct{})
	timer := time.AfterFunc(time.Second, func() {
		s.task.host.Report(what, nil)
		close(shown)
	})

	return func() {
		if !timer.Stop() {
			<-shown
			s.task.host.Report("", nil)
		}
	}
}

// indexing shows the progress of building an index.
func (s *status) indexing(table string, rowsLeft int64) {
	const rowsWorthShowing = 2_000_000 // they take some seconds
	if rowsLeft >= rowsWorthShowing {
		s.setActivity(fmt.Sprintf("building the index of table %s: the keys of %d rows are left", table, rowsLeft))
	}
}

// warn shows that a table lacks rows or has wrong ones. The worker keeps that until a user acknowledges it.
func (s *status) warn(format string, args ...any) {
	s.show(connectapi.LastingPrefix + fmt.Sprintf(format, args...))
}

func (s *status) hasWarned(table string, kind warningKind) bool {
	return s.said[tableWarning{table, kind}]
}

// warnOnce is like warn, unless the task has given that kind of warning for the table.
func (s *status) warnOnce(table string, kind warningKind, format string, args ...any) {
	s.showOnce(table, kind, connectapi.LastingPrefix+format, args...)
}

// showOnce is like show, unless the task has given that kind of warning for the table.
func (s *status) showOnce(table string, kind warningKind, format string, args ...any) {
	if !s.hasWarned(table, kind) {
		s.said[tableWarning{table, kind}] = true
		s.show(fmt.Sprintf(format, args...))
	}
}

// show adds a warning to the last few.
func (s *status) show(warning string) {
	const maxShown = 4

	if time.Since(s.warnedAt) >= warningTime {
		s.warnings, s.hasMore = nil, false
	}
	s.warnings = append(slices.DeleteFunc(s.warnings, func(old string) bool { return old == warning }), warning)
	s.hasMore = s.hasMore || len(s.warnings) > maxShown
	s.warnings, s.warnedAt = s.warnings[max(len(s.warnings)-maxShown, 0):], time.Now()

	s.task.host.Log().Warn(strings.TrimPrefix(warning, connectapi.LastingPrefix))
	s.reportWarnings()
}

func (s *status) reportWarnings() {
	text := strings.Join(s.warnings, "\n")
	if s.hasMore {
		text += "\nthe log has more warnings"
	}
	s.setActivity(connectapi.WarningPrefix + text)
}

func (s *status) retire(w *writer) {
	s.retired.add(w.statistics)
}

// skip counts a record that a table has already. That is usual after a crash, but not what a reset of offsets is meant for.
func (s *status) skip(w *writer, e *event) {
	s.lastSkip = w.name
	if s.skipped++; s.skipped == 1 {
		s.task.host.Log().Info("records below a table's offsets are left out, even if they were skipped the first time; to write "+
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
	s.task.host.Log().Info("created a table", "table", table)

	hasOwnTopic := s.task.settings.RouteField == ""
	if start > 0 && hasOwnTopic && !s.task.receipts.hasLost[table] {
		s.lacksEarlierRows(table, fmt.Sprintf("it was created at offset %d of topic %s", e.origin.Offset, e.origin.Topic))
	}
}

func earlierRowsWarning(table string) string { return "table " + table + " lacks its earlier rows" }

// lacksEarlierRows warns of a table that begins in the middle of its topic. It has no wrong rows, so a snapshot mends it.
func (s *status) lacksEarlierRows(table, reason string) {
	if s.isLoaded[table] {
		return
	}
	s.warn("%s: %s. Have the source load the table again (penstock connector snapshot). If it has done so and this warning "+
		"stays, run penstock connector acknowledge %s. Without such a source: stop the connector, drop the table if it exists "+
		"(penstock lake drop %[3]s %s), reset the offsets, and resume", earlierRowsWarning(table), reason, s.task.settings.connector, table)
}

// noteSnapshot withdraws the warnings that a snapshot mends, if an event shows that the source loads the table again. An earlier
// task may have given them.
func (s *status) noteSnapshot(table string, e *event) {
	if !e.isRead || s.isLoaded[table] || !mayBeginSnapshot(e) {
		return
	}

	s.isLoaded[table] = true
	s.mended = append(s.mended, earlierRowsWarning(table), olderRowsWarning(table))
	s.warnings = slices.DeleteFunc(s.warnings, func(warning string) bool {
		warning = strings.TrimPrefix(warning, connectapi.LastingPrefix)
		return strings.HasPrefix(warning, earlierRowsWarning(table)) || strings.HasPrefix(warning, olderRowsWarning(table))
	})
	if len(s.warnings) == 0 {
		s.warnedAt = time.Time{}
	}
}

// mayBeginSnapshot reports whether an event can be the first one of a snapshot of its table.
func mayBeginSnapshot(e *event) bool {
	mark, _ := textAt(e.envelope, snapshotMarkPath)
	return e.isRead && (mark == "incremental" || strings.HasPrefix(mark, "first"))
}

var snapshotMarkPath = []string{"source", "snapshot"}

// setActivity reports an activity, together with the warnings that have just been withdrawn.
func (s *status) setActivity(text string) {
	const (
		mendedTime = 5 * time.Second // the worker looks once a second
		maxMended  = 50              // at a time
	)
	if s.mendedShown == 0 || time.Since(s.mendedAt) > mendedTime {
		s.mended, s.mendedAt = s.mended[s.mendedShown:], time.Now()
		s.mendedShown = min(len(s.mended), maxMended)
	}
	if s.mendedShown == 0 {
		s.task.host.ReportActivity(text)
		return
	}

	lines := connectapi.MendedPrefix + strings.Join(s.mended[:s.mendedShown], "\n"+connectapi.MendedPrefix)
	if warnings, isWarning := strings.CutPrefix(text, connectapi.WarningPrefix); isWarning {
		lines += "\n" + warnings
	} else {
		lines += connectapi.ActivitySeparator + text
	}
	s.task.host.ReportActivity(connectapi.WarningPrefix + lines)
}

// lostRecords warns that a table had the record at an offset, and no longer has it.
func (s *status) lostRecords(table string, tp connectapi.TopicPartition, offset int64) {
	s.warn("table %s has lost records, up to offset %d of topic %s, partition %d. It was probably restored from a backup. "+
		"%s", table, offset, tp.Topic, tp.Partition, s.task.settings.howToFillAgain(table))
}

// checkRepeated warns if rows are appended from offsets that the table already has from another history of the topic.
func (s *status) checkRepeated(table string, tp connectapi.TopicPartition, stored position, span *span) {
	if stored.History != span.History && span.first < stored.Next {
		s.warn("topic %s was restored from a backup or created again. If its source sends rows a second time, table %s has "+
			"them twice, since they are only appended", tp.Topic, table)
	}
}

// leftOut warns of empty JSON values for which a table has no columns.
func (s *status) leftOut(table string, paths []string, e *event) {
	s.showOnce(table, emptyValue, "table %s has no column for %.200s, which is empty at offset %d of topic %s. Until a value tells "+
		"its type, such rows will have null instead of [] or {}. To keep those, add the column yourself, or give the records a schema",
		table, strings.Join(paths, ", "), e.origin.Offset, e.origin.Topic)
}

// checkRecreated warns if rows are changed by a topic that has replaced the one from which the table has its rows.
func (s *status) checkRecreated(table string, tp connectapi.TopicPartition, stored position, span *span) {
	if stored.History != "" && !connectapi.IsSameTopic(stored.History, span.History) {
		s.warnOnce(table, recreatedTopic, "topic %s was deleted and created again. If the sink had not read all of it, table %s "+
			"lacks those changes. In that case: %s", tp.Topic, table, startAgain)
	}
}

func olderRowsWarning(table string) string {
	return "older rows of table " + table + " may differ from the source"
}

// altered notes that a table was altered for an event.
func (s *status) altered(table string, a alteration, e *event) {
	if a.schema != nil {
		s.task.host.Log().Info("changed the schema of a table", "table", table, "schema", a.schema.String())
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
	warning := fmt.Sprintf("%s: %s. Have the source load the table again (penstock connector snapshot), unless it does so by itself",
		olderRowsWarning(table), strings.Join(a.doubts, "; "))
	if a.hasDoubtfulNames {
		warning += ". If no column has taken over the name of another, or this warning stays after the snapshot, " +
			"run penstock connector acknowledge " + s.task.settings.connector
	}
	if a.emptiesColumn || a.hasDoubtfulNames {
		warning = connectapi.LastingPrefix + warning
	}
	s.show(warning)
}

func (s *status) committed(w *writer, c *commit) {
	w.statistics.commits++
	for _, f := range c.files {
		w.statistics.rows += f.Count()
		w.statistics.bytes += f.FileSizeBytes()
	}
	s.lastSkip = ""
	s.lastCommit = fmt.Sprintf("to table %s at %s", w.name, time.Now().UTC().Format(time.RFC3339))

	if slices.ContainsFunc(w.buffer.entries, func(e entry) bool { return e.leftOut != nil }) {
		s.warn("table %s has the value %s, null or zero in rows for which it had no earlier value to keep. "+
			"Have the source load the table again", w.name, s.task.settings.Placeholder)
	}
	if w.buffer.doubt != "" {
		s.warn("table %s may have old values or deleted rows: %s. To be sure of its rows: %s", w.name, w.buffer.doubt, startAgain)
	}
}
