package icebergtarget_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/tier"
)

// neighbors returns some further tables of the same target.
func (p *partitioned) neighbors(count int) (all []*partitioned) {
	for i := range count {
		other := &partitioned{t: p.t, catalog: p.catalog, target: p.target, table: tableWith()}
		other.table.Name.Table = fmt.Sprint("t", i)
		must(p.t, other.step(other.table, func(s *replica.Step) error { return p.target.Create(p.t.Context(), s) }))
		must(p.t, other.write(other.table, 1, 2))
		all = append(all, other)
	}
	return all
}

func (p *partitioned) maintain(urgency upkeep.Urgency) upkeep.Result {
	recent, err := p.catalog.Recent(p.t.Context(), p.table.Name.String(), "main")
	must(p.t, err)
	result, err := upkeep.Run(p.t.Context(), recent, upkeep.Options{MaxBytes: 1 << 30, Urgency: urgency})
	must(p.t, err)
	return result
}

func TestCommitsToManyTablesReadNoFileAndListNothing(t *testing.T) {
	tier.In(t, tier.Full)
	const count = 140
	forEachRemote(t, func(t *testing.T, r *remote) {
		all := newPartitioned(t, r.options, "", tableWith()).neighbors(count)

		got := r.during(func() {
			for _, p := range all {
				must(t, p.write(p.table, 2, 3))
			}
		})

		want := map[string]requests{tables.Folder: {writes: 7 * count, reads: count}, tables.REST: {writes: 5 * count}}[r.options.Kind]
		if got != want {
			t.Errorf("%d commits take %+v, want %+v", count, got, want)
		}
	})
}

func TestTablesThatDoNotFitIntoTheCachesAreReadAgain(t *testing.T) {
	forEachRemote(t, func(t *testing.T, r *remote) {
		r.options.CacheBytes = 30_000
		all := newPartitioned(t, r.options, "", tableWith()).neighbors(12)

		got := r.during(func() {
			for _, p := range all {
				must(t, p.write(p.table, 2, 3))
			}
		})

		if got.fileReads < len(all) {
			t.Errorf("the commits take %+v, so the caches have kept more than they may", got)
		}
		for _, p := range all {
			p.expect("1 2 3", "")
		}
	})
}

func TestMaintenanceKeepsATableWithinSixteenFilesAndNineWritesForACommit(t *testing.T) {
	const commits = 30
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())

	got := r.during(func() {
		for i := range int64(commits) {
			must(t, p.write(p.table, 1, 2+i%3))
			if totals := p.catalog.Totals("shop.t"); totals.DataFiles+totals.DeleteFiles > 14 {
				t.Fatalf("the table has %+v before its maintenance", totals)
			}
			p.maintain(upkeep.Urgent)
		}
	})

	if got.writes > 9*commits || got.reads > 2*commits || got.listings+got.fileReads > 0 {
		t.Errorf("%d commits take %+v", commits, got)
	}
	p.expect("1 2 3 4", "")
}

func TestAnUrgentRunRewritesOnlyCrowdedPartitions(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "truncate(id, 10)", tableWith())
	for range 3 {
		must(t, p.write(p.table, 1, 11))
	}
	if result := p.maintain(upkeep.Urgent); result.RemovedFiles > 0 {
		t.Fatalf("with seven files in a partition, the run has %s", result)
	}

	for range 3 {
		must(t, p.write(p.table, 1))
	}
	if result := p.maintain(upkeep.Urgent); result.RemovedFiles != 13 || result.AddedFiles != 1 {
		t.Errorf("the run has %s, want 13 files replaced by one", result)
	}
	p.expect("1 11", "truncate[10](id)")
}

func TestAnInspectionOfAnIdleTableListsNothing(t *testing.T) {
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "", tableWith())
	inspect := func() bool {
		exists, _, err := p.target.Inspect(t.Context(), p.table.Name)
		must(t, err)
		return exists
	}

	if got := r.during(func() { inspect() }); got != (requests{reads: 3}) {
		t.Errorf("an inspection takes %+v", got)
	}

	must(t, r.open(t).Drop(t.Context(), "shop.t"))
	if inspect() {
		t.Error("the inspection has not noticed that the table was dropped")
	}
}

// awaitOverlap holds the requests for Parquet files with a method until some are in flight at once. The result reports whether
// that has happened.
func (r *remote) awaitOverlap(method string, count int) (hasOverlapped func() bool) {
	var arrived sync.WaitGroup
	arrived.Add(count)
	met, left := make(chan struct{}), count
	go func() { arrived.Wait(); close(met) }()

	isLate := false
	r.mu.Lock()
	defer r.mu.Unlock()
	r.intercept = func(_ http.ResponseWriter, request *http.Request, _ http.Handler) bool {
		if request.Method != method || !strings.HasSuffix(request.URL.Path, ".parquet") {
			return false
		}
		r.mu.Lock()
		if left--; left >= 0 {
			arrived.Done()
		}
		r.mu.Unlock()

		select {
		case <-met:
		case <-time.After(20 * time.Second):
			r.mu.Lock()
			defer r.mu.Unlock()
			isLate, r.intercept = true, nil
		}
		return false
	}

	return func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return !isLate && left <= 0
	}
}

func TestTheRequestsForManyPartitionsOverlap(t *testing.T) {
	const partitions = 12
	r := newRemote(t, tables.Folder)
	p := newPartitioned(t, r.options, "truncate(id, 10)", tableWith())
	writeToAll := func(digit int64) {
		var ids []int64
		for i := range int64(partitions) {
			ids = append(ids, 10*i+digit)
		}
		must(t, p.write(p.table, ids...))
	}
	expectOverlap := func(of, method string, count int, do func()) {
		hasOverlapped := r.awaitOverlap(method, count)
		if do(); !hasOverlapped() {
			t.Errorf("the requests of %s do not overlap", of)
		}
	}

	expectOverlap("a commit", http.MethodPut, partitions+1, func() { writeToAll(1) })
	writeToAll(2)
	p.maintain(upkeep.Routine) // which leaves no delete file to be read first
	p = reopen(p, r.options)
	updateAll := func() { writeToAll(2) } // a file is only read for keys within its bounds
	expectOverlap("the first commit of a task", http.MethodGet, partitions, updateAll)
	writeToAll(4)
	writeToAll(5)
	expectOverlap("a compaction", http.MethodPut, partitions, func() { p.maintain(upkeep.Routine) })
}
