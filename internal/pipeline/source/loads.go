package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// This file has the state machine of a stream's load. Nothing else changes a phase.
//
//	from         to           transition  when
//	any          loadQueued   queue       a table is new or stale, a load restarts, or the loader can't start one at once
//	loadQueued   loadIdle     handOver    a snapshot has defined the tables, and the scheduler takes the load over
//	loadQueued   loadSending  begin       a snapshot sends the first rows through the topic
//	loadSending  loadIdle     end         it has sent the last ones
//	any          loadIdle     cancel      the stream is dropped or paused, or has failed
//	loadIdle     any          restore     a task starts with jobs in its offset
//
// A load in ranges does not hold up its stream, which is idle meanwhile. The scheduler of internal/pipeline/load tracks its ranges.
type loadPhase uint8

const (
	loadIdle loadPhase = iota
	loadQueued
	loadSending
)

// Loader moves the rows of loads. It is a [RangeLoader], or a topicloads.Loader.
type Loader interface {
	// Start begins to load a stream whose tables are defined. It reports false if it needs a snapshot for that.
	Start(topic string, r load.Request) bool

	// Restore takes over the loads in ranges that an earlier task has left, by their topics.
	Restore(requests map[string]load.Request) error

	// Step does the work that is due between two transactions.
	Step(ctx context.Context, log Log) error

	// Serve responds to a worker's request for ranges. It is safe for concurrent use.
	Serve(ctx context.Context, request []byte) ([]byte, error)
}

// loadState is what a stream knows of its load.
type loadState struct {
	queuedLoad
	phase      loadPhase
	isRepeated bool // sinks may have had the table before
	mayOverlap bool // it was interrupted, so some of its rows may be sent twice

	rows, expectedRows, expectedBytes int64
}

func (l *loadState) hasJobs() bool { return l.phase != loadIdle }

func (l *loadState) dropsChanges() bool { return l.phase == loadQueued && l.isRequired }

// Loads decides when the streams are loaded.
type Loads struct {
	jobs      jobQueue
	logger    *slog.Logger
	scheduler *load.Scheduler
	settings  *tableread.Settings
	state     *taskState

	tables   *Catalog
	streams  *Streams
	out      *streamWriter
	cascades *Cascades
	statuses *StatusTable
	loader   Loader
	isPolled bool       // see [Engine.UsePolling]
	hashes   HashKeeper // nil in a copy, and with a log
}

// Use sets the loader. It is called once, before [Engine.Open].
func (l *Loads) Use(loader Loader) { l.loader = loader }

// IsLoading reports whether a table has a load that is queued or running.
func (l *Loads) IsLoading(name tablestream.Name) bool {
	t := l.tables.find(name, 0)
	return t != nil && t.stream != nil && (t.stream.load.hasJobs() || l.scheduler.Loads.LoadsFor(t.stream.route.Topic) != "")
}

// Request starts or queues loads of the streams with the given topics, or of all streams if topics is empty.
func (l *Loads) Request(topics []string, r load.Request) {
	for _, s := range l.streams.withTopics(topics) {
		l.request(s, r)
	}
}

// RequestTable starts or queues a load of a source table into all targets. The table must be in [Catalog.All].
func (l *Loads) RequestTable(name tablestream.Name, reason string) {
	l.request(l.tables.byName[name].stream, load.Request{Reason: reason})
}

// request starts or queues a load, unless the stream has no rows to send now.
func (l *Loads) request(s *tableStream, r load.Request) {
	if s.isDropped() || s.isSilent || s.obstacle.cause != "" {
		return
	}

	if !l.hasScopes() {
		r.Scope = nil
	}
	if r.Scope == nil {
		l.streams.noteWholeLoad(s, r.Targets)
	}
	if s.document != nil && r.Scope == nil && len(r.Targets) == 0 { // the load finds the documents that are still too large
		s.document.LeftOut.Clear()
	}

	wasLoading := l.scheduler.Loads.LoadsFor(s.route.Topic) != ""
	isDefined := !s.load.hasJobs() && (s.canBeRead() || s.document != nil)
	r.Reason = shortReason(r.Reason)
	if !l.mayCompare(s) {
		r.Compares = load.ComparesNone
	}
	if isDefined && l.loader.Start(s.route.Topic, r) {
		s.load.isRepeated = s.load.isRepeated || !wasLoading
		l.statuses.noteOutdated()
		return
	}
	l.queue(s, queuedLoad{Targets: r.Targets, Reason: r.Reason, isNotCompared: r.Compares == load.ComparesNone})
}

// mayCompare reports whether the resyncs of a stream can be comparisons.
func (l *Loads) mayCompare(s *tableStream) bool {
	return l.hasScopes() && s.definition != nil && len(s.definition.Key) > 0
}

// comparabilityOf returns which targets may be compared for the queued load of a stream.
func (l *Loads) comparabilityOf(s *tableStream) load.Comparability {
	switch {
	case s.load.isNotCompared || !l.mayCompare(s):
		return load.ComparesNone
	case s.isSent:
		return load.ComparesAny
	}
	return load.ComparesAdopted
}

// hasScopes reports whether a load can have a scope.
func (l *Loads) hasScopes() bool {
	_, hasRanges := l.loader.(*RangeLoader)
	return hasRanges && !l.isPolled && !l.out.hasNoLog() && !l.settings.LoadsOnRequest
}

// awaitSuffix follows the topic in the jobs of awaitSnapshot. No topic has it.
const awaitSuffix = " (scope)"

// awaitSnapshot holds the loads of a stream until a snapshot has defined some of its tables. Its changes go on.
func (l *Loads) awaitSnapshot(s *tableStream, tables []*sourceTable) {
	topic := s.route.Topic + awaitSuffix
	queued := l.jobs.tablesOf(topic)
	for _, t := range tables {
		s.awaitsSnapshot = true
		if !slices.Contains(queued, t.ref()) {
			l.jobs.add(t.ref(), queuedLoad{Topic: topic})
		}
	}
}

// repair is like request for a table whose replicas were found to be wrong. If loads need a request, it only tells the sinks.
func (l *Loads) repair(s *tableStream, r load.Request) {
	if l.settings.LoadsOnRequest && len(s.members) > 0 {
		l.Resync(s.members[0].Name, r.Reason)
	} else {
		l.request(s, r)
	}
}

func shortReason(reason string) string { return fmt.Sprintf("%.200s", reason) }

// Resync is like [Catalog.MarkUnknown] for a table that is defined, but the status shows the given reason.
func (l *Loads) Resync(name tablestream.Name, reason string) {
	l.tables.MarkUnknown(name, 0)
	l.streams.settle()

	if t := l.tables.find(name, 0); t != nil && t.stream != nil && t.stream.load.hasJobs() {
		l.cancel(t.stream)
		l.require(t.stream, reason)
	}
}

// require queues a load for a stream whose replicas are known to be wrong.
func (l *Loads) require(s *tableStream, reason string) {
	l.queue(s, queuedLoad{Reason: reason, isRequired: true})
}

// queue queues a load of the whole stream. A load that is already queued or running is merged into the new one.
func (l *Loads) queue(s *tableStream, next queuedLoad) {
	old, isRepeated := s.load, s.isSent
	running, isRunning := l.scheduler.Loads.RequestOf(s.route.Topic)
	if isRunning {
		old.Targets, old.Reason, old.isNotCompared = running.Targets, running.Reason, running.Compares == load.ComparesNone
	}
	if isRunning || old.hasJobs() {
		if len(next.Targets) == 0 || len(old.Targets) == 0 {
			next.Targets = nil
		} else {
			next.Targets = slices.Compact(slices.Sorted(slices.Values(slices.Concat(next.Targets, old.Targets))))
		}
		next.Reason, isRepeated = cmp.Or(old.Reason, next.Reason), old.isRepeated
	}
	l.cancel(s)

	next.Topic, next.Reason, next.isRequired = s.route.Topic, shortReason(next.Reason), next.isRequired || old.isRequired
	next.isNotCompared = next.isNotCompared || old.isNotCompared
	s.load = loadState{queuedLoad: next, phase: loadQueued, isRepeated: isRepeated}
	for _, t := range s.members {
		l.jobs.add(t.ref(), next)
	}
	if d := s.document; d != nil && d.Root != nil {
		l.jobs.add(sourcedb.TableRef{ID: sourcedb.IDOf(d.Root.Name), Number: d.Root.Number}, next)
	}
	l.statuses.noteOutdated()
}

// cancel ends the load of a stream, if it has one.
func (l *Loads) cancel(s *tableStream) {
	l.scheduler.Loads.Cancel(s.route.Topic)
	if s.awaitsSnapshot {
		s.awaitsSnapshot = false
		l.jobs.remove(func(topic string) bool { return topic == s.route.Topic+awaitSuffix })
	}
	if s.load.hasJobs() {
		l.jobs.remove(func(topic string) bool { return topic == s.route.Topic })
		s.load = loadState{}
	}
}

// restart makes the load of a stream begin again, if it has one.
func (l *Loads) restart(s *tableStream) {
	if s.load.hasJobs() {
		l.queue(s, queuedLoad{Targets: s.load.Targets, Reason: s.load.Reason})
	} else {
		l.scheduler.Loads.Restart(s.route.Topic)
	}
}

// keep restarts a stream's load if the stream now has other rows, or a queued table was renamed. Otherwise the load
// continues, and its readers get a fresh description of the tables.
func (l *Loads) keep(s *tableStream, hasOtherRows bool) {
	isRenamed := func(queued sourcedb.TableRef) bool {
		t := l.tables.find(queued.ID.TableName(), queued.Number)
		return t == nil || t.Name != queued.ID.TableName()
	}

	if hasOtherRows || s.load.hasJobs() && slices.ContainsFunc(l.jobs.tablesOf(s.route.Topic), isRenamed) {
		l.restart(s)
	} else {
		l.scheduler.Loads.Refresh(s.route.Topic)
	}
}

// Fail fails the stream with a topic if it has jobs. A key that is not unique pauses the stream instead.
func (l *Loads) Fail(topic string, cause error, statement string) {
	s := l.streams.byTopic[strings.TrimSuffix(topic, awaitSuffix)]
	if repeated, ok := errors.AsType[*tableread.RepeatedKeyError](cause); ok {
		l.streams.pauseForRepeatedKey(s, repeated)
	} else if s != nil && (s.load.hasJobs() || s.awaitsSnapshot) {
		l.streams.fail(s, cause, statement)
	}
}

// handOver starts the loads whose tables a snapshot has defined, and removes all jobs.
func (l *Loads) handOver() {
	l.jobs.remove(func(string) bool { return true })
	for _, s := range l.streams.sorted() {
		s.awaitsSnapshot = false
		if !s.load.hasJobs() {
			continue
		}

		l.noteGap(s)
		isUnwanted := s.load.isRequired && l.settings.LoadsOnRequest
		s.load.phase, s.load.isRequired = loadIdle, false
		switch {
		case !s.canBeRead():
			l.streams.fail(s, ErrTableGone, "")
		case isUnwanted:
			l.streams.describeLater(s)
		case !s.isSilent:
			l.loader.Start(s.route.Topic, load.Request{Targets: s.load.Targets, Reason: s.load.Reason, Compares: l.comparabilityOf(s)})
			s.load.isNotCompared = false
			l.streams.describeLater(s) // a sink takes a while to find a new topic
		}
	}
}

// begin is called before a snapshot sends the rows of one of a stream's tables. It reports whether that table is the first.
func (l *Loads) begin(s *tableStream, t *sourceTable) (isFirst bool) {
	id := sourcedb.IDOf(t.Name)
	if s.document != nil {
		id = documentID(s.document)
	}

	state, awaitsRepair := &s.load, l.cascades.NoteReplaced(id)
	if state.phase == loadSending {
		return false
	}
	if awaitsRepair { // a target with the new rows could not tell what the others lack
		state.Targets = nil
	}

	state.phase, state.Generation, state.Definition, state.rows = loadSending, l.out.nextTime(), s.digest, 0
	s.isInvalid, s.hasGap = false, false
	l.noteGap(s)

	l.out.send(s, streamformat.Header{
		Kind:          streamformat.LoadBegin,
		Position:      l.out.position(describeSlot),
		Reason:        state.Reason,
		Generation:    state.Generation,
		Targets:       state.Targets,
		ExpectedRows:  state.expectedRows,
		ExpectedBytes: state.expectedBytes,
	}, nil)
	return true
}

// end is called when a snapshot has sent the rows of all of a stream's tables.
func (l *Loads) end(s *tableStream) {
	state := s.load
	header := streamformat.Header{Kind: streamformat.LoadEnd, Position: l.out.position(describeSlot), Generation: state.Generation}
	l.out.send(s, header, nil)

	if !s.isSilent {
		l.logger.Info("a table is loaded", "table", s.name.String(), "rows", state.rows, "reason", state.Reason)
	}
	s.load = loadState{rows: state.rows, expectedRows: state.rows}
}

// noteGap is called when a stream stops waiting for its load. If it has dropped its changes meanwhile, its next record says so.
func (l *Loads) noteGap(s *tableStream) {
	if s.load.isRequired && !l.out.hasNoLog() {
		s.gapReason = cmp.Or(s.load.Reason, "the source has not sent them")
	}
}

// resumeInterrupted resumes the loads that an earlier snapshot has begun, and restarts those that can't be resumed.
func (l *Loads) resumeInterrupted() {
	for _, s := range l.streams.sorted() {
		lacksKey := slices.ContainsFunc(s.members, func(t *sourceTable) bool { return len(t.Key) == 0 })
		if s.load.phase == loadSending && (lacksKey || l.isPolled || s.load.Definition != s.digest) {
			l.restart(s)
		}
		s.load.mayOverlap = s.load.phase == loadSending
	}
}

// restore recovers the loads of an earlier task. It removes the jobs that belong to no stream.
func (l *Loads) restore() error {
	l.jobs.remove(func(topic string) bool {
		topic, isAwaited := strings.CutSuffix(topic, awaitSuffix)
		s := l.streams.byTopic[topic]
		return s == nil || s.isDropped() || isAwaited && !l.hasScopes()
	})

	for _, job := range *l.jobs.jobs {
		topic, isAwaited := strings.CutSuffix(job.Load.Topic, awaitSuffix)
		s := l.streams.byTopic[topic]
		if isAwaited {
			s.awaitsSnapshot = true
			continue
		}

		queued := queuedLoad{Load: job.Load, isRequired: job.SignalID == sourcedb.NewTableSignal}
		s.load = loadState{queuedLoad: queued, phase: loadQueued, rows: s.load.rows + job.Rows}
		if job.Load.Generation != 0 {
			s.load.phase = loadSending
		}
	}
	return l.loader.Restore(l.tables.store.loads)
}

// idleStream returns the stream with a topic, or nil if that is dropped or has jobs.
func (l *Loads) idleStream(topic string) *tableStream {
	if s := l.streams.byTopic[topic]; s != nil && !s.isDropped() && !s.load.hasJobs() {
		return s
	}
	return nil
}

// Requeue forgets a stored load in ranges, and has it begin again.
func (l *Loads) Requeue(topic string, r load.Request) {
	if s := l.idleStream(topic); s != nil {
		l.request(s, r)
	}
	l.tables.store.noteLoad(topic, nil)
}

// checkpoint copies the scheduler's progress into the [State] for the next offset.
func (l *Loads) checkpoint() {
	c := l.scheduler.Checkpoint()
	l.state.Loads, l.state.LoadsVersion = c.Progress, c.Version
	for topic, request := range c.Requests {
		l.tables.store.noteLoad(topic, request)
		l.statuses.noteOutdated()
	}
}
