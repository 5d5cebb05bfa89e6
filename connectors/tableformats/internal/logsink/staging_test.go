package logsink_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connectors/tableformats/internal/logtables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
)

// staged returns the same replica at its staging table.
func (r deltaReplica) staged() deltaReplica {
	r.table = new(*r.table)
	r.table.IsStaged = true
	return r
}

func (r deltaReplica) step(revision int64) *replica.Step {
	return &replica.Step{Table: r.table, State: replica.State{Revision: revision, Data: []byte("{}")}}
}

// beginResync commits the revisions 1 to 5. The table then has the row 1, and its staging table has 2 to 4 in two files.
func (l *lake) beginResync() deltaReplica {
	r := l.openReplica()
	must(l, errors.Join(r.write(1), r.write(2, 1)))
	must(l, r.target.Stage(l.Context(), r.staged().step(3)))
	must(l, errors.Join(r.staged().write(4, 2, 3), r.staged().write(5, 4)))
	return r
}

// stageFiles adds entries to the staging table that have no data files.
func (r deltaReplica) stageFiles(first, count int, stats string) {
	must(r, r.target.Warehouse.Table(r.folder()).Change(r.Context(), func(e *logtables.Edit) error {
		for i := range count {
			path := fmt.Sprintf("part-%d.load.penstock.zstd.parquet", first+i)
			e.Replica.Staged.Files[path] = &logtables.File{Path: path, Size: 1, Rows: 1, Stats: stats}
		}
		return nil
	}))
}

func (r deltaReplica) wantIDs(want ...int64) {
	r.Helper()
	stored := r.warehouse().Table(r.folder())
	v, err := stored.Load(r.Context())
	must(r, err)

	var ids []int64
	must(r, stored.Scan(r.Context(), v.Files, v.Columns[:1], func(_ *logtables.File, _ uint32, row rows.Row) error {
		ids = append(ids, rows.Int(row.Field(0)))
		return nil
	}))
	if slices.Sort(ids); !slices.Equal(ids, want) {
		r.Errorf("the table has the rows %v, want %v", ids, want)
	}
}

func (r deltaReplica) glob(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(r.lake.folder, r.folder(), pattern))
	must(r, err)
	return paths
}

const fileLists = "_penstock-staged-*"

func TestADeltaCommitDoesNotGrowWithTheStagedFiles(t *testing.T) {
	l := newLake(t, plainDelta)
	r := l.beginResync()

	r.stageFiles(0, 1000, strings.Repeat(" ", 2000))
	lists := r.glob(fileLists)
	must(t, r.write(6, 5))

	for _, commit := range r.glob("_delta_log/*.json") {
		if info, err := os.Stat(commit); err != nil || info.Size() > 10_000 {
			t.Errorf("%s has %d bytes: %v", commit, info.Size(), err)
		}
	}
	if after := r.glob(fileLists); len(lists) != 1 || !slices.Equal(after, lists) {
		t.Errorf("a change of the old table has made the lists %q of %q", after, lists)
	}
}

func TestTheListsOfADeltaResyncAddUpToItsFiles(t *testing.T) {
	l, random := newLake(t, plainDelta), rand.New(rand.NewPCG(testenv.Seed(t), 0))
	ctx, folder := t.Context(), l.beginResync().folder()
	tasks := []*logtables.Table{l.warehouse().Table(folder), l.warehouse().Table(folder)}
	isSame := func(a, b *logtables.File) bool { return *a == *b }

	for step := range 60 {
		var want map[string]*logtables.File
		must(t, tasks[random.IntN(2)].Change(ctx, func(e *logtables.Edit) error {
			want = e.Replica.Staged.Files
			for range random.IntN(1 << random.IntN(7)) {
				path := strconv.Itoa(random.IntN(300))
				if want[path] = (&logtables.File{Path: path, Rows: int64(step)}); random.IntN(4) == 0 {
					delete(want, path)
				}
			}
			return nil
		}))
		must(t, tasks[random.IntN(2)].Clean(ctx, time.Now().Add(100*time.Hour)))

		v, err := l.warehouse().Table(folder).Load(ctx)
		must(t, err)
		lists, _ := filepath.Glob(filepath.Join(l.folder, folder, fileLists))
		if !maps.EqualFunc(v.StagedFiles(), want, isSame) || len(lists) > 9 {
			t.Fatalf("after step %d, %d lists have %d files, want %d", step, len(lists), len(v.StagedFiles()), len(want))
		}
	}
}

// The folder delta-1-resync has a state of the first format, and delta-2-resync one of the second. Both are as beginResync leaves them.
func TestAStoredDeltaResyncGoesOn(t *testing.T) {
	for _, fixture := range []string{"delta-1-resync", "delta-2-resync"} {
		l := newLake(t, plainDelta)
		must(t, os.CopyFS(l.folder, os.DirFS("testdata/"+fixture)))
		r := l.openReplica()

		must(t, errors.Join(r.write(6, 9), r.staged().write(7, 3, 5)))
		must(t, r.target.Warehouse.Table(r.folder()).Clean(t.Context(), time.Now().Add(100*time.Hour)))
		r.wantIDs(1, 9)
		must(t, l.openReplica().target.Swap(t.Context(), r.step(8)))

		r.wantIDs(2, 3, 4, 5)
		if lists := r.glob(fileLists); lists != nil {
			t.Errorf("the resync of %s has left %q", fixture, lists)
		}
	}
}

func TestADeltaResyncBeginsAgainIfAListIsLost(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"removed": os.Remove,
		"damaged": func(path string) error { return os.WriteFile(path, []byte(`{"files":{"a`), 0o600) },
	} {
		t.Run(name, func(t *testing.T) {
			l := newLake(t, plainDelta)
			must(t, lose(l.beginResync().glob(fileLists)[0]))
			r := l.openReplica()

			must(t, r.write(6, 9))
			if err := r.target.Swap(t.Context(), r.step(7)); !errors.Is(err, replica.ErrNeedsLoad) {
				t.Errorf("the swap returns %v", err)
			}

			r.wantIDs(1, 9)
			if lists := r.glob(fileLists); lists != nil {
				t.Errorf("%q are left", lists)
			}
		})
	}
}

func TestAListThatACrashHasLeftGoesOnceItsCommitIsTaken(t *testing.T) {
	l := newLake(t, plainDelta)
	r := l.openReplica()
	must(t, errors.Join(r.write(1), r.write(2, 1)))
	left := filepath.Join(l.folder, r.folder(), "_penstock-staged-2.left.json")
	const list = `{"files":{"gone.parquet":{"stats":"{\"minValues\":{\"id\":7},\"maxValues\":{\"id\":7},\"nullCount\":{\"id\":0}}"}}}`
	must(t, os.WriteFile(left, []byte(list), 0o600))
	clean := func() {
		must(t, r.target.Warehouse.Table(r.folder()).Clean(t.Context(), time.Now().Add(100*time.Hour)))
	}

	clean()
	seven := &replica.Selection{Table: r.table, Columns: r.table.Columns[:1], Values: map[int][]string{0: {"7"}}}
	seven.Selects = func(row *tablescan.Row, _ bool) bool { return string(row.Text(0)) == "7" }
	if traces, err := r.target.FindTraces(t.Context(), seven); err != nil || traces.Versions == "" {
		t.Errorf("the list of a commit that may be under way leaves the traces %+v: %v", traces, err)
	}

	must(t, r.write(3, 2))
	clean()
	if lists := r.glob(fileLists); lists != nil {
		t.Errorf("%q are left", lists)
	}
}

func TestADeltaStateOfALaterFormatIsRefused(t *testing.T) {
	l := newLake(t, plainDelta)
	must(t, l.openReplica().write(1))
	const later = `{"domainMetadata":{"domain":"penstock.replica","configuration":"{\"format\":3,\"revision\":2}"}}`
	must(t, os.WriteFile(l.commitPath("shop/orders", 1), []byte(later), 0o600))

	_, _, err := l.openReplica().target.Inspect(t.Context(), orders.Table().Name)

	wantError(t, err, "Upgrade the plugin")
}
