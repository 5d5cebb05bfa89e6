package history_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/lake/internal/history"
	"github.com/penstockio/penstock/internal/test/testenv/orders"
)

// loading is a table that takes ranges.
type loading struct {
	t      *testing.T
	target *history.Target
	folder string
}

func newLoading(t *testing.T) loading {
	root := t.TempDir()
	l := loading{t, history.New(root, history.Options{Version: "test"}), filepath.Join(root, "shop", "orders")}
	must(t, l.target.Create(t.Context(), stepOf(1, true)))
	return l
}

func stepOf(revision int64, awaitsRanges bool) *replica.Step {
	state := replica.State{Revision: revision, Data: []byte("{}")}
	return &replica.Step{Table: orders.Table(), AwaitsRanges: awaitsRanges, State: state}
}

func (l loading) write(id int64) (receipts [][]byte) {
	w, err := l.target.OpenRanges(l.t.Context(), &replica.Load{Table: orders.Table()})
	must(l.t, err)
	defer w.Close()

	must(l.t, w.Add(l.t.Context(), 0, &replica.Batch{Op: replica.Append, Rows: [][]byte{orders.Row(id)}}))
	receipt, err := w.Commit(l.t.Context())
	must(l.t, err)
	return [][]byte{receipt}
}

func (l loading) files(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(l.folder, pattern))
	must(l.t, err)
	return paths
}

func (l loading) expectRows(want int) {
	l.t.Helper()
	count := 0
	for _, path := range l.files("*.parquet") {
		count += len(readFile(l.t, path))
	}
	if count != want {
		l.t.Fatalf("readers see %d rows, want %d", count, want)
	}
}

func TestReadersSeeOnlyCommittedRanges(t *testing.T) {
	l := newLoading(t)
	first, second, givenUp := l.write(1), l.write(2), l.write(3)
	l.expectRows(0)

	must(t, l.target.CommitRanges(t.Context(), stepOf(2, true), first, false))
	l.expectRows(1)
	must(t, l.target.CommitRanges(t.Context(), stepOf(3, false), second, false))

	l.expectRows(2)
	if left := l.files(".*"); len(left) > 0 {
		t.Errorf("the load has left %v", left)
	}
	if err := l.target.CommitRanges(t.Context(), stepOf(4, false), givenUp, false); !errors.Is(err, replica.ErrNeedsLoad) {
		t.Errorf("a receipt without its file gives %v", err)
	}
}

// The state is also a fixture of the stored format.
func TestInspectCompletesACommitThatWasInterrupted(t *testing.T) {
	l := newLoading(t)
	l.write(1)
	must(t, os.Rename(l.files(".load/*")[0], filepath.Join(l.folder, ".load", "FILE")))
	must(t, os.WriteFile(l.files("_penstock_*.json")[0], []byte(`{"revision":2,"state":{},"loaded":["MOVED","FILE"]}`), 0o600))

	_, state, err := l.target.Inspect(t.Context(), orders.Table().Name)

	must(t, err)
	if l.expectRows(1); state.Revision != 2 || len(l.files("000000000002-0001.parquet")) != 1 {
		t.Errorf("the revision is %d, with the files %v", state.Revision, l.files("*"))
	}
}
