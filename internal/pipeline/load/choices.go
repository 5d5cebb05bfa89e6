package load

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// This file decides which load a copier gets.

// choose returns the load that a copier should work on next, or nil.
//
// A small table goes first if all copiers are busy with far larger ones. Otherwise a copier stays with its load until it commits. It
// then takes the oldest load of those targets that have the fewest copiers, so that few tables are loaded at once, and a slow target
// does not get all copiers.
func (d *Dispatcher) choose(request leaseRequest, now time.Time) (best *load) {
	copiers, fewestServed := d.leases.countCopiers(copierID{request.Worker, request.Copier})
	hasFewerCopiers := func(l, than *load) bool {
		return than == nil || len(copiers[l.targetsKey()]) < len(copiers[than.targetsKey()])
	}

	var continued, large, smallest *load
	for _, l := range d.loads.begun {
		if l.isForGroup && request.LeavesGroups || !d.hasWork(l, now) {
			continue
		}
		if l.id == request.Continues {
			continued, fewestServed = l, min(fewestServed, l.size())
		}
		if l.isSmall() && d.hasFreeRange(l) && (smallest == nil || l.size() < smallest.size()) {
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
func (d *Dispatcher) chooseTiny(hasSessions bool, now time.Time) (first *load) {
	const maxRows = 10 * tinyRows
	count := 0
	for _, l := range d.loads.begun {
		isTiny := l.size() < maxRows && l.SplitRows == 0 && !l.hasVectors()
		if isTiny && !l.isForGroup && d.hasWork(l, now) && d.hasFreeRange(l) {
			if first, count = cmp.Or(first, l), count+1; hasSessions || count >= minTinyTables {
				return first
			}
		}
	}
	return nil
}

// hasWork reports whether a load has a range to hand out now, or is about to have one.
func (d *Dispatcher) hasWork(l *load, now time.Time) bool {
	const splitPatience = 500 * time.Millisecond
	isWaiting := now.Before(l.problem.retryAt) || l.problem.isLasting() && l.leases > 0 || d.outages.holdsUp(l, now) || l.awaitsSnapshot()
	if l.description == nil || l.table.revoked > 0 || isWaiting || d.workers.settings.isRoundOver(l, now) || l.isSpoiled() {
		return false
	}

	// The first range of a small table is probably all of it.
	isAboutToHaveRange := l.splitter != nil && !l.isSmall() && now.Sub(l.splitter.grantedAt) < splitPatience
	return d.hasFreeRange(l) || isAboutToHaveRange
}

func (d *Dispatcher) hasFreeRange(l *load) bool {
	hasRoom := len(l.Open) == 0 || len(l.Open) < MaxOpenRanges && len(d.journal.progress) < maxProgressBytes
	return l.freeRange() != nil || !l.IsSplit && l.splitter == nil && hasRoom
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

// freeRange returns a range that has bounds and no lease, or nil.
func (l *load) freeRange() *openRange {
	if i := slices.IndexFunc(l.Open, func(r *openRange) bool { return r.lease == nil }); i >= 0 {
		return l.Open[i]
	}
	return nil
}
