package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

const (
	// leaseTime is how long a range belongs to a worker that does not renew it. A worker stops writing after two thirds of that.
	leaseTime = 15 * time.Second

	// callPatience is how long the scheduler keeps a call that has to wait.
	callPatience = time.Second

	// workerPatience is how long a worker that is silent keeps its share of the readers.
	workerPatience = 3 * time.Second

	// rangeBytes is the size that a range should not exceed.
	rangeBytes = 8 << 20

	// The format of a table with fewer than tinyRows makes no difference.
	tinyRows = 1000
)

// lease gives a range to a copier.
type lease struct {
	id     int64
	load   *load
	open   *openRange // nil while its copier finds the end of the range
	copier copierID

	grantedAt, renewedAt time.Time
	isRevoked            bool
	isReturned           bool

	start     Start
	startedAt time.Time // zero until the copier has asked for clearance
	isPassed  bool      // the stream has passed start.Place
	failure   *Failure  // why it never will
	rows      int64     // that were read
	charged   int64     // the rows that count against RowsPerSecond so far
	rate      int       // the RowsPerSecond under which it was granted
}

type copierID struct {
	worker string
	index  int
}

// returnedLeases wait for the next step.
type returnedLeases struct {
	leases []*lease
	outcome
}

// Serve responds to a request of a copier.
func (s *Scheduler) Serve(ctx context.Context, request []byte) ([]byte, error) {
	m, err := decode(request)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	switch m.op {
	case opAcquire:
		return handle(m, func(r leaseRequest) (assignment, error) { return s.acquire(ctx, r), nil })
	case opAcquireGroup:
		return handle(m, func(r leaseRequest) ([]assignment, error) { return s.acquireGroup(ctx, r), nil })
	case opReturnGroup:
		return handle(m, func(all []outcome) (struct{}, error) {
			for _, o := range all {
				s.takeBack(o)
			}
			return struct{}{}, nil
		})
	case opClear:
		return handle(m, func(c clearance) (verdict, error) { return s.clear(ctx, c), ctx.Err() })
	case opHashes:
		return handle(m, func(h Hashes) (verdict, error) { return s.takeHashes(ctx, h, m.rows) })
	case opRenew:
		return handle(m, func(r renewal) ([]int64, error) { return s.renew(r), nil })
	case opReturn:
		return handle(m, func(o outcome) (struct{}, error) { s.takeBack(o); return struct{}{}, nil })
	}
	return nil, fmt.Errorf("the scheduler of loads has no operation %.40q", m.op)
}

// await calls isDone until it returns true, or until a call has waited for long enough. The caller holds the lock.
func (s *Scheduler) await(ctx context.Context, isDone func(now time.Time) bool) {
	const pollInterval = 20 * time.Millisecond // since pauses end without an event
	deadline := time.Now().Add(callPatience)

	for now := time.Now(); ctx.Err() == nil && !isDone(now) && now.Before(deadline); now = time.Now() {
		changed := s.changed
		s.unlocked(func() {
			select {
			case <-changed:
			case <-time.After(pollInterval):
			case <-ctx.Done():
			}
		})
	}
}

// acquire returns a range for a copier. It returns none at once if the copier should commit the ranges that it has.
func (s *Scheduler) acquire(ctx context.Context, request leaseRequest) (a assignment) {
	if request.Settings.Version >= s.settings.Version {
		if request.Settings.RowsPerSecond != s.settings.RowsPerSecond { // rows that were read under another limit are not paid for
			s.grantAt = time.Time{}
		}
		s.settings = request.Settings
	}
	if !s.hasWorkers(time.Now()) {
		s.reviewAt = time.Time{}
	}

	s.await(ctx, func(now time.Time) bool {
		s.workers[request.Worker] = now
		if request.Continues == 0 && now.Before(s.grantAt) {
			return false
		}

		var l *load
		if request.TakesOnlyTiny {
			l = s.chooseTiny(request.Continues != 0, now)
		} else if request.Copier < s.copiersOf(request.Worker, now) {
			l = s.choose(request, now)
		}
		if l != nil && l.shared != nil && !request.PassesSnapshots {
			l = nil
		}

		a.HasMore = l != nil && l.id == request.Continues
		if l == nil || !s.hasFreeRange(l) || now.Before(s.grantAt) {
			return request.Continues != 0 && !a.HasMore
		}
		a = s.grant(l, request, now)
		return true
	})
	return a
}

// hasWorkers reports whether a worker has called lately, so that the settings are up to date.
func (s *Scheduler) hasWorkers(now time.Time) bool {
	maps.DeleteFunc(s.workers, func(_ string, calledAt time.Time) bool { return now.Sub(calledAt) > workerPatience })
	maps.DeleteFunc(s.failedAt, func(worker string, _ time.Time) bool { return s.workers[worker].IsZero() })
	return len(s.workers) > 0
}

// copiersOf returns how many copiers of a worker get ranges. The pipeline's readers are shared out evenly. If some
// workers get fewer than others, it is those whose ranges have failed last, since such a worker may lack a plugin or a route.
func (s *Scheduler) copiersOf(worker string, now time.Time) int {
	if !s.hasWorkers(now) || s.settings.Readers == 0 {
		return MaxReaders
	}

	byFailure := func(a, b string) int { return cmp.Or(s.failedAt[a].Compare(s.failedAt[b]), cmp.Compare(a, b)) }
	rank := slices.Index(slices.SortedFunc(maps.Keys(s.workers), byFailure), worker)
	return (s.settings.Readers + len(s.workers) - 1 - rank) / len(s.workers)
}

// choose returns the load that a copier should work on next, or nil.
//
// A small table goes first if all copiers are busy with far larger ones. Otherwise a copier stays with its load until it commits. It
// then takes the oldest load of those targets that have the fewest copiers, so that few tables are loaded at once, and a slow target
// does not get all copiers.
func (s *Scheduler) choose(request leaseRequest, now time.Time) (best *load) {
	copiers, fewestServed := s.countCopiers(copierID{request.Worker, request.Copier})
	hasFewerCopiers := func(l, than *load) bool {
		return than == nil || len(copiers[l.targetsKey()]) < len(copiers[than.targetsKey()])
	}

	var continued, large, smallest *load
	for _, l := range s.begun {
		if l.isForGroup && request.LeavesGroups || !s.hasWork(l, now) {
			continue
		}
		if l.id == request.Continues {
			continued, fewestServed = l, min(fewestServed, l.size())
		}
		if l.isSmall() && s.hasFreeRange(l) && (smallest == nil || l.size() < smallest.size()) {
			smallest = l
		}
		if hasFewerCopiers(l, best) {
			best = l
		}
		if !l.isSmall() && hasFewerCopiers(l, large) {
			large = l
		}
	}

	const farLarger = 10
	if smallest != nil && (fewestServed > smallRows || fewestServed > farLarger*smallest.size()) {
		return smallest
	}
	return cmp.Or(continued, large, best)
}

// chooseTiny returns a load that probably has a single small range, or nil. A copier without sessions is only worth it for many.
func (s *Scheduler) chooseTiny(hasSessions bool, now time.Time) (first *load) {
	const maxRows = 10 * tinyRows
	count := 0
	for _, l := range s.begun {
		isTiny := l.size() < maxRows && l.SplitRows == 0 && !l.hasVectors()
		if isTiny && !l.isForGroup && s.hasWork(l, now) && s.hasFreeRange(l) {
			if first, count = cmp.Or(first, l), count+1; hasSessions || count >= minTinyTables {
				return first
			}
		}
	}
	return nil
}

// countCopiers returns the other copiers that have leases, by the targets of their loads, and the size of the smallest of those loads.
func (s *Scheduler) countCopiers(own copierID) (copiers map[string]map[copierID]bool, fewestRows int64) {
	copiers, fewestRows = map[string]map[copierID]bool{}, math.MaxInt64
	for _, le := range s.leases {
		if key := le.load.targetsKey(); le.copier != own {
			if copiers[key] == nil {
				copiers[key] = map[copierID]bool{}
			}
			copiers[key][le.copier], fewestRows = true, min(fewestRows, le.load.size())
		}
	}
	return copiers, fewestRows
}

func (l *load) targetsKey() string {
	if l.hasVectors() { // its model counts as one more target
		return strings.Join(l.Targets, ",") + ",+"
	}
	if len(l.Targets) == 1 {
		return l.Targets[0]
	}
	return strings.Join(l.Targets, ",")
}

// hasWork reports whether a load has a range to hand out now, or is about to have one.
func (s *Scheduler) hasWork(l *load, now time.Time) bool {
	const splitPatience = 500 * time.Millisecond
	isWaiting := now.Before(l.problem.retryAt) || l.problem.isLasting() && l.leases > 0 || s.awaitsTarget(l, now) || l.awaitsSnapshot()
	if l.table.description == nil || l.table.revoked > 0 || isWaiting || s.isRoundOver(l, now) || l.isSpoiled() {
		return false
	}

	// The first range of a small table is probably all of it.
	isAboutToHaveRange := l.splitter != nil && !l.isSmall() && now.Sub(l.splitter.grantedAt) < splitPatience
	return s.hasFreeRange(l) || isAboutToHaveRange
}

func (s *Scheduler) hasFreeRange(l *load) bool {
	hasRoom := len(l.Open) == 0 || len(l.Open) < MaxOpenRanges && len(s.journal.progress) < maxProgressBytes
	return l.freeRange() != nil || !l.IsSplit && l.splitter == nil && hasRoom
}

// freeRange returns a range that has bounds and no lease, or nil.
func (l *load) freeRange() *openRange {
	if i := slices.IndexFunc(l.Open, func(r *openRange) bool { return r.lease == nil }); i >= 0 {
		return l.Open[i]
	}
	return nil
}

// grant gives a copier a range that has failed before, or else the next one.
func (s *Scheduler) grant(l *load, request leaseRequest, now time.Time) assignment {
	t := l.table
	le := &lease{id: newID(), load: l, open: l.freeRange(), copier: copierID{request.Worker, request.Copier}, grantedAt: now, renewedAt: now}
	s.leases[le.id], le.rate = le, s.settings.RowsPerSecond
	l.leases++
	if !l.isTried {
		l.isTried, l.isForGroup, s.reviewAt = true, false, time.Time{}
	}

	a := assignment{
		Lease:   le.id,
		Load:    l.id,
		Targets: l.Targets,
		Table:   Destination{Topic: l.Topic, Name: t.name, Generation: l.Generation, Round: l.Round, Task: l.task},
		Read:    ReadRequest{SpecID: t.specID, RowsPerSecond: s.settings.RowsPerSecond, Large: s.largeRangesOf(l)},
		IsProbe: s.probeOutages(l, now) || l.problem.Target != "" || t.description.IsExact && l.shared == nil,

		WasBehind:   l.problem.Kind == TargetBehind,
		IsTiny:      0 < t.expectedRows && t.expectedRows < tinyRows,
		NeedsRows:   t.description.NeedsRows,
		WithVectors: t.description.WithVectors,
	}
	if request.KnownSpec != t.specID {
		a.Read.Spec = t.description.Spec
	}
	if a.Read.MayShare = s.mayShare(l); l.shared != nil {
		a.Read.Snapshot = l.shared.Snapshot
	}

	maxRows := s.maxRows(l)
	if r := le.open; r != nil {
		a.Read.Range, a.IsAlone, a.IsRepeated = r.Range, r.isRestored, r.isRepeated
		r.lease = le
	} else {
		l.splitter = le
		a.Read.Range = Range{Number: l.SplitRanges, Member: l.Member, After: l.After, Order: l.Order}
		a.Read.IsOpenEnded, a.Read.MaxRows, a.Read.Hint = true, maxRows, l.hint
	}

	s.charge(le, min(int64(maxRows), t.expectedRows), now)
	return a
}

// maxRows returns how many rows the next range of a load may have, or 0 if the reader decides. Towards the end of a table, ranges
// get shorter, so that all copiers finish together.
func (s *Scheduler) maxRows(l *load) int {
	const rangesPerCopier, minRows, rangesPerSecond = 2, 10_000, 4
	rows := l.rangeRows
	limit := func(to int) {
		if rows == 0 || to < rows {
			rows = max(to, 1)
		}
	}

	if left := l.table.expectedRows - l.SplitRows; left > 0 {
		limit(max(int(left)/(rangesPerCopier*max(s.settings.Readers, defaultCopiers()*len(s.workers), 1)), minRows))
	}
	if rate := s.settings.RowsPerSecond; rate > 0 {
		limit(rate / rangesPerSecond)
	}
	if l.hasVectors() {
		limit(min(cmp.Or(l.rangeRows, firstVectorRows), maxVectorRows))
	}
	return rows
}

// charge counts the rows of a lease against RowsPerSecond. The next lease waits until they are paid for.
func (s *Scheduler) charge(le *lease, rows int64, now time.Time) {
	if rate := s.settings.RowsPerSecond; rate > 0 && rate == le.rate && rows != le.charged {
		if s.grantAt.Before(now) {
			s.grantAt = now
		}
		s.grantAt = s.grantAt.Add(time.Duration(rows-le.charged) * time.Second / time.Duration(rate))
	}
	le.charged = rows
}

var errRevoked = errors.New("the range belongs to another copier now")

// clear notes the bounds of a range, and waits until its rows may be written.
func (s *Scheduler) clear(ctx context.Context, c clearance) (v verdict) {
	le := s.leases[c.Lease]
	if le != nil && !le.isRevoked && le.startedAt.IsZero() {
		le.start, le.startedAt = c.Start, time.Now()
		if le.open == nil {
			s.split(le)
		}
	}

	s.await(ctx, func(time.Time) bool {
		switch {
		case le == nil || le.isRevoked || le.isReturned:
			v.Failure = Fail(Released, errRevoked)
		case le.failure != nil:
			v.Failure = le.failure
		default:
			l := le.load
			isStored := !l.hasSeveralRanges() || l.version <= s.journal.stored
			v.IsCleared = le.isPassed && isStored && l.table.description != nil
		}
		return v.IsCleared || v.Failure != nil
	})
	return v
}

// split adds the range whose end a copier has found.
func (s *Scheduler) split(le *lease) {
	l, start := le.load, le.start
	le.open = &openRange{Range: Range{Number: l.SplitRanges, Member: l.Member, After: l.After, Last: start.Last, Order: start.Order}, lease: le}
	le.open.IsLarge = start.IsLarge
	l.Open, l.SplitRanges, l.SplitRows = append(l.Open, le.open), l.SplitRanges+1, l.SplitRows+int64(start.Rows)

	l.splitter, l.After, l.Order, l.hint = nil, start.Last, start.Order, start.Hint
	if start.Last == nil {
		l.Member, l.Order, l.hint = l.Member+1, "", 0
		l.IsSplit = l.Member >= l.Members
	}

	s.journal.noteSplit(l)
	s.wake()
}

// passFences notes which ranges the stream has passed (I1).
func (s *Scheduler) passFences(stream Stream) {
	for _, le := range s.leases {
		if le.startedAt.IsZero() || le.isPassed || le.failure != nil {
			continue
		}

		var err error
		le.isPassed, err = stream.HasPassed(le.start.Place)
		if le.failure = failureOf(err, SourceAway); le.isPassed || err != nil {
			s.wake()
		}
	}
}

// renew returns the leases that a worker has to give up.
func (s *Scheduler) renew(r renewal) (lost []int64) {
	now := time.Now()
	if _, isKnown := s.workers[r.Worker]; isKnown { // else the scheduler lacks its settings
		s.workers[r.Worker] = now
	}

	for id, rows := range r.Rows {
		le := s.leases[id]
		if le == nil || le.isRevoked {
			lost = append(lost, id)
			continue
		}

		le.renewedAt, le.rows = now, rows
		s.charge(le, max(rows, le.charged), now)

		// A commit may take a minute, and the other copiers need not wait for it. But it may be the commit that keeps failing.
		if l := le.load; slices.Contains(r.Written, id) && l.problem.Kind != TargetFailed && l.problem.Kind != TargetBlocked {
			s.noteSuccess(l)
		}
	}
	return lost
}

// takeBack leaves the outcome of some leases to the next step.
func (s *Scheduler) takeBack(o outcome) {
	var leases []*lease
	for id, report := range o.Reports {
		if le := s.leases[id]; le != nil && !le.isReturned {
			le.isReturned, leases = true, append(leases, le)
			s.charge(le, report.Rows, time.Now())
		}
	}

	if len(leases) > 0 {
		s.returned = append(s.returned, returnedLeases{leases, o})
	}
}

// takeReturned publishes the ranges that are written, and handles the failures of the others.
func (s *Scheduler) takeReturned(now time.Time, stream Stream) error {
	for len(s.returned) > 0 {
		r := s.returned[0]
		s.returned = s.returned[1:]

		l, isRevoked := r.leases[0].load, false
		isWhole := len(r.leases) == len(r.Reports) // else a lease has expired, and a commit has rows that another copier has too
		for _, le := range r.leases {
			isRevoked, isWhole = isRevoked || le.isRevoked, isWhole && le.load == l && le.open != nil
			s.release(le, r.Failure == nil || r.HasWritten)
		}

		switch {
		case isRevoked:
		case r.Failure == nil && isWhole:
			s.publish(l, r.leases, r.outcome, stream)
		case r.Failure != nil:
			s.blame(r.leases[0].copier.worker, r.Failure, now)
			if err := s.fail(l, r, now, stream); err != nil {
				return err
			}
		}
	}
	return nil
}

// release ends a lease. mayHaveWritten says that a target may have got rows under it.
func (s *Scheduler) release(le *lease, mayHaveWritten bool) {
	delete(s.leases, le.id)
	s.wake()

	l := le.load
	if le.isRevoked {
		l.table.revoked--
		s.forgetIfIdle(l.table)
		s.reviewAt = time.Time{}
		return
	}

	l.leases--
	if le.open != nil {
		le.open.lease, le.open.isRepeated = nil, le.open.isRepeated || mayHaveWritten
	} else {
		l.splitter = nil
	}
}

// revoke ends all leases on a load. Their copiers learn of that with their next call, and discard what they have written.
func (s *Scheduler) revoke(l *load) {
	l.id = newID()
	if l.leases == 0 {
		return
	}

	for _, le := range s.leases {
		if le.load == l && !le.isRevoked {
			le.isRevoked = true
			l.table.revoked++
			if le.open != nil {
				le.open.lease, le.open.isRepeated = nil, true
			}
		}
	}
	l.leases, l.splitter = 0, nil
	s.wake()
}

// expireLeases frees the ranges of workers that are gone.
func (s *Scheduler) expireLeases(now time.Time) {
	for _, le := range s.leases {
		if !le.isReturned && now.Sub(le.renewedAt) > leaseTime {
			le.isReturned = true
			s.release(le, true)
		}
	}
}
