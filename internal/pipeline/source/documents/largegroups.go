package documents

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/penstockio/penstock/connect-api/tablescan"
)

// A product may have 500,000 reviews, and get a hundred more each second. Reading them for each change would keep the source busy,
// and all other documents would wait. So the queue remembers the summary of each large group, and its builder takes that in the place
// of the rows. A [GroupRead] renews summaries over another connection, with a pause between two reads of the same group.
//
// A summary is current for some work if its read began after the changes of that work. Work that takes an older summary requests a
// read. If that finds another result, the documents of the group are queued again. So the last write of each document has a current
// summary, even after a change that the log lacks. A change of the group's own rows only requests a read, and always queues the
// documents afterwards, since a load may have written them with a newer summary.
//
// A document whose group has no summary yet is not emitted. It waits in a task for the end of the next read.

const (
	largeGroupRows = 10_000

	// The reads of a group begin at least groupInterval apart, and take at most one part in groupRestFactor of the time.
	groupInterval, groupRestFactor = 4 * time.Second, 3

	failedReadPause = time.Second

	// If the summaries take maxSummaryBytes, those that were not used for summaryPatience are dropped. Further groups are read
	// like small ones.
	maxSummaryBytes, summaryPatience = 64 << 20, time.Minute
)

type groupKey struct {
	node  int
	value tablescan.Tuple
}

// largeGroup is a group that is read in the background.
type largeGroup struct {
	groupKey
	bytes int // of its summary, or that are reserved for it

	summary  *summary // nil before the first read has ended
	readMark int64    // the summary has all changes up to it

	requested, running *request // nil if there is none
	runningMark        int64
	nextReadAt, usedAt time.Time
}

// request is the reason for a read of a group.
type request struct {
	origin
	isChanged bool // the rows of the group have changed, and not only a document that has its aggregates
}

// join returns one request for two. The other one may be nil.
func (r request) join(other *request) *request {
	if other == nil {
		return &r
	}
	return &request{r.with(other.origin), r.isChanged || other.isChanged}
}

// isCurrentFor reports whether the summary has the changes of some work.
func (g *largeGroup) isCurrentFor(o origin) bool { return g.summary != nil && g.readMark >= o.lastMark }

func (g *largeGroup) isIdle() bool { return g.requested == nil && g.running == nil }

// largeGroups has the large groups of a plan. The zero value has none.
type largeGroups struct {
	all   map[groupKey]*largeGroup
	busy  []*largeGroup // those that are not idle
	bytes int
}

// find returns a group, or nil if work has to read its rows. That includes a group that has turned out to be small, unless its
// summary is current.
func (l *largeGroups) find(n *node, value tablescan.Tuple, o origin) *largeGroup {
	g := l.all[groupKey{n.index, value}]
	if g == nil {
		return nil
	}
	if g.isIdle() && g.summary.rows <= largeGroupRows && !g.isCurrentFor(o) {
		l.drop(g)
		return nil
	}
	g.usedAt = time.Now()
	return g
}

func (l *largeGroups) drop(g *largeGroup) {
	delete(l.all, g.groupKey)
	l.bytes -= g.bytes
}

// use returns the last summary of a large group, which may be nil, and requests a read unless that summary is current.
func (l *largeGroups) use(n *node, value tablescan.Tuple, o origin) (_ *summary, isLarge bool) {
	g := l.find(n, value, o)
	if g == nil {
		return nil, false
	}
	if !g.isCurrentFor(o) {
		l.request(g, request{origin: o})
	}
	return g.summary, true
}

// noteChange requests a read of a group whose rows have changed, unless its summary has that change. It reports false if the group
// is not large.
func (l *largeGroups) noteChange(n *node, value tablescan.Tuple, o origin) bool {
	g := l.find(n, value, o)
	if g != nil && !g.isCurrentFor(o) {
		l.request(g, request{origin: o, isChanged: true})
	}
	return g != nil
}

func (l *largeGroups) request(g *largeGroup, r request) {
	if g.isIdle() {
		l.busy = append(l.busy, g)
	}

	into := &g.requested
	if g.running != nil && g.runningMark >= r.lastMark {
		into = &g.running
	}
	*into = r.join(*into)
}

// reserveFor returns how many bytes a summary of a node may take.
func reserveFor(p *Plan, n *node) int {
	const usual = 4 << 10
	mayBeLong := func(a *aggregate) bool { return a.function == listOf || a.showsValues() && a.from.IsText() }
	if slices.ContainsFunc(n.leaf().aggregates, mayBeLong) {
		return usual + p.Spec.Limit
	}
	return usual
}

// makeRoom reports whether another group of a node can be added.
func (l *largeGroups) makeRoom(p *Plan, n *node) bool {
	if l.bytes+reserveFor(p, n) <= maxSummaryBytes {
		return true
	}
	for _, g := range l.all {
		if g.isIdle() && time.Since(g.usedAt) > summaryPatience {
			l.drop(g)
		}
	}
	return l.bytes+reserveFor(p, n) <= maxSummaryBytes
}

// add adds a group, and requests its first read. It reports false if there is no room.
func (l *largeGroups) add(p *Plan, n *node, value tablescan.Tuple, o origin) bool {
	g := &largeGroup{groupKey: groupKey{n.index, value}, bytes: reserveFor(p, n), usedAt: time.Now()}
	if l.bytes+g.bytes > maxSummaryBytes {
		return false
	}

	if l.all == nil {
		l.all = map[groupKey]*largeGroup{}
	}
	l.all[g.groupKey], l.bytes = g, l.bytes+g.bytes
	l.request(g, request{origin: o})
	return true
}

// requests yields the requests that wait or run, with their groups.
func (l *largeGroups) requests(yield func(*largeGroup, *request) bool) {
	for _, g := range l.busy {
		for _, r := range [...]*request{g.running, g.requested} {
			if r != nil && !yield(g, r) {
				return
			}
		}
	}
}

// GroupRead reads some large groups of one node.
type GroupRead struct {
	groups  []*largeGroup // belong to the queue's goroutine
	beganAt time.Time

	builder   *Builder
	node      *node
	values    []tablescan.Tuple
	summaries map[tablescan.Tuple]*summary
}

// IsGroupReadDue reports whether BeginGroupRead has work.
func (q *Queue) IsGroupReadDue(now time.Time) bool {
	return slices.ContainsFunc(q.groups.busy, func(g *largeGroup) bool { return g.isDue(now) })
}

func (g *largeGroup) isDue(now time.Time) bool { return g.running == nil && !now.Before(g.nextReadAt) }

// BeginGroupRead returns the read of some groups that are due. The reader must see all changes that were noted so far. The caller
// runs the read, and passes it to EndGroupRead.
func (q *Queue) BeginGroupRead(reader Reader, now time.Time) *GroupRead {
	r := &GroupRead{beganAt: now, builder: q.plan.NewBuilder(reader), summaries: map[tablescan.Tuple]*summary{}}
	r.builder.pagesLinks = true

	mark := q.Mark()
	for _, g := range q.groups.busy {
		if !g.isDue(now) || r.node != nil && r.node.index != g.node || len(r.groups) == taskValues {
			continue
		}
		g.running, g.requested, g.runningMark = g.requested, nil, mark
		r.node, r.groups, r.values = q.plan.nodes[g.node], append(r.groups, g), append(r.values, g.value)
	}
	return r
}

// Run reads the rows. It may be called on any goroutine.
func (r *GroupRead) Run(ctx context.Context) error { return r.read(ctx, r.values) }

func (r *GroupRead) read(ctx context.Context, values []tablescan.Tuple) error {
	r.builder.embeddedBytes = 0
	err := r.builder.newGroupScan(r.node, values).run(ctx, r.summaries)
	if !errors.Is(err, errBatchTooLarge) {
		return err
	}

	half := len(values) / 2
	if half == 0 {
		r.summaries[values[0]] = &summary{rows: largeGroupRows + 1, isTooLarge: true}
		return nil
	}
	if err := r.read(ctx, values[:half]); err != nil {
		return err
	}
	return r.read(ctx, values[half:])
}

// Awaits reports whether a read is still of use, which it is not after Clear.
func (q *Queue) Awaits(r *GroupRead) bool { return q.groups.all[r.groups[0].groupKey] == r.groups[0] }

// EndGroupRead takes the results of a read that has returned, and queues the documents that need them. The groups that a failed
// read has not finished are due again.
func (q *Queue) EndGroupRead(r *GroupRead, now time.Time) {
	if !q.Awaits(r) {
		return
	}

	var changed []tablescan.Tuple
	var cause origin
	for _, g := range r.groups {
		ended, found := *g.running, r.summaries[g.value]
		g.running = nil
		if found == nil {
			g.requested, g.nextReadAt = ended.join(g.requested), now.Add(failedReadPause)
			continue
		}

		if ended.isChanged || g.summary != nil && !g.summary.equal(found) {
			if changed == nil {
				cause = ended.origin
			}
			changed, cause = append(changed, g.value), cause.with(ended.origin)
		}
		q.groups.bytes += found.size() - g.bytes
		g.summary, g.readMark, g.bytes = found, g.runningMark, found.size()
		g.nextReadAt = r.beganAt.Add(max(groupInterval, groupRestFactor*now.Sub(r.beganAt)))
	}

	// Those that were just read go to the back, so that the groups of all nodes take turns.
	wasRead := func(g *largeGroup) bool { return g.node == r.node.index && r.summaries[g.value] != nil }
	q.groups.busy = append(slices.DeleteFunc(q.groups.busy, wasRead),
		slices.DeleteFunc(slices.Clone(r.groups), func(g *largeGroup) bool { return !wasRead(g) || g.isIdle() })...)

	slices.Sort(changed)
	q.addTask(r.node, changed, cause)
	for _, t := range q.tasks {
		t.awaitsGroups = false
	}
}

func (s *summary) equal(other *summary) bool {
	return s.isTooLarge == other.isTooLarge && slices.EqualFunc(s.fields, other.fields, bytes.Equal)
}
