package load

import (
	"context"
	"errors"
	"fmt"
	"slices"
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

// acquire returns a range for a copier. It returns none at once if the copier should commit the ranges that it has.
func (s *Scheduler) acquire(ctx context.Context, request leaseRequest) (a assignment) {
	s.workers.takeSettings(request.Settings)
	if !s.workers.hasAny(time.Now()) {
		s.reviewAt = time.Time{}
	}

	s.mu.await(ctx, func(now time.Time) bool {
		s.workers.noteCall(request.Worker, now)
		if request.Continues == 0 && s.workers.isThrottled(now) {
			return false
		}

		var l *load
		if request.TakesOnlyTiny {
			l = s.chooseTiny(request.Continues != 0, now)
		} else if request.Copier < s.workers.copiersOf(request.Worker, now) {
			l = s.choose(request, now)
		}
		if l != nil && l.shared != nil && !request.PassesSnapshots {
			l = nil
		}

		a.HasMore = l != nil && l.id == request.Continues
		if l == nil || !s.hasFreeRange(l) || s.workers.isThrottled(now) {
			return request.Continues != 0 && !a.HasMore
		}
		a = s.grant(l, request, now)
		return true
	})
	return a
}

// grant gives a copier a range that has failed before, or else the next one.
func (s *Scheduler) grant(l *load, request leaseRequest, now time.Time) assignment {
	le := s.leases.grant(l, copierID{request.Worker, request.Copier}, now)
	le.rate = s.workers.settings.RowsPerSecond
	if !l.isTried {
		l.isTried, l.isForGroup, s.reviewAt = true, false, time.Time{}
	}

	a := assignment{
		Lease:   le.id,
		Load:    l.id,
		Targets: l.Targets,
		Table:   Destination{Topic: l.Topic, Name: l.table.name, Generation: l.Generation, Round: l.Round, Task: l.task},
		Read:    ReadRequest{SpecID: l.specID, RowsPerSecond: s.workers.settings.RowsPerSecond, Large: s.workers.largeRangesOf(l)},
		IsProbe: s.outages.probe(l, now) || l.problem.Target != "" || l.description.IsExact && l.shared == nil,

		WasBehind:   l.problem.Kind == TargetBehind,
		IsTiny:      0 < l.expectedRows && l.expectedRows < tinyRows,
		NeedsRows:   l.description.NeedsRows,
		WithVectors: l.description.WithVectors,
	}
	if request.KnownSpec != l.specID {
		a.Read.Spec = l.description.Spec
	}
	if a.Read.MayShare = s.mayShare(l); l.shared != nil {
		a.Read.Snapshot = l.shared.Snapshot
	}

	maxRows := s.workers.maxRows(l)
	if r := le.open; r != nil {
		a.Read.Range, a.IsAlone, a.IsRepeated = r.Range, r.isRestored, r.isRepeated
	} else {
		a.Read.Range = Range{Number: l.SplitRanges, Member: l.nextMember(), After: l.After, Order: l.Order}
		a.Read.IsOpenEnded, a.Read.MaxRows, a.Read.Hint = true, maxRows, l.hint
		a.Read.IsWide = l.isWide
	}

	s.workers.charge(le, min(int64(maxRows), l.expectedRows), now)
	return a
}

var errRevoked = errors.New("the range belongs to another copier now")

// clear notes the bounds of a range, and waits until its rows may be written.
func (s *Scheduler) clear(ctx context.Context, c clearance) (v verdict) {
	le := s.leases.byID[c.Lease]
	if le != nil && !le.isRevoked && le.startedAt.IsZero() {
		le.start, le.startedAt = c.Start, time.Now()
		if le.open == nil {
			s.split(le)
		}
	}

	s.mu.await(ctx, func(time.Time) bool {
		switch {
		case le == nil || le.isRevoked || le.isReturned:
			v.Failure = Fail(Released, errRevoked)
		case le.failure != nil:
			v.Failure = le.failure
		default:
			l := le.load
			isStored := !l.hasSeveralRanges() || l.version <= s.journal.stored
			v.IsCleared = le.isPassed && isStored && l.description != nil
		}
		return v.IsCleared || v.Failure != nil
	})
	return v
}

// split adds the range whose end a copier has found.
func (s *Scheduler) split(le *lease) {
	l, start := le.load, le.start
	le.open = &openRange{Range: Range{Number: l.SplitRanges, Member: l.nextMember(), After: l.After, Last: start.Last, Order: start.Order}, lease: le}
	le.open.IsLarge = start.IsLarge
	l.Open, l.SplitRanges, l.SplitRows = append(l.Open, le.open), l.SplitRanges+1, l.SplitRows+int64(start.Rows)

	l.splitter, l.After, l.Order, l.hint = nil, start.Last, start.Order, start.Hint
	if start.Last == nil {
		l.Member, l.Order, l.hint = l.Member+1, "", 0
		l.IsSplit = l.Member >= l.Members
	}

	s.journal.noteSplit(l)
	s.mu.wake()
}

// renew returns the leases that a worker has to give up.
func (s *Scheduler) renew(r renewal) (lost []int64) {
	now := time.Now()
	s.workers.noteRenewal(r.Worker, now)

	for id, rows := range r.Rows {
		le := s.leases.byID[id]
		if le == nil || le.isRevoked {
			lost = append(lost, id)
			continue
		}

		le.renewedAt, le.rows = now, rows
		s.workers.charge(le, max(rows, le.charged), now)

		// A large range takes minutes. Once its targets are open, a sink that was late has the load, and the other copiers can begin.
		if p := &le.load.problem; p.Kind == TargetBehind && le.grantedAt.After(p.since) && slices.Contains(r.Opened, id) {
			*p = problem{}
		}

		// A commit may take a minute, and the other copiers need not wait for it. But it may be the commit that keeps failing.
		if l := le.load; slices.Contains(r.Written, id) && l.problem.Kind != TargetFailed && l.problem.Kind != TargetBlocked {
			s.outages.noteSuccess(l)
		}
	}
	return lost
}

// takeBack leaves the outcome of some leases to the next step.
func (s *Scheduler) takeBack(o outcome) {
	for _, le := range s.leases.takeBack(o) {
		s.workers.charge(le, o.Reports[le.id].Rows, time.Now())
	}
}

// takeReturned publishes the ranges that are written, and handles the failures of the others.
func (s *Scheduler) takeReturned(now time.Time, stream Stream) error {
	for s.leases.hasReturned() {
		r := s.leases.nextReturned()
		l, isRevoked := r.leases[0].load, false
		isWhole := len(r.leases) == len(r.Reports) // else a lease has expired, and a commit has rows that another copier has too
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
