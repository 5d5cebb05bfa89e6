package pace

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const (
	budget  = 300
	minimum = 10 * time.Second
)

var start = time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)

// load describes the changes and the costs of a simulated table.
type load struct {
	perSecond float64                 // changes
	writes    func(changes int) int64 // of a commit; nil: 7
	bytes     int64                   // that each commit rewrites
	fixed     time.Duration
	from      time.Duration // when its changes begin

	hasCascades bool // their repair commits it twice, and then rests for its interval
}

type simulated struct {
	load
	*Table
	repairAt time.Time
	maxLag   time.Duration
}

// simulation runs a scheduler against a clock that moves by seconds.
type simulation struct {
	random    *rand.Rand
	scheduler *Scheduler
	tables    []*simulated
	now       time.Time
	isFree    bool

	writes, bytes, changes int64
	largestHerd            int
}

func simulate(seed uint64, loads ...load) *simulation {
	s := &simulation{random: rand.New(rand.NewPCG(seed, 0)), scheduler: NewScheduler(budget, minimum), now: start}
	for _, l := range loads {
		s.tables = append(s.tables, &simulated{load: l, Table: NewTable(start, l.fixed)})
	}
	return s
}

func times(count int, l load) []load { return slices.Repeat([]load{l}, count) }

// run returns the writes a minute in a further span of time.
func (s *simulation) run(span time.Duration) float64 {
	var tables []*Table
	for _, t := range s.tables {
		tables = append(tables, t.Table)
	}

	before := s.writes
	for end := s.now.Add(span); s.now.Before(end); s.now = s.now.Add(time.Second) {
		for _, t := range s.tables {
			s.change(t)
		}
		if !s.isFree {
			s.scheduler.NoteTraffic(s.now, s.writes)
		}
		s.scheduler.Schedule(s.now, tables)

		herd := 0
		for _, t := range s.tables {
			if t.IsWaiting() && !s.now.Before(t.Due()) {
				s.commit(t, Commit{})
				herd++
			}
		}
		s.largestHerd = max(s.largestHerd, herd)
	}
	return float64(s.writes-before) / span.Minutes()
}

func (s *simulation) change(t *simulated) {
	if count := int(t.perSecond + s.random.Float64()); count > 0 && s.now.Sub(start) >= t.from {
		t.NoteChanges(s.now, t.changes+count)
		s.changes += int64(count)
	}
	if t.hasCascades && !s.now.Before(t.repairAt) {
		s.commit(t, Commit{IsAwaited: true})
		t.NoteChanges(s.now, 1)
		s.commit(t, Commit{IsAwaited: true})
		t.repairAt = s.now.Add(max(t.Interval(), minimum))
	}
}

func (s *simulation) commit(t *simulated, c Commit) {
	if !t.IsWaiting() {
		return
	}

	c.Began, c.Ended, c.Writes, c.RowBytes = s.now, s.now, 7, int64(t.changes)*100
	if t.load.writes != nil {
		c.Writes = t.load.writes(t.changes)
	}
	c.BytesWritten = t.bytes + c.RowBytes
	t.maxLag = max(t.maxLag, s.now.Sub(t.firstChange))

	const maintenance = 1
	s.writes, s.bytes = s.writes+c.Writes+maintenance, s.bytes+c.BytesWritten
	s.scheduler.NoteCommit(t.Table, c)
}

func (s *simulation) barrier() {
	for _, t := range s.tables {
		s.commit(t, Commit{IsAwaited: true})
	}
}

func (s *simulation) maxLag() (lag time.Duration) {
	for _, t := range s.tables {
		lag = max(lag, t.maxLag)
	}
	return lag
}

func TestFewBusyTablesStayFreshAfterLoadsAndBarriers(t *testing.T) {
	s := simulate(1, slices.Concat(times(5, load{perSecond: 40}), times(500, load{}))...)

	s.run(time.Second)
	for range 10 {
		s.writes += 5000
		s.run(12 * time.Second)
	}
	s.barrier()
	s.run(5 * time.Minute)

	if lag := s.maxLag(); lag > 12*time.Second || s.tables[0].Interval() != minimum {
		t.Errorf("a change has waited for %v, and the interval ends at %v", lag, s.tables[0].Interval())
	}
}

func TestManyBusyTablesStayNearTheBudgetFromTheStartAndSpreadOut(t *testing.T) {
	for _, from := range []time.Duration{0, 30 * time.Second, time.Hour} {
		s := simulate(2, times(200, load{perSecond: 1, from: from})...)
		s.run(from)

		first := s.run(10 * time.Minute)
		s.barrier()
		later := s.run(20 * time.Minute)

		if first > 1.2*budget || later > 1.2*budget || s.largestHerd > 10 {
			t.Errorf("from %v on: %.0f and then %.0f writes a minute, and %d commits at once", from, first, later, s.largestHerd)
		}
	}
}

func TestTheTableThatCostsMostWaitsLongest(t *testing.T) {
	partitioned := load{perSecond: 200, writes: func(changes int) int64 { return min(650+int64(changes)/40, 1200) }}
	s := simulate(3, partitioned, load{perSecond: 1})

	rate := s.run(30 * time.Minute)

	if large, small := s.tables[0], s.tables[1]; rate > 1.15*budget || large.Interval() < 4*time.Minute || small.maxLag > minimum {
		t.Errorf("%.0f writes a minute, with intervals of %v and %v", rate, large.Interval(), small.Interval())
	}
}

func TestATableThatChangesRarelyDoesNotWaitForBusyOnes(t *testing.T) {
	s := simulate(4, append(times(200, load{perSecond: 1}), load{})...)
	rare := s.tables[200]

	for range 3 {
		s.run(6 * time.Minute)
		rare.NoteChanges(s.now, 1)
	}
	s.run(time.Minute)

	if rare.IsWaiting() || rare.maxLag != minimum {
		t.Errorf("its changes have waited for %v", rare.maxLag)
	}
}

func TestCommitsThatRewriteATableWaitForEnoughChanges(t *testing.T) {
	s := simulate(5, load{perSecond: 200, bytes: 50 << 20})
	backlog := simulate(5, load{perSecond: 50_000, bytes: 50 << 20})
	small := simulate(5, load{perSecond: 1, bytes: 1 << 20})

	s.run(10 * time.Minute)
	s.barrier()
	backlog.run(time.Minute)
	small.run(time.Minute)

	if perChange := s.bytes / s.changes; perChange > 2000 {
		t.Errorf("%d bytes were written for each change", perChange)
	}
	if backlog.maxLag() > minimum || small.maxLag() > minimum {
		t.Errorf("a backlog has waited for %v, and a small table for %v", backlog.maxLag(), small.maxLag())
	}
}

func TestTheRepairsOfCascadesCountTowardTheBudget(t *testing.T) {
	for _, perSecond := range []float64{0, 1} {
		s := simulate(6, times(20, load{perSecond: perSecond, hasCascades: true})...)

		s.run(5 * time.Minute)

		if rate := s.run(30 * time.Minute); rate > 1.25*budget {
			t.Errorf("with %v other changes a second: %.0f writes a minute", perSecond, rate)
		}
	}
}

func TestNoTableWaitsInATargetThatChargesNothing(t *testing.T) {
	s := simulate(7, times(200, load{perSecond: 1})...)
	s.isFree = true

	s.run(time.Minute)

	if lag := s.maxLag(); lag != minimum {
		t.Errorf("a change has waited for %v", lag)
	}
}

func TestRandomTablesKeepTheirBoundsAndTheBudget(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 1))
		var loads []load
		for range 1 + random.IntN(60) {
			writes := []int64{2, 7, 7, 7, 30}[random.IntN(5)]
			l := load{perSecond: []float64{0, 0.005, 0.05, 1, 50}[random.IntN(5)], writes: func(int) int64 { return writes }}
			if random.IntN(20) == 0 {
				l.fixed = time.Duration(1+random.IntN(20)) * time.Minute
			}
			loads = append(loads, l)
		}
		s := simulate(seed, loads...)

		s.run(5 * time.Minute)
		rate := s.run(20 * time.Minute)

		if rate > 1.25*budget {
			t.Errorf("seed %d: %.0f writes a minute", seed, rate)
		}
		for i, table := range s.tables {
			if table.maxLag > max(table.load.fixed, MaxInterval) {
				t.Errorf("seed %d: a change of table %d has waited for %v", seed, i, table.maxLag)
			}
		}
	}
}

func TestARateForgetsABurstAfterTenMinutes(t *testing.T) {
	var r Rate
	var rates []int64
	for second := range int64(15 * 60) {
		rates = append(rates, r.PerMinute(start.Add(time.Duration(second)*time.Second), min(second, 1)*5000+2*second))
	}

	if early, late := rates[30], rates[len(rates)-1]; early != 0 || late != 120 {
		t.Errorf("the rate is %d at first, and %d at the end", early, late)
	}
}

func TestThePartsOfATableAreDueTogetherWithinTheLongestInterval(t *testing.T) {
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	for costlyDue, want := range map[int]int{40: 40, 90: 60} {
		cheap := &Table{changes: 1, firstChange: at(0), interval: minimum, due: at(10)}
		costly := &Table{changes: 1, firstChange: at(30), interval: time.Minute, due: at(costlyDue)}
		idle := &Table{interval: minimum, due: at(500)}

		Align([]*Table{cheap, costly, idle, NewTable(start, time.Hour)})

		if !cheap.Due().Equal(at(want)) || !costly.Due().Equal(at(want)) || cheap.Interval() != time.Minute {
			t.Errorf("the parts are %+v and %+v, want both due after %d s", cheap, costly, want)
		}
	}
}
