package sink

import (
	"slices"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
)

// reporter passes conditions and the list of tables to the worker, and limits how often that happens.
type reporter struct {
	memory *memory
	task   *table.Task // nil in a session

	counted       map[conditionKey]*connectapi.Condition // since the last report
	announcements []announcement                         // the oldest is first

	hasFreshStatus bool
	changedAt      time.Time
	reportedAt     time.Time
}

type conditionKey struct {
	code    string
	subject connectapi.Subject
}

// announcement is a condition that needs no action, and is a warning for a while.
type announcement struct {
	condition connectapi.Condition
	endsAt    time.Time
}

// announce tells the user what has happened to a table. The condition needs no action, but commands only print warnings. So it
// is a warning for a minute, and information afterwards.
func (r *reporter) announce(c connectapi.Condition) {
	const duration = time.Minute
	c.Severity = connectapi.SeverityWarning
	r.task.Status.Set(c)

	r.withdraw(c)
	r.announcements = append(r.announcements, announcement{c, time.Now().Add(duration)})
}

// withdraw forgets the announcement with the code and the subject of a condition.
func (r *reporter) withdraw(c connectapi.Condition) {
	isSame := func(a announcement) bool { return a.condition.Code == c.Code && a.condition.Subject == c.Subject }
	r.announcements = slices.DeleteFunc(r.announcements, isSame)
}

// endAnnouncements turns the warnings that have lasted long enough into information.
func (r *reporter) endAnnouncements() {
	for ; len(r.announcements) > 0; r.announcements = r.announcements[1:] {
		a := r.announcements[0]
		if time.Now().Before(a.endsAt) {
			r.task.FlushAt(a.endsAt)
			return
		}
		a.condition.Severity = connectapi.SeverityInfo
		r.task.Status.Set(a.condition)
	}
}

// noteChange has the tables reported soon.
func (r *reporter) noteChange() {
	const delay = 50 * time.Millisecond
	r.hasFreshStatus, r.changedAt = true, time.Now()
	r.task.FlushAt(r.changedAt.Add(delay))
}

// isOverdue reports whether a change of the tables has waited long for its report.
func (r *reporter) isOverdue() bool {
	const interval = 500 * time.Millisecond
	return r.hasFreshStatus && time.Since(r.reportedAt) >= interval
}

// tablesDueAt returns when the list of tables should be made again. A long list is costly here and in the worker. So it is
// made when the tables have been quiet for a while, and only now and then while they keep changing. A short list is always
// due.
func (r *reporter) tablesDueAt(count int) time.Time {
	const quietPerHundredTables, intervalPerHundredTables = 10 * time.Millisecond, 60 * time.Millisecond
	hundreds := time.Duration(count / 100)

	whenQuiet, atLatest := r.changedAt.Add(hundreds*quietPerHundredTables), r.reportedAt.Add(hundreds*intervalPerHundredTables)
	if whenQuiet.Before(atLatest) {
		return whenQuiet
	}
	return atLatest
}

// publish shows the counted conditions, and a list of count tables if that is due.
func (r *reporter) publish(count int, list func() []connectapi.TableStatus) {
	for _, c := range r.counted {
		r.task.Status.Add(*c)
	}
	clear(r.counted)
	r.endAnnouncements()
	r.task.Meter.Set(replica.BufferedMetric, float64(r.memory.bufferedBytes))
	if !r.hasFreshStatus {
		return
	}

	if due := r.tablesDueAt(count); time.Now().Before(due) {
		r.task.FlushAt(due)
		return
	}

	r.task.Status.SetTables(list())
	r.hasFreshStatus, r.reportedAt = false, time.Now()
}

// count notes one more case of a condition.
func (r *reporter) count(c connectapi.Condition) {
	key := conditionKey{c.Code, c.Subject}
	if r.counted[key] == nil {
		r.counted[key] = &c
	}
	r.counted[key].Count++
}
