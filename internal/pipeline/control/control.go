package control

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/pipeline/spec/topicspec"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
	"github.com/penstockio/penstock/rest/api"
)

const (
	firstResendDelay = time.Second
	maxResendDelay   = 30 * time.Second     // unless a target holds changes back
	timePerTable     = 5 * time.Millisecond // that is added, since a barrier makes each table commit
	manyTables       = 100                  // with fewer, a barrier that is needed is sent at once

	firstLoadDelay = time.Second
	maxLoadDelay   = 5 * time.Minute
	quietTime      = 30 * time.Second // without a need, after which the next load of a table is not delayed

	// MaxLoads is how many loads in a row may leave a table in need of another before it shows as failed. If its target has refused
	// their rows, no further load follows until a user asks for one or edits the pipeline.
	MaxLoads = 5

	maxSignalTopics = 1000
	maxReasonBytes  = 500
)

// State is what the controller remembers of a flow. The zero value is ready to use.
type State struct {
	Barrier int64 // the last one that was sent

	requested   int64 // a barrier for which a user waits
	unanswered  int   // how many answers to barriers were missing at the last step
	sentAt      time.Time
	resendAt    time.Time
	resendDelay time.Duration
	config      string                   // see Flow.Config
	tables      map[Key]tableState       // never changed
	failures    map[Key]string           // the causes of the tables that have failed, and have not streamed since; never changed
	loadedRows  map[Key]int64            // see followLoads; never changed
	unlisted    map[string]unlistedTable // by topic; never changed

	isSettled bool
}

// IsSettled reports whether further steps do nothing until the flow changes.
func (s State) IsSettled() bool { return s.isSettled }

// tableState is what the controller remembers of a table in a target.
type tableState struct {
	awaited int64 // the first barrier that was sent since the need for a load was known, or since the last load

	loads     int // in a row, after none of which the table was seen streaming
	loadDelay time.Duration
	nextLoad  time.Time // the earliest
	neededAt  time.Time // when it was last seen in need

	hasFailed bool

	need      string    // the last scope that it has asked for, as its status has that
	needSince time.Time // when it was first seen in its present need of a load
}

// HasFailed reports whether the loads of a table do not converge.
func (s State) HasFailed(key Key) bool { return s.tables[key].hasFailed }

// isRefusingLoads reports whether a target has taken rows of its last load, and has then refused one. Each further load would read
// the source again, only to meet the same obstacle.
func isRefusingLoads(sink connectapi.TableStatus) bool {
	return sink.State == connectapi.TableFailed && sink.NeedsLoad && sink.Rows > 0
}

// followFailures returns the causes of the tables that have failed, and have not streamed since.
func (s State) followFailures(f Flow) map[Key]string {
	if f.Source.Tables == nil {
		return s.failures
	}

	failures := map[Key]string{}
	for topic, source := range f.Source.Tables {
		for _, target := range f.Targets {
			key := Key{target.Name, topic}
			target.Failure = "" // that of a task says nothing about its tables
			switch state, _ := stateIn(f, target, topic, s.HasFailed(key)); {
			case state.State == api.TableFailed:
				failures[key] = cmp.Or(state.Cause, source.Cause, "it has failed")
			case s.failures[key] != "" && isIncomplete(state.State) && state.State != "":
				failures[key] = s.failures[key]
			}
		}
	}
	return failures
}

// Request returns the signal for a barrier that a user waits for. Later steps see to it that it reaches all tables.
func Request(s State, f Flow, now time.Time) (State, streamformat.Signal) {
	s.resendDelay = 0
	signal := s.sendBarrier(f, now)
	s.requested = s.Barrier
	return s, signal
}

// Step returns the next state, and the signals that the source has to get, in their order. If it can't be given them, the caller
// keeps the earlier state.
func Step(s State, f Flow, now time.Time) (State, []streamformat.Signal) {
	if !f.Source.IsRunning {
		return s, nil
	}

	s.loadedRows, s.unlisted = s.followLoads(f), s.followUnlisted(f, now)
	if s.failures = s.followFailures(f); s.config != f.Config { // the edit may have removed an obstacle
		s.config, s.tables = f.Config, maps.Clone(s.tables)
		maps.DeleteFunc(s.tables, func(_ Key, t tableState) bool { return t.hasFailed })
		for key, t := range s.tables { // the load for an edit is no repeat of the one before
			t.loadDelay, t.nextLoad = 0, time.Time{}
			s.tables[key] = t
		}
	}

	p := plan{now: now, loads: map[string][]string{}, reasons: map[string]string{}, next: map[Key]tableState{}}
	p.compared, p.sharingWait = map[string][]string{}, f.maxSharingWait()
	undecided, overdue := s.countUnlisted(now)
	p.unanswered += overdue
	if f.Source.Tables == nil { // a source may list its tables only with a barrier
		p.unanswered++
		maps.Copy(p.next, s.tables)
	}
	for topic, table := range f.Source.Tables {
		if table.Barrier < s.requested && !isHalted(table) {
			p.unanswered++
		}
		p.awaitsOthers = func(barrier int64) bool { return s.hasUndecidedTarget(f, table, barrier) }
		for _, target := range f.Targets {
			key := Key{target.Name, topic}
			if !f.Keeps(target, table) {
				continue
			}

			state := s.tables[key]
			if target.IsRunning && !isHalted(table) {
				state = p.decide(key, state, table, target.Tables[topic], s.requested)
			}
			if state != (tableState{}) {
				p.next[key] = state
			}
		}
	}

	// While many tables are loaded, there is always one that the source has finished and a sink has not reported yet. Such tables
	// wait for a later barrier, which most of them no longer need.
	signals := p.loadSignals()
	for i := range signals {
		signals[i].IsOptional = !signals[i].MayCompare
	}
	signals = append(signals, p.scoped...)
	count, isWaiting := len(f.Source.Tables), p.unanswered > 0 || len(p.awaiting) > 0
	if len(signals) == 0 && count >= manyTables && now.Sub(s.sentAt) < time.Duration(count)*timePerTable {
		p.awaiting = nil
	}
	if len(p.awaiting) > 0 {
		s.resendDelay = 0
	}
	if p.unanswered < s.unanswered { // the barrier is on its way
		s.postponeResend(f, now)
	}
	s.unanswered = p.unanswered + len(p.awaiting)
	if len(p.awaiting) > 0 || p.unanswered > 0 && !now.Before(s.resendAt) {
		barrier := s.sendBarrier(f, now)
		barrier.Topics = p.barrierTopics(f)
		signals = append(signals, barrier)
	} else if p.unanswered == 0 {
		s.resendDelay = 0
	}

	for _, key := range p.awaiting {
		state := p.next[key]
		state.awaited = s.Barrier
		p.next[key] = state
	}
	s.isSettled = len(signals) == 0 && len(s.tables) == 0 && len(p.next) == 0 && !isWaiting && undecided == 0
	s.tables = p.next
	return s, signals
}

// plan is what one step finds.
type plan struct {
	now  time.Time
	next map[Key]tableState

	awaiting   []Key               // tables that need a new barrier
	unanswered int                 // answers to earlier barriers that are missing
	behind     []Key               // tables that have not answered the barrier for their own load; they count as unanswered
	loads      map[string][]string // targets, by topic
	compared   map[string][]string // the same for those that may get a comparison instead
	reasons    map[string]string   // by topic

	scoped       []streamformat.Signal    // see scopes.go
	awaitsOthers func(barrier int64) bool // see sharedloads.go; for the present table
	sharingWait  time.Duration
}

// decide returns the next state of a table. sink is the zero value if the target has not reported it.
func (p *plan) decide(key Key, t tableState, source, sink connectapi.TableStatus, requested int64) tableState {
	isBeingLoaded := streamformat.NamesTarget(source.LoadsFor, key.Target) // the source sends the last barrier again afterwards
	switch isReported := sink.Topic != ""; {
	case sink.State == connectapi.TablePaused:
		return t

	case isReported && (!sink.NeedsLoad || source.State == connectapi.TableDropped):
		if sink.Barrier < requested && !isHalted(sink) && !isBeingLoaded && sink.Loads == "" {
			p.unanswered++
		}
		if isLoading(sink) && t.loads > 0 { // the load may still fail
			return tableState{loads: t.loads, loadDelay: t.loadDelay, nextLoad: t.nextLoad, neededAt: p.now, need: t.need}
		}
		if p.now.Sub(t.neededAt) >= quietTime {
			return tableState{}
		}
		if sink.State == connectapi.TableFailed { // that says nothing about its last load
			return t
		}
		return tableState{loadDelay: t.loadDelay, nextLoad: t.nextLoad, neededAt: t.neededAt}

	case isReported:
		t.neededAt, t.needSince = p.now, cmp.Or(t.needSince, p.now)
	}

	scope := t.followNeed(sink)
	switch {
	case isBeingLoaded:
	case t.awaited == 0:
		p.awaiting = append(p.awaiting, key)
	case sink.Barrier < t.awaited:
		p.unanswered++
		p.behind = append(p.behind, key)
	case p.now.Sub(t.needSince) < p.sharingWait && p.awaitsOthers(t.awaited):
	case p.now.Before(t.nextLoad), t.loads >= MaxLoads && isRefusingLoads(sink):
		t.hasFailed = t.loads >= MaxLoads
	default:
		t.hasFailed = t.loads >= MaxLoads
		t.loads++
		t.loadDelay = min(max(2*t.loadDelay, firstLoadDelay), maxLoadDelay)
		t.nextLoad = p.now.Add(t.loadDelay)

		p.awaiting = append(p.awaiting, key)
		if scope != nil {
			p.addScope(key, scope, sink.Cause)
			break
		}

		wanted := p.loads
		if t.mayCompare(sink) {
			wanted = p.compared
		}
		wanted[key.Topic] = append(wanted[key.Topic], key.Target)
		p.reasons[key.Topic] = cmp.Or(p.reasons[key.Topic], sink.Cause)
	}
	return t
}

// barrierTopics returns the topics that the plan's barrier is for, or nil if it is for all.
//
// A resync takes several barriers, and each commits the changes that a target holds back. In an object store, the resync of one
// table would cost several paid commits of all others. So a barrier that only serves loads names their tables, unless a
// target commits its tables together.
func (p *plan) barrierTopics(f Flow) (topics []string) {
	isTransactional := func(target Side) bool { return target.IsTransactional }
	if p.unanswered > len(p.behind) || !f.HoldsBack() || slices.ContainsFunc(f.Targets, isTransactional) {
		return nil
	}

	for _, key := range slices.Concat(p.awaiting, p.behind) {
		topics = append(topics, key.Topic)
	}
	slices.Sort(topics)
	if topics = slices.Compact(topics); len(topics) > maxSignalTopics {
		return nil
	}
	return topics
}

// loadSignals returns the signals for the plan's loads and comparisons.
func (p *plan) loadSignals() []streamformat.Signal {
	compared := p.signalsFor(p.compared)
	for i := range compared {
		compared[i].MayCompare = true
	}
	return append(p.signalsFor(p.loads), compared...)
}

// signalsFor returns one signal for all tables that the same targets need. loads has the targets by topic.
func (p *plan) signalsFor(loads map[string][]string) (signals []streamformat.Signal) {
	topicsOf := map[string][]string{}
	for _, topic := range slices.Sorted(maps.Keys(loads)) {
		targets := fmt.Sprintf("%q", loads[topic])
		topicsOf[targets] = append(topicsOf[targets], topic)
	}

	for _, targets := range slices.Sorted(maps.Keys(topicsOf)) {
		for topics := range slices.Chunk(topicsOf[targets], maxSignalTopics) {
			reason := p.reasons[topics[0]]
			if reason == "" || slices.ContainsFunc(topics, func(topic string) bool { return p.reasons[topic] != reason }) {
				reason = "a target needs all rows"
			}
			signals = append(signals, streamformat.Signal{
				Action:  streamformat.ActionLoad,
				Topics:  topics,
				Targets: loads[topics[0]],
				Reason:  shortReason(reason),
			})
		}
	}
	return signals
}

func shortReason(reason string) string {
	return strings.ToValidUTF8(reason[:min(len(reason), maxReasonBytes)], "")
}

// UserReason is the reason of a load that a user asks for.
const UserReason = topicspec.UserReason

// LoadSignals returns the signals for loads that a user asks for. It has the targets by topic.
func LoadSignals(targets map[string][]string) []streamformat.Signal {
	p := plan{loads: targets, reasons: map[string]string{}}
	for topic := range targets {
		p.reasons[topic] = UserReason
	}
	return p.loadSignals()
}

func (s *State) sendBarrier(f Flow, now time.Time) streamformat.Signal {
	s.Barrier = max(s.Barrier+1, now.UnixMilli())
	for _, side := range append([]Side{f.Source}, f.Targets...) {
		for _, table := range side.Tables {
			if table.Barrier < maxBarrier {
				s.Barrier = max(s.Barrier, table.Barrier+1)
			}
		}
	}

	s.sentAt, s.isSettled = now, false
	longest := maxResendDelay
	if f.HoldsBack() { // while another target is away, each barrier would commit all tables of this one
		longest = longestAutoInterval
	}
	s.resendDelay = min(max(2*s.resendDelay, firstResendDelay), longest)
	s.postponeResend(f, now)
	return streamformat.Signal{Action: streamformat.ActionBarrier, Barrier: s.Barrier}
}

func (s *State) postponeResend(f Flow, now time.Time) {
	s.resendAt = now.Add(s.resendDelay + time.Duration(len(f.Source.Tables))*timePerTable)
}

// maxBarrier is above all that a clock can have given, and exact in any reader of JSON.
const maxBarrier = 1 << 52
