package pace

import (
	"math"
	"slices"
	"time"
)

const (
	// MaxInterval is the longest interval that a scheduler chooses.
	MaxInterval = 5 * time.Minute

	// assumedWrites is the cost of a table that has not committed yet.
	assumedWrites = 8

	maxBackgroundShare = 1.0 / 3 // of the budget
	smoothing          = time.Minute
	sampleInterval     = 10 * time.Second

	// maxSpacing is the longest time by which the commits of a herd are kept apart.
	maxSpacing = time.Second
)

// Scheduler schedules the commits of a task's tables.
type Scheduler struct {
	budget  float64 // writes a minute; 0: there is no limit
	minimum time.Duration

	isCharged  bool // the target has sent a request
	background float64

	sampledAt     time.Time
	sampledWrites int64 // the target's total at that time, with the writes of the commits since
}

// NewScheduler returns a scheduler for a number of writes a minute. With 0, all tables without a fixed interval have the minimum.
func NewScheduler(writesPerMinute int, minimum time.Duration) *Scheduler {
	return &Scheduler{budget: float64(writesPerMinute), minimum: minimum}
}

// IsLimiting reports whether the scheduler has a budget, and a target that uses it.
func (p *Scheduler) IsLimiting() bool { return p.budget > 0 && p.isCharged }

// NoteTraffic is called now and then between commits, with the number of writes that a target which charges has made in all.
func (p *Scheduler) NoteTraffic(now time.Time, writes int64) {
	span := now.Sub(p.sampledAt)
	if p.isCharged && span < sampleInterval {
		return
	}

	if p.isCharged {
		// A burst of other writes, as in a load, is cut off, or it would lower the tables' budget for minutes.
		const maxBurst = 4
		rate := min(float64(max(writes-p.sampledWrites, 0))/span.Minutes(), maxBurst*maxBackgroundShare*p.budget)
		p.background += (rate - p.background) * (1 - math.Exp(-span.Seconds()/smoothing.Seconds()))
	}
	p.isCharged, p.sampledAt, p.sampledWrites = true, now, writes
}

// NoteCommit is called when a waiting table has committed its changes.
func (p *Scheduler) NoteCommit(t *Table, c Commit) {
	p.sampledWrites += c.Writes

	if c.Began.Sub(t.roundBegan) >= max(p.minimum, t.interval/2) {
		t.roundBegan, t.formerCommits, t.roundCommits, t.peakWrites = c.Began, t.roundCommits, 0, 0
		t.lastQuiet = t.quiet(p.minimum)
	}
	t.roundCommits, t.peakWrites = t.roundCommits+1, max(t.peakWrites, c.Writes)

	t.lastChanges, t.lastSpan, t.wasAwaited = t.changes, c.Began.Sub(t.last.Began), t.last.IsAwaited
	t.last, t.hasCommitted, t.changes = c, true, 0
}

// demand is what a table asks of the budget.
type demand struct {
	writes   float64
	shortest time.Duration // its interval with an unlimited share
	period   time.Duration // see Table.period
}

func (d demand) interval(share float64) time.Duration {
	return max(seconds(60*d.writes/share), d.shortest)
}

// commitsPerMinute returns how often the table commits if it may make a number of writes a minute.
func (d demand) commitsPerMinute(share float64) float64 {
	return 1 / max(d.interval(share), d.period).Minutes()
}

func (p *Scheduler) demandOf(t *Table, now time.Time) (d demand, isActive bool) {
	d.writes, d.shortest = float64(t.writes()), p.minimum
	if !t.hasCommitted {
		d.writes = assumedWrites
	}
	if p.IsLimiting() {
		d.shortest = max(t.rewriteInterval(now), p.minimum)
	}
	d.period, isActive = t.period(now, p.minimum)
	return d, isActive
}

// Schedule sets the interval of each table, and the time at which each waiting table is due.
func (p *Scheduler) Schedule(now time.Time, tables []*Table) {
	budget := p.budget - min(p.background, maxBackgroundShare*p.budget)
	var demands []demand
	for _, t := range tables {
		switch d, isActive := p.demandOf(t, now); {
		case isActive && t.IsFixed():
			budget -= d.writes / (d.period - p.minimum + t.fixed).Minutes()
		case isActive:
			demands = append(demands, d)
		}
	}

	share := math.Inf(1)
	if p.IsLimiting() {
		share = fairShare(demands, budget)
	}

	var held []*Table
	for _, t := range tables {
		if t.IsFixed() {
			t.interval, t.due = t.fixed, t.firstChange.Add(t.fixed)
			continue
		}

		d, _ := p.demandOf(t, now)
		t.interval = d.interval(share)
		if t.due = p.dueAt(t); t.IsWaiting() && t.due.After(t.firstChange.Add(p.minimum)) {
			held = append(held, t)
		}
	}

	commits := 0.0
	for _, d := range demands {
		commits += d.commitsPerMinute(share)
	}

	// The spacing is a little less than the average. Otherwise commits that are spread out already would still be moved.
	const slack = 0.8
	p.spread(held, min(seconds(slack*60/commits), maxSpacing))
}

// Align follows a schedule, and gives one interval and one time to the parts of a table that several servers share. Parts that are due
// together share their commits. A part with a fixed interval keeps that.
func Align(parts []*Table) {
	parts = slices.DeleteFunc(slices.Clone(parts), (*Table).IsFixed)
	var interval time.Duration
	var first, due time.Time
	for _, t := range parts {
		interval = max(interval, t.interval)
		if t.IsWaiting() && (first.IsZero() || t.firstChange.Before(first)) {
			first = t.firstChange
		}
		if t.IsWaiting() && t.due.After(due) {
			due = t.due
		}
	}

	if latest := first.Add(interval); due.After(latest) {
		due = latest
	}
	for _, t := range parts {
		t.interval, t.due = interval, due
	}
}

// fairShare returns the most writes a minute that each table may make, so that all of them stay within a budget.
func fairShare(demands []demand, budget float64) float64 {
	fits := func(share float64) bool {
		total := 0.0
		for _, d := range demands {
			total += d.writes * d.commitsPerMinute(share)
		}
		return total <= budget
	}
	if len(demands) == 0 || fits(math.Inf(1)) {
		return math.Inf(1)
	}

	const least, steps = 0.01, 20 // with the least share, any table that costs something has the longest interval
	low, high := least, max(budget, least)
	for range steps {
		if middle := (low + high) / 2; fits(middle) {
			low = middle
		} else {
			high = middle
		}
	}
	return low
}

// dueAt returns when the interval of a waiting table ends. If the table has become busy after a long time without changes, that
// counts from its first change. Otherwise all tables would commit at once when an application starts.
func (p *Scheduler) dueAt(t *Table) time.Time {
	due, earliest := t.last.Began.Add(t.interval), t.firstChange.Add(p.minimum)
	switch {
	case due.Before(t.firstChange) && t.isSteady(p.minimum):
		return t.firstChange.Add(t.interval)
	case due.Before(earliest):
		return earliest
	}
	return due
}

// spread moves commits forward, so that some time lies between any two. Tables that have once committed together, as after a
// barrier, would otherwise do so for ever.
func (p *Scheduler) spread(tables []*Table, spacing time.Duration) {
	slices.SortStableFunc(tables, func(a, b *Table) int { return b.due.Compare(a.due) })
	for i := 1; i < len(tables); i++ {
		t, latest := tables[i], tables[i-1].due.Add(-spacing)
		if t.due.After(latest) {
			t.due = latest
		}
	}

	for _, t := range tables {
		if earliest := t.firstChange.Add(p.minimum); t.due.Before(earliest) {
			t.due = earliest
		}
	}
}
