package icebergtarget_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/apache/iceberg-go"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// withoutFirst returns a table whose key is its second column, without its first one.
func withoutFirst(of *replica.Table) *replica.Table {
	of.Columns = of.Columns[1:]
	of.Columns[0].IsKey = true
	return of
}

func TestAPreparedTableKeepsItsColumns(t *testing.T) {
	small, large := connectapi.Int32Schema, connectapi.Int64Schema
	for want, source := range map[string]*replica.Table{
		"":                          tableWith("v", small, "added", large),
		"column v has the type int": tableWith("v", large),
		"column v needs the name V": tableWith("V", small),
		"column id is required, but the source lacks it or a rule excludes it": withoutFirst(tableWith("v", small)),
	} {
		p := newPartitioned(t, inFolder(t), "", tableWith("v", small))
		source.IsPrepared, source.IsStaged = true, true

		err := p.step(source, func(s *replica.Step) error {
			s.From = nil // it is adopted
			return p.target.Stage(t.Context(), s)
		})

		if (err == nil) != (want == "") || err != nil && (!table.IsRejection(err) || !strings.Contains(err.Error(), want)) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestAnAdoptedTableKeepsTheUsersColumnsThroughItsLoads(t *testing.T) {
	number := connectapi.Int32Schema
	p := newPartitioned(t, inFolder(t), "", tableWith("own", number, "v", number))
	source := tableWith("v", number)
	source.IsPrepared, p.table = true, nil

	emptied, err := p.target.CheckPrepared(t.Context(), source)
	must(t, err)
	swap := p.resync(source)

	if !slices.Equal(emptied, []string{"own"}) || !slices.Equal(swap.EmptiedColumns, emptied) {
		t.Errorf("the plan says that %q become null, and the load says %q", emptied, swap.EmptiedColumns)
	}
	if lost, err := p.target.LostColumns(t.Context(), &replica.Step{From: source, Table: source}); lost != nil || err != nil {
		t.Errorf("the next load is said to lose %q: %v", lost, err)
	}
	if swap = p.resync(source); columnsOf(p.load()) != "id v own" || swap.EmptiedColumns != nil {
		t.Errorf("the table has the columns %s, of which %q were emptied again", columnsOf(p.load()), swap.EmptiedColumns)
	}
	p.expect("1 40 50", "")
}

func TestATableThatIsPartitionedByAUsersColumnDoesNotFit(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "own", tableWith("own", connectapi.Int32Schema))
	source := tableWith()
	source.IsPrepared = true

	_, err := p.target.CheckPrepared(t.Context(), source)

	if !table.IsRejection(err) || !strings.Contains(err.Error(), "column own is a partition column") {
		t.Errorf("got %v", err)
	}
}

func TestATableWithEqualityDeletesIsNotCompared(t *testing.T) {
	p := newPartitioned(t, inFolder(t), "", tableWith())
	loaded := p.load()
	deletes, err := loaded.Write(tables.NewFile{
		Content: iceberg.EntryContentEqDeletes,
		Layout:  rows.NewLayout(loaded.Schema()),
		Rows:    func(yield func(rows.Row, error) bool) { yield(rows.Row{}.AppendInt(1), nil) },
	})
	must(t, err)
	tx := loaded.Begin()
	defer tx.End()
	must(t, tx.Commit(t.Context(), func(*tables.Table) (*tables.Change, error) {
		return &tables.Change{SnapshotID: tables.NewSnapshotID(), Added: []iceberg.DataFile{deletes}}, nil
	}))

	if why, err := p.target.WhyNotCompared(t.Context(), p.table); why != "it has equality deletes" || err != nil {
		t.Errorf("got %q, %v", why, err)
	}
}
