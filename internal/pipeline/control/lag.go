package control

import (
	"cmp"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

// The lag of a table is the age of the oldest committed change that its target lacks. No sink can tell that, since a sink that hangs,
// has failed or has paused the table reads nothing. So the leader measures it. Such a change can be in four places.
//
//   - It is in the table's topic. Then it is the first change after the sink's committed offset, and its record has its time.
//   - It is still in the source's log. Nobody knows which tables the unread log is about, so all tables have the source's lag. While
//     the source is not being read, that counts from the last time at which it was known to have nothing more.
//   - It is a cascade, which the log lacks. The source reports for how long that has waited for its repair. It does the same
//     for a change that it has read, and whose joined documents wait to be rewritten.
//   - It is only in the source's table, because the table is being loaded, or is paused or failed. The lag then counts from the
//     oldest time that was known while the table was in one of these states.

const (
	// minSourceLag is the least that counts. Logs have their times in whole seconds, so a source that keeps up may report 1.
	minSourceLag = 2 * time.Second

	// maxMeasurementAge is how long a measurement stands for the present. After that nobody knows, so all lags grow.
	maxMeasurementAge = 30 * time.Second

	maxSearches = 2000 // for a target in one measurement; the other tables follow in the next ones
)

// Lags is the last measurement of a flow. The zero value knows of no lag.
type Lags struct {
	at            time.Time
	capturedUntil time.Time        // all changes before it are in the topics
	isReading     bool             // the source was being read
	tables        map[Key]tableLag // never changed
}

type tableLag struct {
	committed, end int64   // offsets
	search         Finding // after committed

	behind          time.Duration // of the topic, or of what waits in the source
	waitsInSource   bool
	unreadableSince time.Time // from when its searches have failed; zero: the last one has not
	incompleteSince time.Time // zero: it is streaming or dropped
}

// Search asks for the first record between two offsets that [IsChange].
type Search struct{ From, End int64 }

// Finding is how far a search has got. If Time is not zero, it is that of the change at the offset Next.
type Finding struct {
	Next int64
	Time time.Time
}

// Finder searches some topics for a target. It may leave out those that it could not read in time.
type Finder func(target string, byTopic map[string]Search) map[string]Finding

// IsChange reports whether a target lacks something until it has a record. That is not so for barriers, which a lake does not commit.
func IsChange(h *streamformat.Header, target string) bool {
	if h.Kind != streamformat.Describe {
		return true
	}
	return h.Ranges != nil && h.Ranges.Step.IsBegin() && slices.Contains(h.Targets, target)
}

// MeasureLags returns the next measurement.
func MeasureLags(last Lags, f Flow, b Backlogs, now time.Time, find Finder) Lags {
	next := Lags{at: now, capturedUntil: capturedUntil(last, f.Source, now), tables: map[Key]tableLag{}}
	next.isReading = isReading(f.Source)
	all := f.AllTables()
	for _, target := range f.Targets {
		states, searches := map[string]api.TableState{}, map[string]Search{}
		for topic := range all {
			state, isKept := stateIn(f, target, topic, false)
			if !isKept {
				continue
			}

			// Records that have come since the last measurement need no search, since they can't be older than that.
			key := Key{target.Name, topic}
			before, t := last.tables[key], b.position(last.tables[key], key, now)
			if t.search.Time.IsZero() && t.search.Next < min(before.end, t.end) && len(searches) < maxSearches {
				searches[topic] = Search{From: t.search.Next, End: t.end}
			}
			states[topic], next.tables[key] = state, t
		}

		var findings map[string]Finding
		if len(searches) > 0 {
			findings = find(target.Name, searches)
		}
		for topic, state := range states {
			key := Key{target.Name, topic}
			t := next.tables[key]
			if finding, isFound := findings[topic]; isFound {
				t.search = finding
			} else if _, wasSearched := searches[topic]; wasSearched {
				t.unreadableSince = earliest(last.tables[key].unreadableSince, last.at)
			}
			t = t.measure(last, key, state, now)
			if waited := f.Source.Tables[topic].Lag; waited > 0 {
				t.behind, t.waitsInSource = max(t.behind, waited+max(now.Sub(f.Source.ReportedAt), 0)), true
			}
			next.tables[key] = t
		}
	}
	return next
}

func isReading(source Side) bool {
	return source.IsRunning && !source.IsUnreachable && source.Tables != nil
}

func capturedUntil(last Lags, source Side, now time.Time) time.Time {
	isBehind := source.Log.Behind >= minSourceLag
	switch {
	case isReading(source) && isBehind:
		return now.Add(-source.Log.Behind)
	case isReading(source):
		return now
	case isBehind:
		return earliest(last.capturedUntil, source.ReportedAt.Add(-source.Log.Behind))
	}
	return earliest(last.capturedUntil, now)
}

// position returns the offsets of a table, with what is still known of its unread records.
func (b Backlogs) position(before tableLag, key Key, now time.Time) tableLag {
	topic := b.Topics[key.Topic]
	t := tableLag{committed: b.Committed[key], end: topic.End, search: before.search}
	if t.committed > t.search.Next || t.committed < before.committed || t.search.Next > t.end {
		t.search = Finding{Next: t.committed}
	}
	if t.search.Time.IsZero() && t.search.Next < topic.Start { // the target lacks records that are gone, and their age is unknown
		t.search = Finding{Next: topic.Start, Time: now}
	}
	return t
}

func (t tableLag) measure(last Lags, key Key, state api.TableState, now time.Time) tableLag {
	switch {
	case isIncomplete(state.State):
		t.incompleteSince = earliest(last.tables[key].incompleteSince, t.search.Time, now)
	case !t.search.Time.IsZero():
		t.behind = max(now.Sub(t.search.Time), 0)
	case !t.unreadableSince.IsZero():
		t.behind = now.Sub(t.unreadableSince)
	case t.search.Next < t.end && !last.at.IsZero(): // the sink knows best how long its writes take
		t.behind = min(time.Duration(state.LagMillis)*time.Millisecond, now.Sub(last.at))
	}
	return t
}

func isIncomplete(state string) bool {
	return state != api.TableStreaming && state != api.TableDropped
}

// earliest ignores times that are zero.
func earliest(times ...time.Time) (first time.Time) {
	for _, t := range times {
		if !t.IsZero() && (first.IsZero() || t.Before(first)) {
			first = t
		}
	}
	return first
}

// IsCaughtUp reports whether no change waits in a topic, so that no lag of a topic grows with time.
func (l Lags) IsCaughtUp() bool {
	for _, t := range l.tables {
		if t.search.Next < t.end || !t.search.Time.IsZero() || t.waitsInSource {
			return false
		}
	}
	return true
}

// Renewed returns the next measurement of a flow that is caught up, and whose topics and tables have not changed.
func (l Lags) Renewed(f Flow, now time.Time) Lags {
	l.at, l.capturedUntil = now, capturedUntil(l, f.Source, now)
	return l
}

// Oldest returns the topic with the oldest change that a target lacks, and the time of that change. The topic is "" if there is none.
func (l Lags) Oldest() (topic string, at time.Time) {
	for key, t := range l.tables {
		if found := t.search.Time; !found.IsZero() && (topic == "" || found.Before(at)) {
			topic, at = key.Topic, found
		}
	}
	return topic, at
}

// OfSource returns for how long changes may have waited in the source's log.
func (l Lags) OfSource(now time.Time) time.Duration {
	return l.at.Sub(l.capturedUntil) + l.overdue(now)
}

// Of returns the lag of a table that has a state now.
func (l Lags) Of(key Key, state string, now time.Time) time.Duration {
	t := l.tables[key]
	switch {
	case state == api.TableDropped:
		return t.behind
	case isIncomplete(state):
		return max(l.OfSource(now), now.Sub(cmp.Or(t.incompleteSince, now.Add(-t.behind))))
	}
	return max(l.OfSource(now), t.behind+l.overdue(now))
}

func (l Lags) overdue(now time.Time) time.Duration {
	if age := now.Sub(l.at); !l.at.IsZero() && age > maxMeasurementAge {
		return age
	}
	return 0
}
