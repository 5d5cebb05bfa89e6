package rules

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

func tableWith(name string, columns ...string) *Table {
	return &Table{Name: tablestream.Name{Table: name}, Key: []string{"id"}, Columns: textColumns(columns...)}
}

// expectHidden checks which columns of a waiting record a sink hides for some later rules.
func expectHidden(t *testing.T, d *tablestream.Definition, rules, want string) {
	t.Helper()
	h := streamspec.Hiding{Documents: []string{"search"}, Tables: map[string]string{"search": "a", "search.buyer": "b"}}
	if err := json.Unmarshal([]byte(rules), &h.Rules); err != nil {
		t.Fatal(err)
	}

	var names []string
	for _, i := range h.RevealedIn(d) {
		names = append(names, d.Columns[i].Name)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("%s hides %q, want %q", rules, got, want)
	}
}

func TestAFirstListHidesOnlyItsOwnColumnsOfAMergedTable(t *testing.T) {
	const rules = `[%s{"match": "a", "to": "all", "add": {"sum": "1"}%s}, {"match": "b", "to": "all"}%s]`
	const forAll = `{"match": "*", "columns": ["id", "x", "y", "sum"]}`
	set, _ := Parse(fmt.Sprintf(rules, "", "", ""), "secret")
	d := set.Apply(tablestream.Name{Table: "all"}, []*Table{tableWith("a", "id", "x", "pin"), tableWith("b", "id", "y")}).Definition

	expectHidden(t, d, fmt.Sprintf(rules, "", `, "columns": ["id", "x"]`, ""), "pin")
	expectHidden(t, d, fmt.Sprintf(rules, "", "", ", "+forAll), "")
	expectHidden(t, d, fmt.Sprintf(rules, forAll+", ", "", ""), "pin")
}

func TestAListHidesTheColumnsOfTablesThatItsRuleTakesOver(t *testing.T) {
	const regional, listed = `{"match": "eu_*", "to": "all"}`, `{"match": "*_vip", "to": "all", "columns": ["id", "x"]}`
	for _, before := range []string{`{"match": "*_vip", "to": "all"}`, listed} {
		set, _ := Parse("["+regional+", "+before+"]", "secret")
		tables := []*Table{tableWith("eu_vip", "id", "x", "pin"), tableWith("us_vip", "id", "x")}

		expectHidden(t, set.Apply(tablestream.Name{Table: "all"}, tables).Definition, "["+listed+", "+regional+"]", "pin")
	}
}

func TestADocumentKeepsTheListedColumnsThatItsSourceHasRenamed(t *testing.T) {
	const rules = `[{"match": "a", "columns": ["id"%s]}, {"match": "b", "columns": ["id"%s]}]`
	set, _ := Parse(fmt.Sprintf(rules, `, "x", "pin"`, `, "y"`), "secret")
	d := &tablestream.Definition{Name: tablestream.Name{Table: "search"}}
	d.Lists = set.ListsOfDocument(tableWith("a"), []*Table{tableWith("b"), tableWith("without_rule")})
	for _, c := range textColumns("id", "x:new_x", "pin", "@buyer:buyer") {
		d.Columns = append(d.Columns, c.Column)
	}
	d.Columns[3].Schema.Schema = connectapi.NewStruct(tablestream.EmbeddedName).Field("new_y", connectapi.StringSchema).MustBuild()

	expectHidden(t, d, fmt.Sprintf(rules, `, "x"`, `, "y"`), "pin")
	expectHidden(t, d, fmt.Sprintf(rules, `, "pin"`, `, "y"`), "new_x")
	expectHidden(t, d, fmt.Sprintf(rules, `, "x", "pin"`, ""), "buyer")
}
