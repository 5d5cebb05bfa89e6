package verify

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/load"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/requests/migrations"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
)

// compared is a fake whose table is resynced by a comparison.
type compared struct {
	*fake
	stored comparisons.Comparison

	notes        []comparisons.Progress
	watches      int
	fullReads    int
	notesToAKill int // the source is killed at that note, unless it is 0

	repairRates []int
	ignoredFrom int // the target ignores the repairs after so many, unless it is negative
}

var errKilled = errors.New("the source's task was killed")

func newCompared(rows int) *compared {
	stored := comparisons.Comparison{Topic: testKey.Topic, Target: testKey.Target, Generation: 7, ExpectedRows: int64(rows)}
	return &compared{fake: newNumberedFake(rows, denseKey), stored: stored, ignoredFrom: -1}
}

// damage changes the target's rows for whose ids a function reports true, and returns their number.
func (c *compared) damage(isDamaged func(id int) bool) (count int) {
	for key := range c.target {
		if id, _ := strconv.Atoi(key); isDamaged(id) {
			c.target[key], count = "b", count+1
		}
	}
	return count
}

func testOptions() ResyncOptions { return ResyncOptions{Limiter: NewLimiter(testReaders, testRate)} }

func (c *compared) expectResult(t *testing.T, options ResyncOptions, want comparisons.Result) {
	t.Helper()
	outcome, err := Resync(t.Context(), c, c.stored, options)
	if err != nil || outcome.Result != want {
		t.Fatalf("the outcome is %+v, with the error %v", outcome, err)
	}
	if want == comparisons.Equal && !maps.Equal(c.source, c.target) {
		t.Error("the target differs from the source")
	}
}

func (c *compared) Observe() (control.Flow, <-chan struct{}) {
	flow, changed := c.fake.Observe()
	status := flow.Targets[0].Tables[testKey.Topic]
	status.Loads = load.EncodeProgress(load.Progress{Targets: []string{testKey.Target}, Comparison: 7})
	flow.Targets[0].Tables = map[string]connectapi.TableStatus{testKey.Topic: status}
	return flow, changed
}

func (c *compared) OpenSource(ctx context.Context) (connectapi.Scanner, error) {
	reads, err := c.fake.OpenSource(ctx)
	router, watchFrom := requests.Router{}, 0
	isSettled := func(key tablescan.Tuple) bool { return slices.Contains(c.changes[watchFrom:], string(key.Texts()[0])) }

	handleLocked(c, router, comparisons.Watch, func(requests.None) (none requests.None, _ error) {
		watchFrom, c.watches = len(c.changes), c.watches+1
		return none, nil
	})
	handleLocked(c, router, comparisons.Check, func(b comparisons.Barrier) (comparisons.Barrier, error) {
		if c.barrier = b.Number; c.atBarrier != nil {
			c.atBarrier()
		}
		return b, nil
	})
	handleLocked(c, router, comparisons.Settled, func(r comparisons.Keys) (settled comparisons.Indexes, _ error) {
		for i, key := range r.Keys {
			if isSettled(key) {
				settled.Indexes = append(settled.Indexes, i)
			}
		}
		return settled, nil
	})
	handleLocked(c, router, comparisons.Repair, func(r comparisons.Keys) (comparisons.Indexes, error) {
		return c.repair(r, isSettled), nil
	})
	handleLocked(c, router, comparisons.Note, func(noted comparisons.Comparison) (none requests.None, _ error) {
		if c.notes = append(c.notes, noted.Progress); len(c.notes) == c.notesToAKill {
			return none, errKilled
		}
		c.stored.Progress = noted.Progress
		return none, nil
	})
	return router.Before(reads), err
}

func handleLocked[Args, Result any](c *compared, r requests.Router, m requests.Method[Args, Result], do func(Args) (Result, error)) {
	m.Handle(r, func(_ context.Context, args Args) (Result, error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		return do(args)
	})
}

func (c *compared) repair(r comparisons.Keys, isSettled func(tablescan.Tuple) bool) (left comparisons.Indexes) {
	c.repairRates = append(c.repairRates, r.RowsPerSecond)
	if r.AvoidsLookups {
		c.fullReads++
	}
	for i, key := range r.Keys {
		id := string(key.Texts()[0])
		switch value, exists := c.source[id]; {
		case isSettled(key), c.repaired == c.ignoredFrom:
		case exists && c.hasBrokenLookups && !r.AvoidsLookups:
			left.Indexes = append(left.Indexes, i)
		case exists:
			c.target[id], c.repaired = value, c.repaired+1
		default:
			delete(c.target, id)
			c.repaired++
		}
	}
	return left
}

func TestAComparisonReadsEachRowOnceAndShowsItsProgress(t *testing.T) {
	const rows = 4000
	c := newCompared(rows)
	differing := c.damage(func(id int) bool { return id%10 == 0 }) + 2
	c.target["-5"], c.target["9999"] = "a", "a"

	c.expectResult(t, testOptions(), comparisons.Equal)

	if c.sourceReads != rows || c.targetReads != rows+2 || c.repaired != differing {
		t.Errorf("%d and %d rows were read, and %d repaired", c.sourceReads, c.targetReads, c.repaired)
	}
	if last := c.stored; last.Rows != rows || last.Repaired != int64(differing) || last.Ranges != last.ExpectedRanges {
		t.Errorf("the last progress is %+v", last)
	}
	for i, p := range c.notes[:len(c.notes)-1] {
		if p.Ranges != int64(i+1) || p.ExpectedRanges <= p.Ranges || len(p.Done) > 200 {
			t.Errorf("note %d is %+v", i, p)
		}
	}
}

func TestARangeIsNotDoneIfItsRepairsHaveHadNoEffect(t *testing.T) {
	c := newCompared(4000)
	c.damage(func(id int) bool { return id%10 == 0 })
	c.ignoredFrom = 0

	c.expectResult(t, testOptions(), comparisons.GivenUp)

	if c.stored.Done != "" {
		t.Errorf("a later attempt would skip %s", c.stored.Done)
	}
}

func TestRepairsWithoutEffectAreNoticedAfterTheFirstRange(t *testing.T) {
	for name, roundTime := range map[string]time.Duration{"one round": 0, "many rounds": time.Nanosecond} {
		t.Run(name, func(t *testing.T) {
			c := newCompared(4000)
			c.ignoredFrom = c.damage(func(id int) bool { return id%10 == 0 }) - 1
			options := testOptions()
			options.roundTime = roundTime

			c.expectResult(t, options, comparisons.GivenUp)
		})
	}
}

func TestRepairsWithoutEffectAreNoticedAmongTheHighestKeys(t *testing.T) {
	c := newCompared(8 * reads.MaxValues)
	c.definition = definition // the table is one range
	c.ignoredFrom = c.damage(func(id int) bool { return id%6 == 0 }) - 100

	c.expectResult(t, ResyncOptions{Limiter: NewLimiter(0, 0)}, comparisons.GivenUp)
}

//tier:slowrace It compares many rows.
func TestAComparisonRepairsMoreRowsThanVerifyWould(t *testing.T) {
	c := newCompared(6 * maxDifferences)
	c.definition = definition // the fake is slow with ranges
	differing := c.damage(func(id int) bool { return id%100 < 17 })

	c.expectResult(t, ResyncOptions{Limiter: NewLimiter(0, 0)}, comparisons.Equal)

	if differing <= maxDifferences || c.repaired != differing || c.loads > 0 {
		t.Errorf("%d of %d rows were repaired, with %d loads", c.repaired, differing, c.loads)
	}
}

func TestAComparisonResumesWithTheRangesThatAreNotDone(t *testing.T) {
	const rows = 4000
	for _, notes := range []int{2, 20, 40} {
		c := newCompared(rows)
		differing := c.damage(func(id int) bool { return id%50 == 0 })
		c.notesToAKill = notes
		if _, err := Resync(t.Context(), c, c.stored, testOptions()); !errors.Is(err, errKilled) {
			t.Fatalf("the first attempt has ended with %v", err)
		}
		doneRows := int(c.stored.Rows)
		c.sourceReads, c.targetReads = 0, 0

		c.expectResult(t, testOptions(), comparisons.Equal)

		if doneRows == 0 || c.sourceReads != rows-doneRows || c.targetReads != rows-doneRows {
			t.Errorf("after %d rows were done, %d and %d were read", doneRows, c.sourceReads, c.targetReads)
		}
		if c.stored.Rows != rows || c.repaired != differing {
			t.Errorf("%d rows were compared, and %d repaired", c.stored.Rows, c.repaired)
		}
	}
}

func TestAComparisonBeginsAgainIfItCannotResume(t *testing.T) {
	const rows = 1000
	firstHalf := encodeDone(tablescan.Range{math.MinInt64, rows / 2}.Values())
	for name, prepare := range map[string]func(*compared){
		"a later format":    func(c *compared) { c.stored.Done = "Ag" + firstHalf[2:] },
		"a cut text":        func(c *compared) { c.stored.Done = firstHalf[:8] },
		"overlapping files": func(c *compared) { c.stored.Done, c.targetRangeRows = firstHalf, 0 },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCompared(rows)
			c.target["3"], c.stored.Rows = "b", rows/2
			prepare(c)

			c.expectResult(t, testOptions(), comparisons.Equal)

			if c.sourceReads != rows || c.stored.Rows != rows {
				t.Errorf("%d rows were read, and %d counted", c.sourceReads, c.stored.Rows)
			}
		})
	}
}

func TestDoneRangesKeepTheirFormat(t *testing.T) {
	const stored = "Af___________wG3_v________8B0A_m7v________8B"
	want := tablestream.ValuesIn(tablestream.Span{math.MinInt64, 100}, tablestream.Span{1100, math.MaxInt64})

	if got := encodeDone(want); got != stored {
		t.Errorf("the text is %s", got)
	}
	if got := decodeDone(stored); !slices.Equal(got.Spans, want.Spans) {
		t.Errorf("the ranges are %v", got)
	}
}

func TestManyDifferencesLeadToALoadEarlyAndWithoutRepairs(t *testing.T) {
	for name, c := range map[string]struct {
		rows, maxReads int
		isDamaged      func(id int) bool
	}{
		"all rows":                {10_000, 1000, func(int) bool { return true }},
		"every second row":        {10_000, 2000, func(id int) bool { return id%2 == 0 }},
		"a third of a few ranges": {1000, 1000, func(id int) bool { return id%3 == 0 }},
		"a third of one range":    {90, 90, func(id int) bool { return id%3 == 0 }},
	} {
		t.Run(name, func(t *testing.T) {
			p := newCompared(c.rows)
			p.damage(c.isDamaged)

			p.expectResult(t, testOptions(), comparisons.GivenUp)

			if p.sourceReads > c.maxReads || p.repaired > fewDifferences {
				t.Errorf("%d rows were read, and %d repaired", p.sourceReads, p.repaired)
			}
		})
	}
}

func TestADamagedLastHalfShowsEarly(t *testing.T) {
	c := newCompared(10_000)
	c.damage(func(id int) bool { return id > 5000 })

	c.expectResult(t, testOptions(), comparisons.GivenUp)

	if c.sourceReads > 2500 {
		t.Errorf("%d rows were read", c.sourceReads)
	}
}

func TestDifferencesInOnePlaceAreRepaired(t *testing.T) {
	const rows = 10_000
	for name, prepare := range map[string]func(*compared) (differing int){
		"the first tenth": func(c *compared) int { return c.damage(func(id int) bool { return id <= rows/10 }) },
		"the last tenth":  func(c *compared) int { return c.damage(func(id int) bool { return id > rows-rows/10 }) },
		"old rows that the source has deleted": func(c *compared) int {
			for id := range rows / 10 {
				c.target[strconv.Itoa(-id)] = "a"
			}
			return rows / 10
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCompared(rows)
			differing := prepare(c)

			c.expectResult(t, testOptions(), comparisons.Equal)

			if c.repaired != differing || c.sourceReads > rows+3*testPieceRows || c.stored.Rows != rows {
				t.Errorf("%d rows were read, %d counted and %d repaired", c.sourceReads, c.stored.Rows, c.repaired)
			}
		})
	}
}

func TestEachRoundOfAComparisonHasItsOwnWatch(t *testing.T) {
	const rows = 3000
	c := newCompared(rows)
	differing := c.damage(func(id int) bool { return id%100 == 0 })
	c.atBarrier = func() { // these changes are on their way to the target during the scans of a round
		for _, id := range []string{"1", "1501", "2999"} {
			c.source[id], c.changes = strconv.Itoa(len(c.changes)), append(c.changes, id)
		}
	}
	options := testOptions()
	options.roundTime = time.Nanosecond

	outcome, err := Resync(t.Context(), c, c.stored, options)

	if err != nil || outcome.Result != comparisons.Equal || c.repaired != differing || c.sourceReads != rows {
		t.Errorf("%d rows were read and %d repaired, with the outcome %+v and the error %v", c.sourceReads, c.repaired, outcome, err)
	}
	if c.watches < len(c.notes)/testReaders {
		t.Errorf("%d ranges had %d watches", len(c.notes), c.watches)
	}
}

func TestATableInOneRangeShowsItsRowsMeanwhile(t *testing.T) {
	c := newCompared(1000)
	c.definition = definition

	c.expectResult(t, testOptions(), comparisons.Equal)

	want := []comparisons.Progress{{Rows: testRate}, {Rows: 2 * testRate}, {Rows: 3 * testRate}, {Rows: 1000}}
	if !slices.Equal(c.notes, want) {
		t.Errorf("the notes are %+v", c.notes)
	}
}

func TestASourceIsNotReadWholeForEachRange(t *testing.T) {
	c := newCompared(3000)
	c.damage(func(id int) bool { return id%100 == 0 })
	c.hasBrokenLookups = true

	c.expectResult(t, testOptions(), comparisons.GivenUp)

	if c.fullReads != maxFullReads {
		t.Errorf("the source was read whole %d times", c.fullReads)
	}
	if rates := slices.Compact(c.repairRates); !slices.Equal(rates, []int{testRate / testReaders}) {
		t.Errorf("the repairs had the rates %v", rates)
	}
}

func TestOneMissedLookupMakesOnlyOneRecheckReadTheWholeSource(t *testing.T) {
	c := newCompared(4000)
	c.damage(func(id int) bool { return id%10 == 0 })
	c.hasBrokenLookups = true
	c.atBarrier = func() { c.hasBrokenLookups = c.fullReads == 0 }
	options := testOptions()
	options.roundTime = time.Nanosecond

	c.expectResult(t, options, comparisons.Equal)

	if !slices.Equal(c.fullReadRates, []int{testRate}) {
		t.Errorf("the rechecks that have read the whole source had the rates %v", c.fullReadRates)
	}
}

// besideAComparison is a fake whose first target is being compared.
type besideAComparison struct{ *fake }

func (b besideAComparison) Observe() (control.Flow, <-chan struct{}) {
	flow, changed := b.fake.Observe()
	status := flow.Targets[0].Tables[testKey.Topic]
	status.State, status.Loads = connectapi.TableResyncing, load.EncodeProgress(load.Progress{Comparison: 7})
	first := control.Side{Name: "compared", IsRunning: true, Tables: map[string]connectapi.TableStatus{testKey.Topic: status}}
	flow.Targets = slices.Insert(flow.Targets, 0, first)
	return flow, changed
}

func TestATableUnderComparisonStandsInForNoOtherTarget(t *testing.T) {
	p := besideAComparison{newFake(10)}

	var witnesses []string
	cascadeErr := (&cascadeRepair{pipeline: p}).inSomeTarget(t.Context(), testKey.Topic, nil, func(table *Table) error {
		witnesses = append(witnesses, table.key.Target)
		return nil
	})
	migrated, migrationErr := RepairMigrated(t.Context(), p, migrations.Table{Topic: testKey.Topic}, 0)

	if cascadeErr != nil || !slices.Equal(witnesses, []string{testKey.Target}) {
		t.Errorf("a cascade was looked for in %q, with the error %v", witnesses, cascadeErr)
	}
	if migrationErr != nil || migrated.Verified != testKey.Target {
		t.Errorf("a migration was verified in %q, with the error %v", migrated.Verified, migrationErr)
	}
}
