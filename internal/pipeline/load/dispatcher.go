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

// Dispatcher responds to copiers. It chooses their ranges, grants and renews their leases, and tells them when they may write. It
// is safe for concurrent use. It sends no marks, so it leaves the ranges that copiers return to the next [Scheduler.Step].
type Dispatcher struct {
	mu      *monitor
	loads   *Loads
	workers *workerSet
	leases  *leaseTable
	outages outages
	journal *journal

	storeHashes HashFunc // nil unless the source is polled
}

// Serve responds to a request of a copier.
func (d *Dispatcher) Serve(ctx context.Context, request []byte) ([]byte, error) {
	m, err := decode(request)
	if err != nil {
		return nil, err
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	switch m.op {
	case opAcquire:
		return handle(m, func(r leaseRequest) (assignment, error) { return d.acquire(ctx, r), nil })
	case opAcquireGroup:
		return handle(m, func(r leaseRequest) ([]assignment, error) { return d.acquireGroup(ctx, r), nil })
	case opReturnGroup:
		return handle(m, func(all []outcome) (struct{}, error) {
			for _, o := range all {
				d.takeBack(o)
			}
			return struct{}{}, nil
		})
	case opClear:
		return handle(m, func(c clearance) (verdict, error) { return d.clear(ctx, c), ctx.Err() })
	case opHashes:
		return handle(m, func(h Hashes) (verdict, error) { return d.takeHashes(ctx, h, m.rows) })
	case opRenew:
		return handle(m, func(r renewal) ([]int64, error) { return d.renew(r), nil })
	case opReturn:
		return handle(m, func(o outcome) (struct{}, error) { d.takeBack(o); return struct{}{}, nil })
	}
	return nil, fmt.Errorf("the scheduler of loads has no operation %.40q", m.op)
}

// LimitReaders gives ranges only to the first copiers of a worker, since the source has no more sessions. A copier that waited for
// a session could keep a target locked, for which the copier with that session waits. It is called before the first load.
func (d *Dispatcher) LimitReaders(limit int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.workers.readerLimit = limit
}

// acquire returns a range for a copier. It returns none at once if the copier should commit the ranges that it has.
func (d *Dispatcher) acquire(ctx context.Context, request leaseRequest) (a assignment) {
	d.workers.takeSettings(request.Settings)
	if !d.workers.hasAny(time.Now()) {
		d.loads.reviewAt = time.Time{}
	}

	d.mu.await(ctx, func(now time.Time) bool {
		d.workers.noteCall(request.Worker, now)
		if request.Continues == 0 && d.workers.isThrottled(now) {
			return false
		}

		var l *load
		if request.TakesOnlyTiny && d.workers.readerLimit == 0 {
			l = d.chooseTiny(request.Continues != 0, now)
		} else if request.Copier < d.workers.copiersOf(request.Worker, now) {
			l = d.choose(request, now)
		}

		a.HasMore = l != nil && l.id == request.Continues
		if l == nil || !d.hasFreeRange(l) || d.workers.isThrottled(now) {
			return request.Continues != 0 && !a.HasMore
		}
		a = d.grant(l, request, now)
		return true
	})
	return a
}

// grant gives a copier a range that has failed before, or else the next one.
func (d *Dispatcher) grant(l *load, request leaseRequest, now time.Time) assignment {
	le := d.leases.grant(l, copierID{request.Worker, request.Copier}, now)
	le.rate = d.workers.settings.RowsPerSecond
	if !l.isTried {
		l.isTried, l.isForGroup, d.loads.reviewAt = true, false, time.Time{}
	}

	a := assignment{
		Lease:   le.id,
		Load:    l.id,
		Targets: l.Targets,
		Table:   Destination{Topic: l.Topic, Name: l.table.name, Generation: l.Generation, Round: l.Round, Task: l.task},
		Read:    ReadRequest{SpecID: l.specID, RowsPerSecond: d.workers.settings.RowsPerSecond, Large: d.workers.largeRangesOf(l)},
		IsProbe: d.outages.probe(l, now) || l.problem.Target != "" || l.description.IsExact && l.shared == nil,

		WasBehind:   l.problem.Kind == TargetBehind,
		IsTiny:      0 < l.expectedRows && l.expectedRows < tinyRows,
		NeedsRows:   l.description.NeedsRows,
		WithVectors: l.description.WithVectors,
	}
	if request.KnownSpec != l.specID {
		a.Read.Spec = l.description.Spec
	}
	if a.Read.MayShare = d.mayShare(l); l.shared != nil {
		a.Read.Snapshot = l.shared.Snapshot
	}

	stretch := d.workers.nextStretch(l, le.copier, now)
	maxRows := d.workers.maxRows(l, stretch)
	if r := le.open; r != nil {
		a.Read.Range, a.IsAlone, a.IsRepeated = r.Range, r.isRestored, r.isRepeated
	} else {
		a.Read.Range = Range{Number: l.SplitRanges, Member: l.nextMember(), After: l.After, Order: l.Order}
		a.Read.IsOpenEnded, a.Read.MaxRows, a.Read.Hint = true, maxRows, l.hint
		a.Read.IsWide, a.Read.Stretch = l.isWide, stretch
	}

	d.workers.charge(le, min(int64(maxRows), l.expectedRows), now)
	return a
}

var errRevoked = errors.New("the range belongs to another copier now")

// clear notes the bounds of a range, and waits until its rows may be written.
func (d *Dispatcher) clear(ctx context.Context, c clearance) (v verdict) {
	le := d.leases.byID[c.Lease]
	if le != nil && !le.isRevoked && le.startedAt.IsZero() {
		le.start, le.startedAt = c.Start, time.Now()
		if le.open == nil {
			d.split(le)
		}
	}

	d.mu.await(ctx, func(time.Time) bool {
		switch {
		case le == nil || le.isRevoked || le.isReturned:
			v.Failure = Fail(Released, errRevoked)
		case le.failure != nil:
			v.Failure = le.failure
		default:
			l := le.load
			isStored := !l.hasSeveralRanges() || l.version <= d.journal.stored
			v.IsCleared = le.isPassed && isStored && l.description != nil
		}
		return v.IsCleared || v.Failure != nil
	})
	return v
}

// split adds the range whose end a copier has found.
func (d *Dispatcher) split(le *lease) {
	l, start := le.load, le.start
	le.open = &openRange{Range: Range{Number: l.SplitRanges, Member: l.nextMember(), After: l.After, Last: start.Last, Order: start.Order}, lease: le}
	le.open.IsLarge = start.IsLarge
	l.Open, l.SplitRanges, l.SplitRows = append(l.Open, le.open), l.SplitRanges+1, l.SplitRows+int64(start.Rows)

	l.splitter, l.After, l.Order, l.hint = nil, start.Last, start.Order, start.Hint
	if start.Last == nil {
		l.Member, l.Order, l.hint = l.Member+1, "", 0
		l.IsSplit = l.Member >= l.Members
	}

	d.journal.noteSplit(l)
	d.mu.wake()
}

// renew returns the leases that a worker has to give up.
func (d *Dispatcher) renew(r renewal) (lost []int64) {
	now := time.Now()
	d.workers.noteRenewal(r.Worker, now)

	for id, rows := range r.Rows {
		le := d.leases.byID[id]
		if le == nil || le.isRevoked {
			lost = append(lost, id)
			continue
		}

		le.renewedAt, le.rows = now, rows
		d.workers.charge(le, max(rows, le.charged), now)

		// A large range takes minutes. Once its targets are open, a sink that was late has the load, and the other copiers can begin.
		if p := &le.load.problem; p.Kind == TargetBehind && le.grantedAt.After(p.since) && slices.Contains(r.Opened, id) {
			*p = problem{}
		}

		// A commit may take a minute, and the other copiers need not wait for it. But it may be the commit that keeps failing.
		if l := le.load; slices.Contains(r.Written, id) && l.problem.Kind != TargetFailed && l.problem.Kind != TargetBlocked {
			d.outages.noteSuccess(l)
		}
	}
	return lost
}

// takeBack leaves the outcome of some leases to the next step.
func (d *Dispatcher) takeBack(o outcome) {
	for _, le := range d.leases.takeBack(o) {
		d.workers.charge(le, o.Reports[le.id].Rows, time.Now())
	}
}
