package load

import (
	"encoding/json"
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

const (
	// A table with at most smallRows is small. Small tables are loaded beside large ones, so that they need not wait for hours.
	smallRows = 100_000

	// These limit the loads that have begun, and that no copier has tried yet. A sink needs a moment to create a table, so loads
	// begin ahead of the copiers. But the changes of a table wait from its beginning, so few large ones do.
	maxSmallAhead, maxLargeAhead = 128, 1

	// MaxOpenRanges limits the ranges of a load that have bounds, and are not published yet.
	MaxOpenRanges = 4096

	// The open ranges of all loads are part of each offset, which must fit into a message of a megabyte. From maxProgressBytes on, the
	// copiers have to commit before they get further ranges.
	maxProgressBytes = 256 << 10

	// maxRoundTime ends a round before the retention of a Kafka cluster removes its first changes.
	maxRoundTime = 24 * time.Hour

	reviewInterval = 100 * time.Millisecond
	stepBudget     = 20 * time.Millisecond // for questions to the database, since the stream waits meanwhile
)

// Stream is the source's task, as a scheduler sees it. It is only called from [Scheduler.Step].
type Stream interface {
	// EstimateSize returns about how large a table is in a scope. Nil stands for all rows. A number that is not known is 0.
	EstimateSize(topic string, scope *tablestream.Scope) (tablescan.Size, error)

	// Describe returns what readers need to know about a table as it is now. It returns nil if the table can't be read yet.
	// It returns [ErrNoScope] if readers can no longer select the scope.
	Describe(topic string, scope *tablestream.Scope) (*Description, error)

	// HasPassed reports whether the stream has passed a place. It returns an error if that is in another log.
	HasPassed(p sourcedb.Place) (bool, error)

	// Send adds a mark to the topic of a table, at the stream's position. snapshot is nil unless the table has no key.
	Send(topic string, h streamformat.Header, snapshot *sourcedb.Place)

	// NoteLoaded says that some targets have all ranges of a table.
	NoteLoaded(topic string, targets []string)

	// Note passes on the notes of a reader.
	Note(topic string, notes json.RawMessage)

	// Fail passes on a failure of the kind SourceChanged, SourceFailed or KeyRepeated. It may call the scheduler.
	Fail(topic string, f *Failure) error
}

// Description is what a source says about a table that is loaded.
type Description struct {
	Spec    json.RawMessage    // for a Reader
	Digest  string             // if it changes, the ranges so far are void
	Members []string           // the sorted names of the source tables to read
	IsExact bool               // it has no key, so all its rows must be read at one position
	Share   sourcedb.ShareFunc // nil unless several readers can do that

	WithVectors *tablestream.Definition // its definition if it has vectors, and else nil

	NeedsRows string // why a reader would take no [Offer]; may be empty
}

// Scheduler begins loads, sends their marks, and publishes the ranges that copiers have written. Acknowledge may be called from any
// goroutine. The other methods belong to the goroutine of the stream, and only they begin, publish or end anything. Otherwise an
// offset could be stored that does not agree with the marks before it.
type Scheduler struct {
	Loads       *Loads
	Comparisons *Comparisons
	Dispatcher  *Dispatcher

	log *slog.Logger
	mu  *monitor // it guards the scheduler and all its parts

	// These parts own their state, and do not know the others.
	workers *workerSet
	leases  *leaseTable
	outages outages
	journal *journal
}

// NewScheduler returns a scheduler without loads.
func NewScheduler(log *slog.Logger) *Scheduler {
	mu := &monitor{changed: make(chan struct{})}
	s := &Scheduler{
		log:     log,
		mu:      mu,
		workers: &workerSet{calledAt: map[string]time.Time{}, failedAt: map[string]time.Time{}},
		leases:  &leaseTable{byID: map[int64]*lease{}, wake: mu.wake},
		outages: outages{},
		journal: &journal{queue: map[string]bool{}},
	}
	s.Loads = &Loads{log: log, mu: mu, leases: s.leases, journal: s.journal, tables: map[string]*table{}}
	s.Comparisons = &Comparisons{log: log, mu: mu, loads: s.Loads, workers: s.workers, journal: s.journal, byGeneration: map[int64]*load{}}
	s.Dispatcher = &Dispatcher{mu: mu, loads: s.Loads, workers: s.workers, leases: s.leases, outages: s.outages, journal: s.journal}

	s.Loads.onQueued, s.Loads.onEnded = s.Comparisons.offer, s.Comparisons.forget
	s.leases.onRevokedEnded = func(t *table) {
		s.Loads.forgetIfIdle(t)
		s.Loads.reviewAt = time.Time{}
	}

	s.journal.version = s.Loads.nextTime()
	s.journal.stored = s.journal.version
	return s
}

// newID returns the ID of a load, a spec or a lease. It is random, since a copier may still have those of an earlier task.
func newID() int64 { return 1 + rand.Int64N(math.MaxInt64) }

// Step does the work that is due. It is called between two transactions of the stream, and reports whether the task should flush.
func (s *Scheduler) Step(now time.Time, stream Stream) (needsFlush bool, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.Loads.tables) == 0 && !s.leases.hasReturned() {
		return s.journal.needsFlush(), nil
	}

	if err := s.takeReturned(now, stream); err != nil {
		return false, err
	}
	if err := s.estimate(now, stream); err != nil {
		return false, err
	}
	if err := s.describeAgain(stream); err != nil {
		return false, err
	}
	s.leases.passFences(stream)

	if !now.Before(s.Loads.reviewAt) {
		s.Loads.reviewAt = now.Add(reviewInterval)
		s.leases.expire(now)
		for _, l := range slices.Clone(s.Loads.begun) {
			s.review(l, now, stream)
		}
		s.Comparisons.review()
		if err := s.beginQueued(now, stream); err != nil {
			return false, err
		}
	}
	return s.journal.needsFlush(), nil
}

// estimate sorts queued loads by their sizes.
func (s *Scheduler) estimate(now time.Time, stream Stream) (err error) {
	return s.Loads.queued.sortSome(now, func(l *load) error {
		var size tablescan.Size
		if s.mu.unlocked(func() { size, err = stream.EstimateSize(l.Topic, l.Scope) }); err == nil {
			l.expectedRows, l.expectedBytes = size.Rows, size.Bytes
			l.isSized, s.Loads.reviewAt = true, time.Time{}
		}
		return err
	})
}

// describeAgain renews the descriptions that are outdated, and restarts the loads whose ranges no longer fit them.
func (s *Scheduler) describeAgain(stream Stream) error {
	isSettled := func(l *load) bool { return l.isEnded || l.description != nil }
	for _, l := range slices.Clone(s.Loads.undescribed) {
		if isSettled(l) {
			continue
		}

		d, err := s.describe(l, stream)
		switch {
		case err != nil:
			return err
		case d == nil:
			continue
		case l.Digest != d.Digest && !s.Loads.carryOver(l, d):
			s.Loads.restart(l)
			continue
		}

		l.useDescription(d)
		if l.isRestored {
			l.isRestored, l.task = false, newID()
			s.send(l, stream, streamformat.RangeMark{Step: streamformat.StepResume, Task: l.task})
		}
		s.mu.wake()
	}

	s.Loads.undescribed = slices.DeleteFunc(s.Loads.undescribed, isSettled)
	return nil
}

// describe returns nil if the load has to wait, or if a load of all rows has taken its place.
func (s *Scheduler) describe(l *load, stream Stream) (d *Description, err error) {
	s.mu.unlocked(func() { d, err = stream.Describe(l.Topic, l.Scope) })
	if errors.Is(err, ErrNoScope) {
		l.widen(err.Error())
		s.Loads.restart(l)
		return nil, nil
	}
	return d, err
}

func (l *load) useDescription(d *Description) {
	l.description, l.specID, l.members, l.mayGoOn = d, newID(), d.Members, false
	l.Digest, l.Members = d.Digest, len(d.Members)
}

// beginQueued begins loads until enough of them wait for copiers. None begins before a worker has named the targets.
func (s *Scheduler) beginQueued(now time.Time, stream Stream) error {
	if !s.workers.hasAny(now) {
		return nil
	}
	s.Comparisons.beginOffered(stream)

	smallAhead, largeAhead := 0, 0
	for _, l := range s.Loads.begun {
		switch {
		case l.isTried || s.outages.hasAllTargetsOf(l):
		case l.isSmall():
			smallAhead++
		default:
			largeAhead++
		}
	}

	return s.Loads.queued.beginSome(maxLargeAhead-largeAhead, maxSmallAhead-smallAhead, func(queue []*load, count int) ([]*load, error) {
		return s.beginSome(queue, count, now, stream)
	})
}

// beginSome begins up to so many loads of a queue, and returns the rest.
func (s *Scheduler) beginSome(queue []*load, count int, now time.Time, stream Stream) (_ []*load, err error) {
	var postponed, begun []*load
	for ; len(queue) > 0 && count > 0 && err == nil; queue = queue[1:] {
		switch l := queue[0]; {
		case l.isEnded:
		case l.table.revoked > 0 || now.Before(l.problem.retryAt) || l.losses >= maxLosses:
			postponed = append(postponed, l)
		default:
			if err = s.begin(l, now, stream); l.Generation == 0 && !l.isEnded {
				postponed = append(postponed, l)
			} else if !l.isEnded {
				begun = append(begun, l)
			}
			count--
		}
	}
	if s.workers.readerLimit == 0 { // a group has a copier of its own
		formGroup(begun)
	}
	s.Loads.begun = append(s.Loads.begun, slices.DeleteFunc(begun, func(l *load) bool { return l.isEnded })...)
	if len(begun) > 0 {
		s.mu.wake()
	}

	if len(postponed) == 0 {
		return queue, err
	}
	return append(postponed, queue...), err
}

// begin sends the first mark of a load. The table is described only now, so that readers prove that they see all before the mark.
func (s *Scheduler) begin(l *load, now time.Time, stream Stream) error {
	if l.Targets = s.workers.settings.targetsAmong(l.Targets, l.table); len(l.Targets) == 0 {
		s.Loads.end(l)
		return nil
	}
	d, err := s.describe(l, stream)
	if err != nil || d == nil {
		return err
	}

	l.useDescription(d)
	l.id, l.Generation, l.ChangeBytes, l.RoundMillis = newID(), s.Loads.nextTime(), 0, now.UnixMilli()
	if d.IsExact {
		l.useSingleRange()
	}

	step := streamformat.StepBegin
	if l.Scope != nil {
		step = streamformat.StepBeginScope
	}
	s.send(l, stream, streamformat.RangeMark{Step: step})
	return nil
}

// targetsAmong returns those of some targets that exist and keep a table. Without names, it returns all that keep it.
func (s Settings) targetsAmong(names []string, t *table) (targets []string) {
	for _, target := range s.Targets {
		keeps := len(target.Patterns) == 0 || t.matches(target.Patterns)
		if keeps && (len(names) == 0 || slices.Contains(names, target.Name)) {
			targets = append(targets, target.Name)
		}
	}
	return targets
}

func (t *table) matches(patterns []string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return tablestream.Matches(pattern, t.name) })
}

func (s *Scheduler) send(l *load, stream Stream, mark streamformat.RangeMark) {
	h := streamformat.Header{Kind: streamformat.Describe, Generation: l.Generation, Targets: l.Targets, Ranges: &mark}
	if mark.Step.IsBegin() {
		h.Reason, h.Scope, h.IsOptional = l.Reason, l.Scope, l.IsOptional
		h.ExpectedRows, h.ExpectedBytes = l.expectedRows, l.expectedBytes
	}

	stream.Send(l.Topic, h, l.snapshot)
	s.journal.hasMarks = true
}

// review ends the round of a load if that is due, and follows edits of the pipeline's targets.
func (s *Scheduler) review(l *load, now time.Time, stream Stream) {
	if s.workers.settings.Targets != nil {
		kept := s.workers.settings.targetsAmong(l.Targets, l.table)
		if gone := slices.DeleteFunc(slices.Clone(l.Targets), func(name string) bool { return slices.Contains(kept, name) }); len(gone) > 0 {
			s.Loads.removeTargets(l, gone)
		}
	}
	if l.isEnded {
		return
	}
	if isStalled := s.workers.settings.wastesSnapshot(l, now); isStalled || l.isSpoiled() {
		// A stalled load only avoids shared snapshots from now on if it has had a problem. Otherwise it has just waited for a
		// copier.
		l.avoidsSharing = l.avoidsSharing || isStalled && l.problem.Kind != ""
		s.Loads.beginAgain(l, now)
		return
	}

	// The snapshot could not be taken. A single reader reads the table instead, and its errors show in the status.
	if l.shared != nil && l.shared.isFailed {
		l.releaseSnapshot()
		l.shared, l.avoidsSharing = nil, true
		l.useSingleRange()
	}
	s.detachAbsent(l, now)

	if s.workers.settings.isRoundOver(l, now) && l.leases == 0 && l.table.revoked == 0 {
		s.send(l, stream, streamformat.RangeMark{Step: streamformat.StepReplay, Round: l.Round})
		l.id, l.Round, l.ChangeBytes, l.RoundMillis = newID(), l.Round+1, 0, now.UnixMilli()
		l.hasProgressed = false

		// The table is described again, so that readers prove that they see all changes up to this mark (I6). Otherwise a later
		// range could replace a row by one that is older than the replayed changes.
		s.Loads.refresh(l.table)
		s.journal.noteProgress(l)
		s.mu.wake()
	}
}

// isRoundOver reports whether the changes that wait for a load should be applied before its next range. Each round has at least
// one commit, so that a load ends even if its table changes faster than a target can follow.
func (s Settings) isRoundOver(l *load, now time.Time) bool {
	isTooMuch := s.BacklogBytes > 0 && l.ChangeBytes > s.BacklogBytes
	isTooOld := now.Sub(time.UnixMilli(l.RoundMillis)) > maxRoundTime
	return (isTooMuch || isTooOld) && l.hasProgressed && l.shared == nil
}

// size returns about how many rows a load has. An estimate may be far too low.
func (l *load) size() int64 { return max(l.expectedRows, l.Rows, 1) }

func (l *load) isSmall() bool { return l.size() <= smallRows }

// takeReturned publishes the ranges that are written, and handles the failures of the others.
func (s *Scheduler) takeReturned(now time.Time, stream Stream) error {
	for s.leases.hasReturned() {
		r := s.leases.nextReturned()
		l, isRevoked := r.leases[0].load, false

		// If a lease has expired, the commit has rows of a range that another copier may have too. None of its ranges is
		// published then.
		isWhole := len(r.leases) == len(r.Reports)
		for _, le := range r.leases {
			isRevoked, isWhole = isRevoked || le.isRevoked, isWhole && le.load == l && le.open != nil
			s.leases.release(le, r.Failure == nil || r.HasWritten)
		}

		switch {
		case isRevoked:
		case r.Failure == nil && isWhole:
			s.publish(l, r.leases, r.outcome, stream)
		case r.Failure != nil:
			s.workers.blame(r.leases[0].copier.worker, r.Failure, now)
			if err := s.fail(l, r, now, stream); err != nil {
				return err
			}
		}
	}
	return nil
}

// publish tells the sinks that some ranges are written, and ends the load after the last one.
func (s *Scheduler) publish(l *load, leases []*lease, o outcome, stream Stream) {
	mark := streamformat.RangeMark{Step: streamformat.StepRanges, Receipts: o.Receipts}
	for _, le := range leases {
		report := o.Reports[le.id]
		mark.Ranges, l.Rows = append(mark.Ranges, le.open.Number), l.Rows+report.Rows
		l.Open = slices.DeleteFunc(l.Open, func(r *openRange) bool { return r == le.open })
		if le.start.IsLarge {
			s.workers.settings.timeLargeRange(le, report)
		} else {
			l.adapt(le.start, report)
		}

		if le.open.Member == AllMembers || l.shared != nil {
			l.snapshot = &le.start.Place
		}
		if report.Notes != nil {
			stream.Note(l.Topic, report.Notes)
		}
	}
	slices.Sort(mark.Ranges)
	s.send(l, stream, mark)

	l.restarts, l.hasProgressed, l.advancedAt = 0, true, time.Now()
	s.outages.noteSuccess(l)
	s.journal.noteProgress(l)

	if !l.IsSplit || len(l.Open) > 0 {
		s.Loads.detachSlow(l, o.Seconds)
		return
	}
	stream.NoteLoaded(l.Topic, l.Targets)
	s.send(l, stream, streamformat.RangeMark{Step: streamformat.StepEnd, Count: l.SplitRanges})
	s.log.Info("a table is loaded", "table", l.table.name.String(), "rows", l.Rows, "ranges", l.SplitRanges, "reason", l.Reason)
	s.Loads.end(l)
}

// adapt sizes the next ranges by one that was read. They should take about a second, and fit into the memory of a copier.
func (l *load) adapt(start Start, r Report) {
	const wantedSeconds, minRows = 1.0, 100
	if start.Rows == 0 {
		return
	}

	maxBytes := float64(rangeBytes)
	l.isWide = r.isWide()
	if l.isWide {
		maxBytes *= WideRangeFactor
	}

	const maxGrowth = 2
	excess := max(r.Seconds/wantedSeconds, float64(r.Bytes)/maxBytes, 1.0/maxGrowth)
	l.rangeRows = max(int(float64(start.Rows)/excess), min(minRows, start.Rows))
}
