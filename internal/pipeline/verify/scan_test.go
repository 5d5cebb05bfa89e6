package verify

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/requests"
	"github.com/penstockio/penstock/internal/pipeline/requests/comparisons"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/rest/api"
)

// fakeRanges is the part of a fake that serves ranges.
type fakeRanges struct {
	readers         int
	targetRangeRows int64

	sourceReads, targetReads int                     // rows whose digests were sent
	pieces, ranges           map[tablescan.Range]int // those rows by request, of the source and of the target
	rates                    map[int]bool            // that the source was asked for
	searches                 int                     // for keys
}

var numberedDefinition = &tablestream.Definition{Name: tablestream.Name{Table: "t"}, Key: []int{0}, Columns: []tablestream.Column{
	{ID: "1", Name: "id", Schema: tablestream.Schema{Schema: connectapi.Int64Schema}},
	definition.Columns[1],
}}

// With these, a piece has 100 rows.
const testReaders, testRate, testPieceRows = 3, 300, 100

// newNumberedFake returns a fake whose key is an integer, and whose target has an index.
func newNumberedFake(rows int, keyOf func(i int64) int64) *fake {
	f := &fake{source: map[string]string{}, definition: numberedDefinition}
	for i := range int64(rows) {
		f.source[strconv.FormatInt(keyOf(i), 10)] = "a"
	}
	f.target, f.readers, f.targetRangeRows = maps.Clone(f.source), testReaders, 1
	return f
}

func denseKey(i int64) int64 { return i + 1 }

func (s *session) planRanges(r *reads.Request) (result reads.Result, _ error) {
	if !s.isSource {
		return reads.Result{RangeRows: s.targetRangeRows}, nil
	}

	var places []int64
	for key := range s.source {
		if r.Range.Has([]byte(key)) {
			places = append(places, tablescan.PlaceOf([]byte(key)))
		}
	}
	slices.Sort(places)
	if s.searches++; r.Count <= len(places) && len(places) > 0 {
		result.Place = &places[(r.Count+len(places)-1)%len(places)]
	}
	return result, nil
}

// scans reports whether a request for digests has a row, and counts that.
func (s *session) scans(r *reads.Request, key string) bool {
	keys := tablescan.AllRows()
	if r.Range != nil {
		keys = *r.Range
	}
	if !keys.Has([]byte(key)) {
		return false
	}

	if s.pieces == nil {
		s.pieces, s.ranges, s.rates = map[tablescan.Range]int{}, map[tablescan.Range]int{}, map[int]bool{}
	}
	if s.isSource {
		s.sourceReads, s.rates[r.RowsPerSecond] = s.sourceReads+1, true
		s.pieces[keys]++
	} else {
		s.targetReads++
		s.ranges[keys]++
	}
	return true
}

func TestRangesHaveEachRowOnceHoweverTheKeysAreSpread(t *testing.T) {
	const rows = 3000
	for name, keyOf := range map[string]func(i int64) int64{
		"dense":       denseKey,
		"with gaps":   func(i int64) int64 { return i*3/2 - 1000 },
		"sparse":      func(i int64) int64 { return i << 40 },
		"clusters":    func(i int64) int64 { return i/500<<50 + i%500 },
		"the lowest":  func(i int64) int64 { return math.MinInt64 + 1 + i },
		"the highest": func(i int64) int64 { return math.MaxInt64 - 1 - i },
		"both ends":   func(i int64) int64 { return []int64{math.MinInt64 + 1 + i, math.MaxInt64 - i}[i%2] },
	} {
		t.Run(name, func(t *testing.T) {
			f := newNumberedFake(rows, keyOf)
			f.target[strconv.FormatInt(keyOf(7), 10)] = "b"
			delete(f.target, strconv.FormatInt(keyOf(rows-1), 10))
			for _, extra := range []string{"-9223372036854775808", "9223372036854775807", "18446744073709551615", "x"} {
				f.target[extra] = "a"
			}

			report := f.run(t, api.VerifyRequest{RowsPerSecond: testRate})

			if report.Changed != 1 || report.Missing != 1 || report.Extra != 4 || report.SourceRows != rows {
				t.Errorf("the report is %+v", report)
			}
			if f.sourceReads != rows || f.targetReads != len(f.target) {
				t.Errorf("%d rows were read in the source, and %d in the target", f.sourceReads, f.targetReads)
			}
			if largest := slices.Max(slices.Collect(maps.Values(f.pieces))); largest > testPieceRows {
				t.Errorf("a piece has %d rows", largest)
			}
			if report.Ranges < rows/testPieceRows || report.Ranges > 4*rows/testPieceRows { // some after a cluster are empty
				t.Errorf("the table had %d ranges", report.Ranges)
			}
		})
	}
}

func TestRangesSuitTheKeyAndTheTarget(t *testing.T) {
	const rows = 3000
	for name, c := range map[string]struct {
		prepare              func(*fake)
		minRanges, maxRanges int
		hasPieces            bool
	}{
		"an index":          {func(*fake) {}, 30, 30 + maxLanes, true},
		"large files":       {func(f *fake) { f.targetRangeRows = 950 }, 3, 6, true},
		"overlapping files": {func(f *fake) { f.targetRangeRows = 0 }, 1, 1, true},
		"a text as the key": {func(f *fake) { f.definition = definition }, 1, 1, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newNumberedFake(rows, denseKey)
			f.target["2999"] = "b"
			c.prepare(f)

			report := f.run(t, api.VerifyRequest{RowsPerSecond: testRate})

			if report.Verdict != api.VerdictDiffers || report.Changed != 1 || f.sourceReads != rows || f.targetReads != rows {
				t.Errorf("after reading %d and %d rows, the report is %+v", f.sourceReads, f.targetReads, report)
			}
			if len(f.ranges) < c.minRanges || len(f.ranges) > c.maxRanges || (len(f.pieces) > 1) != c.hasPieces {
				t.Errorf("the source was read in %d pieces, and the target in %d ranges", len(f.pieces), len(f.ranges))
			}
			wantedRate := testRate
			if c.hasPieces {
				wantedRate /= testReaders
			}
			if !maps.Equal(f.rates, map[int]bool{wantedRate: true}) {
				t.Errorf("the readers had the rates %v, want %d", f.rates, wantedRate)
			}
		})
	}
}

func TestMostDenseKeysAreNotCounted(t *testing.T) {
	const pieces = 200
	f := newNumberedFake(pieces*testPieceRows/10, denseKey)

	report := f.run(t, api.VerifyRequest{RowsPerSecond: testRate / 10})

	if report.Verdict != api.VerdictEqual || report.Ranges < pieces || f.searches > pieces/5 {
		t.Errorf("%d ranges have taken %d searches, with the verdict %s", report.Ranges, f.searches, report.Verdict)
	}
}

func TestTheSuspectsOfManyRangesShareABarrier(t *testing.T) {
	f := newNumberedFake(3000, denseKey)
	for id := 1; id <= 3000; id += 50 {
		f.target[strconv.Itoa(id)] = "b"
	}
	barriers := 0
	f.atBarrier = func() { barriers++ }

	report := f.run(t, api.VerifyRequest{RowsPerSecond: testRate})

	if report.Changed != 60 || barriers != 2 {
		t.Errorf("%d changed rows were found with %d barriers", report.Changed, barriers)
	}
}

func TestAScanGoesOnWithTheConnectionsThatItGets(t *testing.T) {
	for slots := 1; slots <= testReaders+1; slots++ {
		p := &crowded{fake: newNumberedFake(1000, denseKey), slots: make(chan struct{}, slots)}
		p.target["500"] = "b"

		report := Run(t.Context(), p, testKey, api.VerifyRequest{RowsPerSecond: testRate})

		if report.Changed != 1 || p.targetReads != 1000 || int(p.opened.Load()) != slots || len(p.slots) > 0 {
			t.Errorf("%d of %d sessions were opened, %d are open, and the report is %+v", p.opened.Load(), slots, len(p.slots), report)
		}
	}
}

// slowSource stands between the sessions and their source. Each read of digests takes a connection for a second.
type slowSource struct {
	connections int // 0: there is no limit
	isDown      atomic.Bool

	mu                     sync.Mutex
	reads, rate            int // now
	mostReads, highestRate int
	refused                int
}

// slowPipeline is a pipeline whose sessions go through a slowSource.
type slowPipeline struct {
	Pipeline
	*slowSource
}

func (p slowPipeline) OpenSource(ctx context.Context) (connectapi.Scanner, error) {
	session, err := p.Pipeline.OpenSource(ctx)
	return slowSession{session, p.slowSource}, err
}

type slowSession struct {
	connectapi.Scanner
	*slowSource
}

func (s slowSession) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	var r reads.Request
	if requests.DecodeRequest(request, &r) == nil && r.Op == reads.OpDigests {
		if !s.connect(r.RowsPerSecond) {
			return nil, connectapi.NotConnectedError(errors.New("too many connections"))
		}
		time.Sleep(time.Second)
		s.disconnect(r.RowsPerSecond)
	}
	return s.Scanner.Scan(ctx, request, send)
}

func (s *slowSource) connect(rate int) (isAllowed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isDown.Load() || s.connections > 0 && s.reads == s.connections {
		s.refused++
		return false
	}

	s.reads, s.rate = s.reads+1, s.rate+rate
	s.mostReads, s.highestRate = max(s.mostReads, s.reads), max(s.highestRate, s.rate)
	return true
}

func (s *slowSource) disconnect(rate int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads, s.rate = s.reads-1, s.rate-rate
}

func TestARefusedReaderLeavesItsKeysToTheOthers(t *testing.T) {
	for _, targetRangeRows := range []int64{0, 1} {
		for connections := 1; connections <= testReaders; connections++ {
			synctest.Test(t, func(t *testing.T) {
				f, source := newNumberedFake(1000, denseKey), &slowSource{connections: connections}
				f.target["500"], f.targetRangeRows = "b", targetRangeRows

				report := Run(t.Context(), slowPipeline{f, source}, testKey, api.VerifyRequest{RowsPerSecond: testRate})

				if report.Changed != 1 || report.SourceRows != 1000 || report.TargetRows != 1000 || f.sourceReads != 1000 {
					t.Errorf("with %d connections, %d rows were read, and the report is %+v", connections, f.sourceReads, report)
				}
				if source.mostReads != connections || source.refused != testReaders-connections {
					t.Errorf("with %d connections, %d were used and %d refused", connections, source.mostReads, source.refused)
				}
			})
		}
	}
}

func TestAComparisonHasAllItsReadersAgainAfterAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, source := newCompared(1000), &slowSource{}
		source.isDown.Store(true)
		if _, err := Resync(t.Context(), slowPipeline{c, source}, c.stored, testOptions()); !IsTransient(err) {
			t.Fatalf("during the outage, the error is %v", err)
		}
		source.isDown.Store(false)

		outcome, err := Resync(t.Context(), slowPipeline{c, source}, c.stored, testOptions())

		if err != nil || outcome.Result != comparisons.Equal || source.mostReads != testReaders {
			t.Errorf("with %d readers, the outcome is %+v, and the error %v", source.mostReads, outcome, err)
		}
	})
}

func TestComparisonsObeyTheirLimitsTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source, options := &slowSource{}, testOptions()
		tables := []*compared{newCompared(1000), newCompared(1000), newCompared(1000)}
		tables[1].targetRangeRows, tables[2].definition = 0, definition // each is read in another way

		var running sync.WaitGroup
		for _, c := range tables {
			running.Go(func() {
				if _, err := Resync(t.Context(), slowPipeline{c, source}, c.stored, options); err != nil || c.sourceReads != 1000 {
					t.Errorf("%d rows were read, with the error %v", c.sourceReads, err)
				}
			})
		}
		running.Wait()

		if source.mostReads != testReaders || source.highestRate != testRate {
			t.Errorf("the source had up to %d readers, and %d rows a second", source.mostReads, source.highestRate)
		}
	})
}

func TestExceptionsOfRangesAreAdded(t *testing.T) {
	replaced := tablescan.Exception{Kind: tablescan.Replaced, Column: "a", Count: 2}
	leftOut := tablescan.Exception{Kind: tablescan.LeftOut, Column: "a"}

	got := addExceptions(addExceptions(nil, []tablescan.Exception{leftOut, replaced}), []tablescan.Exception{leftOut, replaced})

	if replaced.Count = 4; !slices.Equal(got, []tablescan.Exception{leftOut, replaced}) {
		t.Errorf("the exceptions are %+v", got)
	}
}
