package icebergtarget_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// resync replaces the rows by 1, 40 and 50, of which the staging branch gets one twice. It returns the step of the swap.
func (p *partitioned) resync(to *replica.Table) (swap *replica.Step) {
	p.t.Helper()
	p.stage(to)
	staged := *to
	staged.IsStaged = true
	must(p.t, p.write(&staged, 40, 50))
	must(p.t, p.step(to, func(s *replica.Step) error {
		swap = s
		return p.target.Swap(p.t.Context(), s)
	}))
	p.table = to
	return swap
}

func TestAResyncIsAnOverwriteOfThePresentSnapshot(t *testing.T) {
	for _, version := range []string{"2", "3"} {
		p := newPartitioned(t, inFolder(t), "truncate(id, 10)", tableWith())
		change(t, p.load(), func(tx *table.Transaction) error { return tx.UpgradeFormatVersion(int(version[0] - '0')) })
		must(t, p.write(p.table, 1, 2, 20))
		before := p.load()

		p.resync(p.table)

		after := p.load()
		head, summary := after.Head(), after.Head().Summary.Properties
		if *head.ParentSnapshotID != before.HeadID() || head.Summary.Operation != table.OpOverwrite {
			t.Errorf("the resync is %v after %d, want an overwrite of %d", head.Summary.Operation, *head.ParentSnapshotID, before.HeadID())
		}
		got := fmt.Sprintln(summary["deleted-records"], summary["added-records"], summary["total-records"], len(after.Metadata().Snapshots()))
		if got != "4 4 4 3\n" {
			t.Errorf("the deleted, added and total records, and the snapshots are %s", got)
		}
		p.expect("1 40 50", "truncate[10](id)")
		expectNoGarbage(t, after)
		contents, err := after.Contents(t.Context())
		must(t, err)
		for _, f := range contents.Data {
			if version == "3" && *f.FirstRowID() < *head.FirstRowID || len(f.LowerBoundValues()) == 0 {
				t.Errorf("a file has no bounds, or rows with ids of an earlier snapshot: %+v", f.DataFile)
			}
		}

		must(t, p.write(p.table, 40, 60))
		p.expect("1 40 50 60", "truncate[10](id)")
	}
}

func TestAResyncKeepsNoBoundOfTheRowsThatItReplaces(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "", tableWith())

	p.resync(p.table)

	loaded := p.load()
	fs, err := loaded.FS(t.Context())
	must(t, err)
	manifests, err := loaded.Head().Manifests(t.Context(), fs)
	must(t, err)
	deleted := 0
	for _, m := range manifests {
		for entry, err := range m.Entries(t.Context(), fs, false) {
			if must(t, err); entry.Status() == iceberg.EntryStatusDELETED {
				deleted += 1 + len(entry.DataFile().LowerBoundValues()) + len(entry.DataFile().UpperBoundValues())
			}
		}
	}
	if deleted != 1 {
		t.Errorf("the snapshot has %d deleted files and bounds of such, want one file", deleted)
	}
}

func TestNoManifestKeepsABoundOfAnErasedColumn(t *testing.T) {
	const erasedID = 2
	p, narrow := newPartitioned(t, inFolder(t), "", tableWith("pin", connectapi.Int32Schema)), tableWith()
	expectNoBounds := func(when string) {
		loaded := p.load()
		fs, err := loaded.FS(t.Context())
		must(t, err)
		manifests, err := loaded.Head().Manifests(t.Context(), fs)
		must(t, err)

		bounded := map[int]bool{}
		for _, m := range manifests {
			for entry, err := range m.Entries(t.Context(), fs, false) {
				must(t, err)
				for _, bounds := range []map[int][]byte{entry.DataFile().LowerBoundValues(), entry.DataFile().UpperBoundValues()} {
					for id := range bounds {
						bounded[id] = true
					}
				}
			}
		}
		if bounded[erasedID] || !bounded[1] {
			t.Errorf("%s the manifests have bounds of the columns %v", when, bounded)
		}
	}
	must(t, p.write(p.table, 1, 2))

	must(t, p.step(narrow, func(s *replica.Step) error {
		s.Erases = true
		return p.target.Alter(t.Context(), s)
	}))
	expectNoBounds("after the alteration")

	p.table = narrow
	must(t, p.write(narrow, 3))
	expectNoBounds("after a later commit")
	if rows := read(t, p.load()); len(rows) != 3 {
		t.Errorf("the table has the rows %v", rows)
	}
}

func TestAResyncRepairsATableWhoseManifestsAreLostOrDamaged(t *testing.T) {
	for i := range 4 {
		losesList, damage := i%2 == 0, []func(string) error{os.Remove, func(path string) error { return os.Truncate(path, 100) }}[i/2]
		options := inFolder(t)
		p := newPartitioned(t, options, "", tableWith())
		list := p.load().Head().ManifestList
		lost, _ := filepath.Glob(filepath.Join(filepath.Dir(tables.LocalFolder(list)), "*.avro"))
		for _, path := range lost {
			if losesList || filepath.Base(path) != filepath.Base(list) {
				must(t, damage(path))
			}
		}

		p = reopen(p, options)
		p.resync(p.table)

		p.expect("1 40 50", "")
	}
}

func columnsOf(t *tables.Table) string {
	var names []string
	for _, column := range t.Schema().Fields() {
		names = append(names, column.Name)
	}
	return strings.Join(names, " ")
}

func TestAColumnThatAnotherEngineHasAddedStays(t *testing.T) {
	number := connectapi.Int32Schema
	p := newPartitioned(t, inFolder(t), "", tableWith("a", number, "b", number))
	change(t, p.load(), addColumn("segment"))
	change(t, p.load(), addColumn("C"))

	altered := tableWith("a", number, "c", number)
	must(t, p.step(altered, func(s *replica.Step) error { return p.target.Alter(t.Context(), s) }))
	p.table = altered
	if got := columnsOf(p.load()); got != "id a c segment" {
		t.Errorf("after a schema change, the table has the columns %s", got)
	}

	filled := tableWith("a", number, "c", number, "segment", connectapi.StringSchema)
	must(t, p.write(filled, 0)) // the number 0 is encoded as the empty string is

	change(t, p.load(), func(tx *table.Transaction) error {
		return tx.UpdateSchema(true, false).RenameColumn([]string{"a"}, "renamed").Commit()
	})
	lost, err := p.target.LostColumns(t.Context(), &replica.Step{From: p.table, Table: p.table})
	if err != nil || !slices.Equal(lost, []string{"segment"}) {
		t.Errorf("a load is said to lose the columns %q: %v", lost, err)
	}
	swap := p.resync(tableWith("a", number))
	if got := columnsOf(p.load()); got != "id a segment" || !slices.Equal(swap.EmptiedColumns, []string{"segment"}) {
		t.Errorf("after a resync, the table has the columns %s, and %q are reported as empty", got, swap.EmptiedColumns)
	}
	must(t, p.write(p.table, 40, 60))
	p.expect("1 40 50 60", "")
}

func TestSparkReadsAResyncAlsoAfterItHasExpiredTheSnapshotsBefore(t *testing.T) {
	tier.In(t, tier.Oracle)
	url := testenv.StartIcebergCatalog(t)
	options := tables.Options{Kind: tables.REST, Name: "test", Properties: map[string]string{"uri": url}}
	p := newPartitioned(t, options, "truncate(id, 10)", tableWith())
	must(t, p.write(p.table, 1, 2, 20))
	p.resync(p.table)

	got, err := testenv.SparkInCatalog(t, url,
		"CALL lake.system.expire_snapshots('shop.t', TIMESTAMP '2100-01-01 00:00:00')",
		"SELECT concat_ws(' ', sort_array(collect_list(id))) FROM lake.shop.t")

	if err != nil || len(got) == 0 || got[len(got)-1] != "1 40 50" {
		t.Errorf("Spark reads %q: %v", got, err)
	}
	must(t, p.write(p.table, 40, 60))
	p.expect("1 40 50 60", "truncate[10](id)")
}
