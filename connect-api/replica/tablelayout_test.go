package replica

import (
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

// upperCase is a target that only names columns.
type upperCase struct{ Target }

func (upperCase) ColumnName(source string) string          { return strings.ToUpper(source) }
func (upperCase) ColumnType(Column) (string, table.Limits) { return "any", table.Limits{} }

func writerWithLayouts(t *testing.T, rules string) *writer {
	layouts, err := NewLayouts(rules, func(f tablestream.LayoutField, _ Column, _ bool) bool { return f.Transform != tablestream.ByHour })
	if err != nil {
		t.Fatal(err)
	}
	return &writer{cfg: Config{Mode: Mirror}, target: upperCase{}, names: namer{target: upperCase{}, traits: Traits{Layouts: layouts}}}
}

func TestALayoutFollowsRenamedColumnsAndLeavesOutWhatDoesNotFit(t *testing.T) {
	w := writerWithLayouts(t, "")
	wanted := tablestream.Layout{PartitionBy: []string{"bucket(a, 4)", "hour(id)"}, SortBy: []string{"b", "nope"}}
	var s *shape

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
		s = w.evolve(s, d).next

		if got, problems := w.resolveLayout(wanted, s); fmt.Sprint(got) != c.want || len(problems) != 2 {
			t.Errorf("the columns %s get %v and %q, want %s and two problems", c.columns, got, problems, c.want)
		}
	}
}

func TestARenamedTableKeepsItsLayoutUnlessItsNewNameHasOne(t *testing.T) {
	w := writerWithLayouts(t, `[{"match":"orders","sort_by":["a"]},{"match":"sales","sort_by":["b"]},{"match":"*"}]`)
	name := Name{Table: "orders"}
	var s state
	w.chooseLayout(&s, name)

	for _, c := range [][2]string{{"old", "[a]"}, {"older", "[a]"}, {"sales", "[b]"}, {"other", "[b]"}} {
		w.passOnLayout(&s, &tablestream.Definition{FormerName: name, Name: Name{Table: c[0]}})
		name.Table = c[0]
		w.chooseLayout(&s, name) // as after a restart

		if got := fmt.Sprint(s.Layout.SortBy); got != c[1] {
			t.Errorf("as %s it is sorted by %s, want %s", c[0], got, c[1])
		}
	}
}
