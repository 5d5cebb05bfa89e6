package load

import (
	"context"
	"slices"
	"time"

	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// The load of a tiny table consists of round trips. So when many such loads begin together, one copier takes them as a group. Its
// reader fetches all their rows in one transaction, and each writer stores them in one. Every table still has its own lease,
// clearance and marks. A group is only a first attempt: the tables that a plugin leaves out are then loaded like any other.

const (
	minGroupTables = 8
	maxGroupedRows = 2 * tinyRows // of a table
	maxGroupRows   = 30 * tinyRows
)

// GroupReader is a [Reader] that can fetch many small tables at once.
type GroupReader interface {
	// ReadAhead fetches the whole tables of some requests into bounded memory, and reports for each whether it has. Read is
	// then called for those.
	ReadAhead(ctx context.Context, requests []ReadRequest) ([]bool, error)
}

// GroupWriter is a [Writer] that can store the ranges of many tables at once.
type GroupWriter interface {
	// WriteGroup returns a result for each range. A range that it does not store is passed to the usual methods afterwards.
	WriteGroup(ctx context.Context, ranges []WholeRange) ([]GroupResult, error)
}

// WholeRange is a range with all its rows.
type WholeRange struct {
	Table  Destination `json:"table"`
	Number int64       `json:"number"`
	Pieces []Rows      `json:"pieces"`
}

// GroupResult is what a writer has done with a [WholeRange].
type GroupResult struct {
	Receipt  *streamformat.Receipt `json:"receipt,omitempty"` // nil unless the range is stored
	IsBehind bool                  `json:"behind,omitempty"`  // see TargetBehind
}

// formGroup reserves the tiny ones among some loads that have just begun, if there are enough of them.
func formGroup(begun []*load) {
	tiny := slices.DeleteFunc(slices.Clone(begun), func(l *load) bool {
		return l.size() >= maxGroupedRows || l.Members != 1 || l.hasVectors() || l.restarts > 0 || l.Scope != nil
	})
	for _, l := range tiny {
		l.isForGroup = len(tiny) >= minGroupTables
	}
}

// acquireGroup returns the ranges of some reserved loads that have the same targets.
func (d *Dispatcher) acquireGroup(ctx context.Context, request leaseRequest) (group []assignment) {
	d.mu.await(ctx, func(now time.Time) bool {
		var rows int64
		for _, l := range d.loads.begun {
			hasRoom := len(group) < maxSmallAhead && rows < maxGroupRows
			if l.isForGroup && hasRoom && d.hasWork(l, now) && (group == nil || slices.Equal(l.Targets, group[0].Targets)) {
				group, rows = append(group, d.grant(l, request, now)), rows+l.size()
			}
		}
		return group != nil
	})
	return group
}

// readAhead serves opReadAhead.
func readAhead(ctx context.Context, r Reader, requests []ReadRequest) ([]bool, error) {
	if grouping, canGroup := r.(GroupReader); canGroup {
		return grouping.ReadAhead(ctx, requests)
	}
	return make([]bool, len(requests)), nil
}

// writeGroup serves opWriteGroup.
func writeGroup(ctx context.Context, w Writer, ranges []WholeRange) ([]GroupResult, error) {
	if grouping, canGroup := w.(GroupWriter); canGroup {
		return grouping.WriteGroup(ctx, ranges)
	}
	return make([]GroupResult, len(ranges)), nil
}
