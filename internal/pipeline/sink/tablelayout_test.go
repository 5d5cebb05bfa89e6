package sink

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/sink/abilities"
	"github.com/penstockio/penstock/internal/pipeline/sink/shapes"
	"github.com/penstockio/penstock/internal/pipeline/sink/tablestate"
)

// upperCase is a target that only names columns.
type upperCase struct{ replica.Target }

func (upperCase) ColumnName(source string) string { return strings.ToUpper(source) }

func (upperCase) ColumnType(replica.Column) (string, table.Limits) { return "any", table.Limits{} }

func partsWithLayouts(t *testing.T, rules string) *parts {
	layouts, err := replica.NewLayouts(rules, func(f tablestream.LayoutField, _ replica.Column, _ bool) bool {
		return f.Transform != tablestream.ByHour
	})
	if err != nil {
		t.Fatal(err)
	}
	target := abilities.Of(upperCase{})
	return &parts{setup: &setup{designer: shapes.NewDesigner(replica.Config{Mode: replica.Mirror}, target, replica.Traits{Layouts: layouts})}}
}

func TestALayoutFollowsRenamedColumnsAndLeavesOutWhatDoesNotFit(t *testing.T) {
	w := partsWithLayouts(t, "")
	wanted := tablestream.Layout{PartitionBy: []string{"bucket(a, 4)", "hour(id)"}, SortBy: []string{"b", "nope"}}
	var s *shapes.Shape

	for _, c := range []struct{ columns, want string }{
		{"id a b", "{[bucket(A, 4)] [B]}"},
		{"id x b", "{[bucket(X, 4)] [B]}"},
		{"id y z", "{[bucket(Y, 4)] [Z]}"},
		{"id y z a", "{[bucket(A, 4)] [Z]}"}, // the present name counts first
	} {
		d := &tablestream.Definition{Key: []int{0}}
		for i, name := range strings.Fields(c.columns) {
			d.Columns = append(d.Columns, tablestream.Column{ID: fmt.Sprint(i), Name: name, Schema: tablestream.Schema{Schema: connectapi.Int64Schema}})
		}
		s = w.designer.Evolve(s, d).Next

		if got, problems := w.designer.ResolveLayout(wanted, s); fmt.Sprint(got) != c.want || len(problems) != 2 {
			t.Errorf("the columns %s get %v and %q, want %s and two problems", c.columns, got, problems, c.want)
		}
	}
}

func TestARenamedTableKeepsItsLayoutUnlessItsNewNameHasOne(t *testing.T) {
	w := partsWithLayouts(t, `[{"match":"orders","sort_by":["a"]},{"match":"sales","sort_by":["b"]},{"match":"*"}]`)
	name := replica.Name{Table: "orders"}
	var s tablestate.State
	s.ChooseLayout(w.designer, name)

	for _, c := range [][2]string{{"old", "[a]"}, {"older", "[a]"}, {"sales", "[b]"}, {"other", "[b]"}} {
		s.PassOnLayout(w.designer, &tablestream.Definition{FormerName: name, Name: replica.Name{Table: c[0]}})
		name.Table = c[0]
		s.ChooseLayout(w.designer, name) // as after a restart

		if got := fmt.Sprint(s.Layout.SortBy); got != c[1] {
			t.Errorf("as %s it is sorted by %s, want %s", c[0], got, c[1])
		}
	}
}
