package icebergtarget_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
	"github.com/penstockio/penstock/connectors/tableformats/internal/upkeep"
	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

// laidOut returns a table with the key id and the column v, with fields that are separated by semicolons.
func laidOut(partitionBy, sortBy string) *replica.Table {
	parse := func(text string) (fields []tablestream.LayoutField) {
		for entry := range strings.SplitSeq(text, ";") {
			if f, err := tablestream.ParseLayoutField(entry); err == nil {
				fields = append(fields, f)
			}
		}
		return fields
	}

	of := tableWith("v", connectapi.Int32Schema)
	of.Arrangement = replica.Layout{PartitionBy: parse(partitionBy), SortBy: parse(sortBy)}
	return of
}

// upsert writes rows that are given as pairs of an id and a value.
func (p *partitioned) upsert(pairs ...int64) {
	p.t.Helper()
	b := &replica.Batch{Op: replica.Upsert, Columns: p.table.Columns, Schema: p.table.Schema}
	for pair := range slices.Chunk(pairs, 2) {
		b.Rows = append(b.Rows, connectapi.AppendInt(connectapi.AppendInt(nil, pair[0]), pair[1]))
	}

	p.revision++
	step := &replica.Step{Table: p.table, State: replica.State{Revision: p.revision, Data: []byte("{}")}}
	must(p.t, p.target.Write(p.t.Context(), step, []*replica.Batch{b}))
}

// expectFiles checks the rows of each data file in their order, as id=v. It leaves out deleted rows, and files without others.
func (p *partitioned) expectFiles(want ...string) {
	p.t.Helper()
	loaded := p.load()
	contents, err := loaded.Contents(p.t.Context())
	must(p.t, err)

	var got []string
	for _, file := range contents.Data {
		var texts []string
		must(p.t, loaded.Read(p.t.Context(), file, rows.NewLayout(loaded.Schema()), func(position uint32, row rows.Row) error {
			if !contents.Deleted(file).Contains(position) {
				texts = append(texts, fmt.Sprint(rows.Int(row.Field(0)), "=", rows.Int(row.Field(1))))
			}
			return nil
		}))
		if texts != nil {
			got = append(got, strings.Join(texts, " "))
		}
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		p.t.Fatalf("the files have %q, want %q", got, want)
	}
}

func (p *partitioned) compact(from *tables.Table) upkeep.Compaction {
	p.t.Helper()
	result, err := upkeep.Compact(p.t.Context(), from, upkeep.Options{MaxBytes: 1 << 30})
	must(p.t, err)
	return result
}

// editLayouts gives a table one layout after the other, and calls check when it has each.
func editLayouts(t *testing.T, options tables.Options, check func(*partitioned)) {
	p := newPartitioned(t, options, "", laidOut("", "v"))
	p.upsert(1, 25, 2, 13, 3, 21, 4, -5, 5, 11)
	p.expectFiles("4=-5 5=11 2=13 3=21 1=25")

	// Row 3 changes while the maintenance moves it into a partition.
	p.table = laidOut("truncate(v, 10)", "id")
	p.upsert(6, 12)
	before := p.load()
	p.upsert(3, 14)
	p.compact(before)
	p.expectFiles("1=25", "2=13 5=11", "3=14", "4=-5", "6=12")
	p.expect("1 2 3 4 5 6", "truncate[10](v)")
	check(p)

	for _, sortBy := range []string{"v", "", "v", ""} { // a catalog has these orders already
		p.table = laidOut("", sortBy)
		p.upsert(6, 12)
		for p.compact(p.load()).RemovedFiles > 0 {
			check(p)
		}
		p.expect("1 2 3 4 5 6", "")
		if isUnsorted := p.load().SortOrder().IsUnsorted(); isUnsorted != (sortBy == "") {
			t.Fatalf("the sort order is %s, want %q", p.load().SortOrder(), sortBy)
		}
	}
}

func TestMaintenanceMovesRowsIntoAnEditedLayout(t *testing.T) {
	editLayouts(t, inFolder(t), func(*partitioned) {})
}

func TestApachesCatalogAndReaderTakeEditedLayoutsAndRenames(t *testing.T) {
	tier.In(t, tier.Oracle)
	options := tables.Options{Kind: tables.REST, Name: "test", Properties: map[string]string{"uri": testenv.StartIcebergCatalog(t)}}

	var last *partitioned
	editLayouts(t, options, func(p *partitioned) { last = p })
	if got := testenv.JavaIceberg(t, last.load().MetadataLocation()); strings.Join(got, " ") != "1|25 2|13 3|14 4|-5 5|11 6|12" {
		t.Errorf("Java reads %q", got)
	}

	must(t, last.catalog.Drop(t.Context(), "shop.t"))
	checkRenameInCatalog(t, options)
}

func TestALoadWritesOneSortedFileForEachOfManyPartitions(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "", laidOut("bucket(id, 50)", "v"))
	var ids []int64
	for id := range int64(5000) {
		ids = append(ids, 6000-id)
	}

	must(t, p.commitRanges(p.table, false, p.writeRange(p.table, ids...)))

	if files, result := p.loadFiles(), p.compact(p.load()); len(files) != 50 || result.RemovedFiles > 0 {
		t.Errorf("the load has written %d files, and the maintenance has rewritten %d", len(files), result.RemovedFiles)
	}
}

func TestATableIsRenamedInItsCatalog(t *testing.T) {
	options := inFolder(t)
	options.Kind = tables.SQL
	checkRenameInCatalog(t, options)
}

func checkRenameInCatalog(t *testing.T, options tables.Options) {
	p := newPartitioned(t, options, "", laidOut("", "v"))
	first, renamed := p.load(), laidOut("", "v")
	renamed.Name = replica.Name{Namespace: "archive", Table: "u"}

	must(t, p.step(renamed, func(s *replica.Step) error { return p.target.Rename(t.Context(), s) }))

	_, state, err := p.target.Inspect(t.Context(), renamed.Name)
	oldExists, _, oldErr := p.target.Inspect(t.Context(), p.table.Name)
	if err := errors.Join(err, oldErr); err != nil || oldExists || state.Revision != p.revision {
		t.Fatalf("the new name has the revision %d, want %d; the old one exists: %v; %v", state.Revision, p.revision, oldExists, err)
	}
	p.table = renamed
	if p.upsert(2, 7); p.load().SnapshotByID(first.HeadID()) == nil {
		t.Error("the table has lost its snapshot")
	}

	// A new table with the old name is dropped with all files in its folder.
	successor := newPartitioned(t, options, "", laidOut("", ""))
	must(t, successor.catalog.Drop(t.Context(), "shop.t"))
	p.expectFiles("1=1", "2=7")
}
