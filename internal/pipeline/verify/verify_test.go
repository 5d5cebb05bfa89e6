package verify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/control"
	"github.com/penstockio/penstock/internal/pipeline/requests/reads"
	"github.com/penstockio/penstock/rest/api"
)

//tier:race Its goroutines share state.

// fake is a pipeline with one table of a key and a value. Each change reaches its target at once.
type fake struct {
	mu             sync.Mutex
	source, target map[string]string
	changes        []string // the keys, in their order
	barrier        int64
	repaired       int
	loads          int
	outcome        reads.Outcome // of the last cascade

	definition *tablestream.Definition
	fakeRanges

	atBarrier        func() // may be nil
	afterTargetRead  func() // may be nil
	hasBrokenLookups bool   // of the source

	fullReadRates []int // of the requests that have read the whole source for some of its keys
}

func newFake(rows int) *fake {
	f := &fake{source: map[string]string{}, definition: definition}
	for i := range rows {
		f.source[strconv.Itoa(i)] = "a"
	}
	f.target = maps.Clone(f.source)
	return f
}

func (f *fake) write(key, value string) {
	f.source[key], f.target[key], f.changes = value, value, append(f.changes, key)
}

var testKey = control.Key{Target: "copy", Topic: "t"}

func (f *fake) run(t *testing.T, request api.VerifyRequest) api.TableVerification {
	return Run(t.Context(), f, testKey, request)
}

func (f *fake) Observe() (control.Flow, <-chan struct{}) {
	f.mu.Lock()
	defer f.mu.Unlock()

	tables := map[string]connectapi.TableStatus{"t": {State: connectapi.TableStreaming, Barrier: f.barrier}}
	return control.Flow{
		Source:  control.Side{IsRunning: true, Tables: tables},
		Targets: []control.Side{{Name: "copy", IsRunning: true, Tables: tables}},
	}, nil
}

func (f *fake) Readers() int { return f.readers }

func (f *fake) OpenSource(context.Context) (connectapi.Scanner, error) {
	return &session{fake: f, isSource: true}, nil
}

func (f *fake) OpenTarget(context.Context, string) (connectapi.Scanner, error) {
	return &session{fake: f}, nil
}

type session struct {
	*fake
	isSource  bool
	watchFrom int
}

var definition = &tablestream.Definition{Name: tablestream.Name{Table: "t"}, Key: []int{0}, Columns: []tablestream.Column{
	{ID: "1", Name: "id", Schema: tablestream.Schema{Schema: connectapi.StringSchema}},
	{ID: "2", Name: "value", Schema: tablestream.Schema{Schema: connectapi.StringSchema}},
}}

func (*session) Close(context.Context) error { return nil }

func (s *session) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return reads.Handler(s.handle).Serve(ctx, request, func(rows []byte) error {
		s.mu.Unlock() // their receiver may use other sessions
		defer s.mu.Lock()
		return send(rows)
	})
}

func (s *session) handle(_ context.Context, r *reads.Request, out *reads.Output) (result reads.Result, err error) {
	switch r.Op {
	case reads.OpOpen:
		result.Definition = s.definition
	case reads.OpFindKey, reads.OpRangeRows:
		return s.planRanges(r)
	case reads.OpDigests, reads.OpRows:
		err = s.read(r, out)
	case reads.OpWatch:
		s.watchFrom = len(s.changes)
	case reads.OpChanged:
		for i, key := range r.Keys {
			if slices.Contains(s.changes[s.watchFrom:], string(key.Texts()[0])) {
				result.Changed = append(result.Changed, i)
			}
		}
	case reads.OpBarrier:
		if s.barrier, result.Barrier = max(s.barrier, r.Barrier), r.Barrier; s.atBarrier != nil {
			s.atBarrier()
		}
	case reads.OpRepair:
		for _, key := range r.Keys {
			id := string(key.Texts()[0])
			if s.write(id, s.source[id]); s.source[id] == "" || s.hasBrokenLookups && !r.AvoidsLookups {
				delete(s.target, id)
			}
			s.repaired++
		}
		maps.DeleteFunc(s.source, func(_, value string) bool { return value == "" })
	case reads.OpEndCascade:
		s.outcome = r.Outcome
	case reads.OpLoad:
		s.target, s.loads = maps.Clone(s.source), s.loads+1
	}
	return result, err
}

func (s *session) read(r *reads.Request, out *reads.Output) error {
	rows := s.target
	if s.isSource {
		rows = s.source
	} else if s.afterTargetRead != nil {
		defer s.afterTargetRead()
	}
	if s.isSource && r.Op == reads.OpRows && r.AvoidsLookups {
		s.fullReadRates = append(s.fullReadRates, r.RowsPerSecond)
	}
	filter, err := out.Begin(s.definition)
	if err != nil || filter != nil && s.isSource && s.hasBrokenLookups && !r.AvoidsLookups {
		return err
	}

	var row tablescan.Row
	for key, value := range rows {
		if r.Op == reads.OpDigests && !s.scans(r, key) {
			continue
		}
		row.Reset()
		row.Add(append(row.Buffer(), key...))
		if row.Add(append(row.Buffer(), value...)); filter.Accepts(&row) && err == nil {
			err = out.Add(&row)
		}
	}
	return err
}

func TestRepairSendsExactlyTheRowsThatDiffer(t *testing.T) {
	f := newFake(1000)
	f.target["7"], f.target["1000"] = "b", "a"
	delete(f.target, "30")

	report := f.run(t, api.VerifyRequest{Repairs: true})

	const want = `[{"kind":"changed","key":[{"name":"id","value":"7"}],"columns":[{"name":"value","source":"a","target":"b"}]},` +
		`{"kind":"missing","key":[{"name":"id","value":"30"}]},{"kind":"extra","key":[{"name":"id","value":"1000"}]}]`
	if rows, _ := json.Marshal(report.Rows); report.Verdict != api.VerdictRepaired || string(rows) != want {
		t.Errorf("the verdict is %s with the rows %s", report.Verdict, rows)
	}
	if !maps.Equal(f.source, f.target) || f.repaired != 3 || f.loads != 0 {
		t.Errorf("%d rows were repaired, with %d loads", f.repaired, f.loads)
	}
	if hidden := WithoutValues(report); hidden.Rows != nil || hidden.Changed != 1 || hidden.Columns["value"] != 1 {
		t.Errorf("without values, the report is %+v", hidden)
	}
}

func TestAValueThatChangesAndChangesBackIsUndecided(t *testing.T) {
	f := newFake(10)
	f.atBarrier = func() { f.source["3"], f.target["3"], f.changes = "a", "b", append(f.changes, "3") }
	f.afterTargetRead = func() { f.write("3", "a") }

	if report := f.run(t, api.VerifyRequest{Repairs: true}); report.Verdict != api.VerdictUndecided || report.Undecided != 1 || f.repaired > 0 {
		t.Errorf("the report is %+v", report)
	}
}

func TestARowThatALookupMissesIsNotDeleted(t *testing.T) {
	f := newFake(10)
	f.target["3"], f.hasBrokenLookups = "b", true

	report := f.run(t, api.VerifyRequest{Repairs: true})

	if report.Verdict != api.VerdictRepaired || report.Changed != 1 || f.target["3"] != "a" || f.loads != 0 {
		t.Errorf("the target has %q, and the report is %+v", f.target["3"], report)
	}
}

func TestLargeDeletesNeedConsent(t *testing.T) {
	for _, c := range []struct {
		kept, extra int
		isConfirmed bool
		want        string
	}{
		{1, 1000, false, api.VerdictRepaired},
		{1001, 1001, false, api.VerdictRepaired},
		{1000, 1001, false, api.VerdictDiffers},
		{1000, 1001, true, api.VerdictRepaired},
	} {
		f := newFake(c.kept)
		f.target = newFake(c.kept + c.extra).target

		report := f.run(t, api.VerifyRequest{Repairs: true, IsConfirmed: c.isConfirmed})

		if report.Verdict != c.want || maps.Equal(f.source, f.target) != (c.want == api.VerdictRepaired) {
			t.Errorf("%+v: the verdict is %s, and the target has %d rows", c, report.Verdict, len(f.target))
		}
	}
}

func TestATableWithVeryManyDifferencesIsResynced(t *testing.T) {
	f := newFake(maxDifferences + 500)
	clear(f.target)

	report := f.run(t, api.VerifyRequest{Repairs: true})

	if report.Verdict != api.VerdictRepaired || report.Unchecked != 500 || len(report.Rows) != maxNamedRows || f.loads != 1 || f.repaired != 0 {
		t.Errorf("the verdict is %s with %d unchecked keys, after %d loads", report.Verdict, report.Unchecked, f.loads)
	}
}

func TestSuspectsAreFoundInTheSpillFile(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	source, target := newDigests()
	defer source.close()
	defer target.close()

	const rows = 20_000
	want := map[suspect]bool{}
	for i := range rows {
		key, hash := strconv.Itoa(i)+strings.Repeat("x", 1000), uint64(i)
		hashes := [][]uint64{{}, {hash + 1}, {hash, hash}, {hash}}[min(i%100, 3)]
		if i%100 < 3 {
			want[suspect{tablescan.Tuple(key), 1, int64(len(hashes))}] = true
		}

		err := source.add([]byte(key), hash)
		for _, hash := range hashes {
			err = errors.Join(err, target.add([]byte(key), hash))
		}
		if err != nil {
			t.Fatal(err)
		}
	}

	got := map[suspect]bool{}
	err := findSuspects(source, target, func(s suspect) error { got[s] = true; return nil })
	if err != nil || !maps.Equal(got, want) || source.size == 0 {
		t.Errorf("%d of %d suspects were found in %d bytes: %v", len(got), len(want), source.size, err)
	}
}

// crowded is a pipeline whose target allows only so many sessions at once.
type crowded struct {
	*fake
	slots  chan struct{}
	opened atomic.Int64
}

type crowdedSession struct {
	*session
	slots chan struct{}
}

func (c *crowded) OpenTarget(context.Context, string) (connectapi.Scanner, error) {
	select {
	case c.slots <- struct{}{}:
		c.opened.Add(1)
		return crowdedSession{&session{fake: c.fake}, c.slots}, nil
	default:
		return nil, errors.New("too many connections")
	}
}

func (s crowdedSession) Close(context.Context) error {
	<-s.slots
	return nil
}

func TestEachOfManyTablesGetsOneVerdict(t *testing.T) {
	for name, c := range map[string]struct {
		tables, rows, slots, maxSessions, repaired int
	}{
		"small tables":    {tables: 40, rows: 5, slots: ConcurrentTables, maxSessions: ConcurrentTables},
		"few connections": {tables: 40, rows: 5, slots: 1, maxSessions: 40},
		"large tables":    {tables: 2, rows: MaxSmallRows + 1, slots: 2, maxSessions: 4},
		"a repair":        {tables: 2, rows: 5, slots: 2, maxSessions: 4, repaired: 1},
	} {
		t.Run(name, func(t *testing.T) {
			p := &crowded{fake: newFake(c.rows), slots: make(chan struct{}, c.slots)}
			if c.repaired > 0 {
				p.target["3"] = "b"
			}
			keys := slices.Repeat([]control.Key{{Target: "copy", Topic: "t"}}, c.tables)

			got := make([]string, c.tables)
			RunAll(t.Context(), p, keys, api.VerifyRequest{Repairs: true}, func(i int, r api.TableVerification) {
				got[i] += fmt.Sprint(r.Verdict, r.TargetRows)
			})

			want := slices.Repeat([]string{fmt.Sprint(api.VerdictEqual, c.rows)}, c.tables)
			if c.repaired > 0 {
				want[0] = fmt.Sprint(api.VerdictRepaired, c.rows)
			}
			if !slices.Equal(got, want) || p.repaired != c.repaired {
				t.Errorf("the verdicts are %q, and %d rows were repaired", got, p.repaired)
			}
			if opened := int(p.opened.Load()); opened > c.maxSessions || len(p.slots) > 0 {
				t.Errorf("%d sessions were opened, and %d are still open", opened, len(p.slots))
			}
		})
	}
}

func TestEqualSmallTablesDoNotEachWaitForABarrier(t *testing.T) {
	f := newFake(5)
	barriers := 0
	f.atBarrier = func() { barriers++ }
	keys := slices.Repeat([]control.Key{{Target: "copy", Topic: "t"}}, 3*ConcurrentTables)

	RunAll(t.Context(), f, keys, api.VerifyRequest{}, func(i int, r api.TableVerification) {
		if r.Verdict != api.VerdictEqual || r.SourceRows != 5 {
			t.Errorf("table %d has the report %+v", i, r)
		}
	})

	if barriers == 0 || barriers > ConcurrentTables {
		t.Errorf("%d tables have taken %d barriers", len(keys), barriers)
	}
}

func TestADifferenceOnlyCountsAfterABarrierOfItsTable(t *testing.T) {
	for afterBarrier, want := range map[string]string{"a": api.VerdictEqual, "b": api.VerdictDiffers} {
		f := newFake(5)
		f.target["3"] = "b"
		f.atBarrier = func() { f.target["3"] = afterBarrier }

		v := verification{pipeline: f, key: control.Key{Target: "copy", Topic: "t"}, followsBarrier: true}
		if report := v.run(t.Context()); report.Verdict != want {
			t.Errorf("the report is %+v, want the verdict %s", report, want)
		}
	}
}

// unreachable is a pipeline whose target refuses all sessions.
type unreachable struct {
	*fake
	refused atomic.Int64
}

func (u *unreachable) OpenTarget(context.Context, string) (connectapi.Scanner, error) {
	u.refused.Add(1)
	return nil, connectapi.NotConnectedError(errors.New("too many connections"))
}

func TestAGoroutineWithoutAConnectionLeavesTheTablesToTheOthers(t *testing.T) {
	p := &unreachable{fake: newFake(5)}
	keys := slices.Repeat([]control.Key{{Target: "copy", Topic: "t"}}, 3*ConcurrentTables)

	runSmall(t.Context(), verification{pipeline: p}, keys, func(int, api.TableVerification) {})

	if refused := p.refused.Load(); refused != ConcurrentTables {
		t.Errorf("%d goroutines have taken %d tables", ConcurrentTables, refused)
	}
}
