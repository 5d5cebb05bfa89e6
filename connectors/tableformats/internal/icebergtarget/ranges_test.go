package icebergtarget_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
)

// writeRange returns the receipt for rows that have their id in all columns.
func (p *partitioned) writeRange(to *replica.Table, ids ...int64) []byte {
	w, err := p.target.OpenRanges(p.t.Context(), &replica.Load{Table: to})
	must(p.t, err)
	defer w.Close()

	b := &replica.Batch{Op: replica.Append, Columns: to.Columns, Schema: to.Schema}
	for _, id := range ids {
		b.Rows = append(b.Rows, slices.Repeat(connectapi.AppendInt(nil, id), len(to.Columns)))
	}
	must(p.t, w.Add(p.t.Context(), 0, b))
	receipt, err := w.Commit(p.t.Context())
	must(p.t, err)
	return receipt
}

func (p *partitioned) commitRanges(to *replica.Table, mayOverlap bool, receipts ...[]byte) error {
	return p.step(to, func(s *replica.Step) error { return p.target.CommitRanges(p.t.Context(), s, receipts, mayOverlap) })
}

// loadFiles returns the paths of the files that writers have made.
func (p *partitioned) loadFiles() []string {
	paths, err := filepath.Glob(filepath.Join(tables.LocalFolder(p.load().Location()), "*", "*-load-*"))
	must(p.t, err)
	return paths
}

// removeOrphans lets all files become old, and then searches for orphans.
func (p *partitioned) removeOrphans() {
	longAgo := time.Now().Add(-100 * time.Hour)
	must(p.t, filepath.WalkDir(tables.LocalFolder(p.load().Location()), func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chtimes(path, longAgo, longAgo))
	}))
	_, err := upkeep.RemoveOrphans(p.t.Context(), p.load(), time.Hour)
	must(p.t, err)
}

func TestRangesReplaceTheRowsThatTheyOverlap(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "bucket(id, 4)", tableWith("v", connectapi.Int32Schema))
	receipts := [][]byte{p.writeRange(p.table, 1, 2), p.writeRange(p.table, 3)}
	p.expect("1", "bucket[4](id)")

	must(t, p.commitRanges(p.table, true, receipts...))

	p.expect("1 2 3", "bucket[4](id)")
}

func TestFilesOfALoadAreOrphansOnlyAfterIt(t *testing.T) {
	for _, isStaged := range []bool{false, true} {
		p := newPartitioned(t, inFolder(t), "", tableWith("v", connectapi.Int32Schema))
		loaded := *p.table
		loaded.IsStaged = isStaged
		must(t, p.step(&loaded, func(s *replica.Step) error {
			if s.AwaitsRanges = true; isStaged {
				return p.target.Stage(t.Context(), s)
			}
			return p.target.Write(t.Context(), s, nil)
		}))
		receipt := p.writeRange(&loaded, 2)
		p.writeRange(&loaded, 3) // by a writer that was given up
		if isStaged {
			must(t, p.write(p.table, 1))
		}

		p.removeOrphans()
		must(t, p.commitRanges(&loaded, false, receipt))
		want := "1 2"
		if isStaged {
			must(t, p.step(p.table, func(s *replica.Step) error { return p.target.Swap(t.Context(), s) }))
			want = "2"
		}
		p.removeOrphans()

		if p.expect(want, ""); len(p.loadFiles()) != 1 {
			t.Errorf("the table has the files %v, want only the committed one", p.loadFiles())
		}
	}
}

func TestAReceiptForManyPartitionsStaysSmall(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "id", tableWith("v", connectapi.Int32Schema))
	var ids []int64
	for id := range int64(120) {
		ids = append(ids, id+2)
	}

	receipt := p.writeRange(p.table, ids...)
	must(t, p.commitRanges(p.table, false, receipt))

	if count := len(read(t, p.load())); count != 121 || !strings.Contains(string(receipt), ".receipt") || len(receipt) > 1000 {
		t.Errorf("the table has %d rows after the receipt %.1000s", count, receipt)
	}
}

func TestALoadWhoseFileIsGoneBeginsAgain(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "", tableWith("v", connectapi.Int32Schema))
	receipt := p.writeRange(p.table, 2)
	must(t, os.Remove(p.loadFiles()[0]))

	err := p.commitRanges(p.table, false, receipt)

	if !errors.Is(err, replica.ErrNeedsLoad) {
		t.Errorf("got %v, want %v", err, replica.ErrNeedsLoad)
	}
	p.expect("1", "")
}

func TestInspectNoticesARollback(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "", tableWith("v", connectapi.Int32Schema))
	first := p.load().HeadID()
	must(t, p.write(p.table, 2))
	_, before, err := p.target.Inspect(t.Context(), p.table.Name)
	must(t, err)

	tx := p.load().NewTransaction()
	must(t, tx.RollbackToSnapshot(first))
	_, err = tx.Commit(t.Context())
	must(t, err)
	_, after, err := p.target.Inspect(t.Context(), p.table.Name)

	if err != nil || before.IsDamaged || !after.IsDamaged {
		t.Errorf("the table is damaged before the rollback: %t, and after it: %t (%v)", before.IsDamaged, after.IsDamaged, err)
	}
}
