package source

import (
	"fmt"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// A stream stops being complete in two ways. If it lacks changes, it is invalidated, and its sinks ask for a load. If it has an
// obstacle, it sends no rows at all, and gets a load when the obstacle is gone.

// obstacle is why a table is paused or has failed.
type obstacle struct {
	state            connectapi.TableState
	cause, statement string
}

// failure is an obstacle that a load has met. Unless it pauses the table, the load is tried again.
type failure struct {
	obstacle // zero while the table is tried again
	at       time.Time
	pause    time.Duration
}

// Invalidate records that a table's stream lacks changes. Its sinks then ask for a load.
func (set *Streams) Invalidate(name tablestream.Name, number uint32, reason string) {
	if t := set.tables.find(name, number); t != nil {
		set.invalidate(t, reason)
	}
}

// InvalidateAll is like Invalidate for all tables.
func (set *Streams) InvalidateAll(reason string) {
	for _, t := range set.tables.live() {
		set.invalidate(t, reason)
	}
}

// Rewrite is like Invalidate for a statement that the log has no changes for, such as DROP PARTITION. It leaves no gap
// in a history.
func (set *Streams) Rewrite(name tablestream.Name, number uint32, reason string) {
	if t := set.tables.find(name, number); t != nil {
		set.rewrite(t, reason)
	}
}

func (set *Streams) invalidate(t *sourceTable, reason string) {
	set.sendInvalid(t, streamformat.Header{Reason: reason})
}

func (set *Streams) rewrite(t *sourceTable, reason string) {
	if t.stream != nil && set.takesScopes(t.stream) && t.wholeShard() != nil {
		set.rescope(t, rescoping{scope: t.wholeShard(), reason: reason})
		return
	}
	set.sendInvalid(t, streamformat.Header{Reason: reason, IsRewrite: true})
}

// sendInvalid sends an Invalid record with the given header, unless an earlier record has already told the sinks as much.
func (set *Streams) sendInvalid(t *sourceTable, h streamformat.Header) {
	set.cascades.MissChanges(t.Name, 0)
	set.documents.ReloadThoseOf(t.Name, h.Reason)

	s := t.stream
	if s == nil || s.isSilent || !s.isFlowing() || s.hasGap || s.isInvalid && h.IsRewrite {
		return
	}

	s.isInvalid, s.hasGap = !h.IsOptional, !h.IsRewrite
	h.Kind, h.Position = streamformat.Invalid, set.out.position(invalidSlot)
	set.out.send(s, h, nil)
	set.tables.changeEpoch(t) // a sink may take the record for a repeat
	set.tables.touch(t)
}

// followPlace notes the log that the task's position is in. It is called between transactions.
func (set *Streams) followPlace() {
	if set.out.enterLog(set.db.Place()) {
		set.invalidateKeyless()
	}
}

// invalidateKeyless invalidates all tables without a key. It is called when changes may be repeated under new
// positions, which is only harmless for a table with a key.
func (set *Streams) invalidateKeyless() {
	for _, t := range set.tables.live() {
		if t.projection != nil && !t.projection.HasKey() {
			const reason = "the binlog or WAL of another server is read now, which may repeat changes of a table without a key"
			set.sendInvalid(t, streamformat.Header{Reason: reason, IsRewrite: true})
		}
	}
	set.settle()
}

// reloadAll queues a required load for each table.
func (set *Streams) reloadAll(reason string) {
	set.tables.markAllStale()
	set.lossReason = reason
	set.settle()
	set.lossReason = ""
}

// Fail records that a table can't be read. Its changes are dropped, and a load is retried with exponential backoff.
// statement is SQL that a user can run to fix the cause, or empty.
func (set *Streams) Fail(name tablestream.Name, number uint32, cause error, statement string) {
	if t := set.tables.find(name, number); t != nil && t.stream != nil {
		set.fail(t.stream, cause, statement)
	}
}

func (set *Streams) fail(s *tableStream, cause error, statement string) {
	const firstPause, maxPause = 5 * time.Second, 10 * time.Minute
	f := &s.failure
	if f.cause != "" {
		return
	}
	if time.Since(f.at) > 2*maxPause {
		f.pause = 0
	}

	f.obstacle = obstacle{connectapi.TableFailed, fmt.Sprintf("table %s can't be read: %.1000s", s.name, cause), statement}
	f.at, f.pause = time.Now(), min(max(2*f.pause, firstPause), maxPause)
	set.retryNoLaterThan(f.at.Add(f.pause))
	set.touch(s)
	set.settle()
}

func (set *Streams) retryNoLaterThan(at time.Time) {
	if set.retryAt.IsZero() || at.Before(set.retryAt) {
		set.retryAt = at
	}
}

// retryFailed queues the loads of the failed tables whose backoff has elapsed.
func (set *Streams) retryFailed(now time.Time) {
	if set.retryAt.IsZero() || now.Before(set.retryAt) {
		return
	}

	set.retryAt = time.Time{}
	for _, s := range set.byTopic {
		switch f := &s.failure; {
		case f.cause == "", f.state == connectapi.TablePaused:
		case now.Sub(f.at) >= f.pause:
			f.obstacle = obstacle{}
			set.touch(s)
		default:
			set.retryNoLaterThan(f.at.Add(f.pause))
		}
	}
}

// pauseForRepeatedKey stops a stream until a user resumes it, or the task starts again.
func (set *Streams) pauseForRepeatedKey(s *tableStream, cause error) {
	s.failure = failure{obstacle: obstacle{state: connectapi.TablePaused, cause: cause.Error()}}
	set.touch(s)
	set.settle()
}

func (set *Streams) setObstacle(s *tableStream, o obstacle) {
	if o == s.obstacle {
		return
	}

	codes := map[connectapi.TableState]string{connectapi.TablePaused: CodeTablePaused, connectapi.TableFailed: CodeTableFailed}
	subject := connectapi.Subject{Topic: s.route.Topic, Table: s.name.String()}
	set.status.Clear(codes[s.obstacle.state], subject)
	s.obstacle = o
	if o.cause == "" || s.isSilent { // the documents of a silent stream show its obstacle
		return
	}

	c := connectapi.Condition{Code: codes[o.state], Subject: subject, Severity: connectapi.SeverityError, Message: o.cause}
	if o.statement != "" {
		c.Remedy = connectapi.Remedy{Action: connectapi.ActionRunStatement, Statement: o.statement}
	}
	set.status.Set(c)
}

// Resume clears the pauses and failures of the streams with the given topics. A stream stays paused if its obstacle
// needs more than a user's approval.
func (set *Streams) Resume(topics []string) { set.resume(set.withTopics(topics)) }

func (set *Streams) resume(streams []*tableStream) {
	for _, s := range streams {
		if s.obstacle.cause == "" {
			continue
		}

		s.failure = failure{}
		for _, t := range s.members {
			t.Suspension = ""
			set.rules.Resume(&t.Table)
			set.tables.touch(t)
		}
		if s.document != nil {
			set.touch(s)
			for _, t := range set.documents.TablesOf(s.document) {
				set.resume([]*tableStream{set.tables.byName[t.Name].stream})
			}
		}
	}
	set.settle()
}
