package sourcetest

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/penstockio/penstock/connect-api/tablesource"
	"github.com/penstockio/penstock/internal/test/memorysource"
)

func newSystem(wrap func(*memorysource.Session) tablesource.Source) System {
	db := memorysource.New()
	db.Create("t", []string{"id"}, "text")
	return System{
		Open:  func(context.Context) (tablesource.Source, error) { return wrap(db.Open()), nil },
		Table: memorysource.NameOf("t"),
		Row:   func(id, version int) tablesource.Row { return tablesource.Row{int64(id), strconv.Itoa(version)} },
		Put: func(row tablesource.Row) error {
			db.Write("t", row)
			return nil
		},
		Delete: func(row tablesource.Row) error {
			db.Write("t", row[:1])
			return nil
		},
	}
}

func TestACorrectSourcePasses(t *testing.T) {
	Run(t, func(*testing.T) System {
		return newSystem(func(s *memorysource.Session) tablesource.Source { return s })
	})
}

// faultySource breaks the contract in the way that the test with the name fault should find.
type faultySource struct {
	*memorysource.Session
	fault   string
	session int
}

func (s faultySource) Describe(ctx context.Context, name tablesource.Name) (tablesource.Table, error) {
	t, err := s.Session.Describe(ctx, name)
	if s.fault == "DescribesItsTable" {
		t.Revision = strconv.Itoa(s.session)
	}
	return t, err
}

func (s faultySource) Read(ctx context.Context, t tablesource.Table, r tablesource.Range, emit func(tablesource.Row) error) error {
	switch s.fault {
	case "RangesHaveEachRowOnce":
		r.Last = nil
	case "SnapshotHidesLaterChanges":
		s.EndSnapshot(ctx)
	case "StopsAtAnErrorOfEmit":
		s.Session.Read(ctx, t, r, emit)
		return nil
	}
	return s.Session.Read(ctx, t, r, emit)
}

func (s faultySource) NextKey(ctx context.Context, t tablesource.Table, after tablesource.Key, rows int) (tablesource.Key, error) {
	if first, _ := s.Session.NextKey(ctx, t, nil, 1); s.fault == "SplitsAfterADeletedKey" && after != nil && after[0] < first[0] {
		return nil, errors.New("no row has that key")
	}
	return s.Session.NextKey(ctx, t, after, rows)
}

func (s faultySource) Changes(ctx context.Context, after tablesource.Position) ([]tablesource.Transaction, error) {
	all, err := s.Session.Changes(ctx, after)
	if s.fault == "ChangesLeadFromSnapshotToSnapshot" || s.fault == "ChangesAreRepeatedAfterACrash" && s.session > 2 {
		all[0].Changes = nil
	}
	return all, err
}

// failureRecorder ends the goroutine of a test that fails, without failing the real test.
type failureRecorder struct {
	testing.TB
	hasFailed bool
}

func (r *failureRecorder) Fatalf(format string, args ...any) {
	r.Logf(format, args...)
	r.hasFailed = true
	runtime.Goexit()
}

func TestFaultsAreFound(t *testing.T) {
	var found []string
	for _, test := range tests {
		sessions, recorder := 0, &failureRecorder{TB: t}
		f := newFixture(t, newSystem(func(s *memorysource.Session) tablesource.Source {
			sessions++
			return faultySource{s, test.name, sessions}
		}))
		f.TB = recorder

		var running sync.WaitGroup
		running.Go(func() { test.run(f) })
		if running.Wait(); recorder.hasFailed {
			found = append(found, test.name)
		}
	}

	want := []string{
		"DescribesItsTable", "StopsAtAnErrorOfEmit", "RangesHaveEachRowOnce", "SplitsAfterADeletedKey", "SnapshotHidesLaterChanges",
		"ChangesLeadFromSnapshotToSnapshot", "ChangesAreRepeatedAfterACrash",
	}
	if !slices.Equal(found, want) {
		t.Errorf("these tests have failed: %v, want %v", found, want)
	}
}
