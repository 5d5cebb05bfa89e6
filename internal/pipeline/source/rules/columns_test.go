package rules

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

const city = `"extract": {"city": {"from": "doc", "path": "address.city", "type": "text"}}`

func parseRule(keys string) (*Set, error) {
	return Parse(`[{"match": "t", `+keys+`}, {"match": "*"}]`, "secret")
}

// textColumns returns columns that are given as NAME or ID:NAME.
func textColumns(names ...string) (columns []Column) {
	for _, text := range names {
		id, name, _ := strings.Cut(text, ":")
		schema := tablestream.Schema{Schema: declaredAs(connectapi.TypeString, "TEXT", "9")}
		columns = append(columns, Column{Column: tablestream.Column{ID: id, Name: cmp.Or(name, id), Schema: schema}})
	}
	return columns
}

func newOrders() *Table {
	return &Table{Name: tablestream.Name{Table: "t"}, Key: []string{"id"}, Columns: textColumns("id", "a", "b", "doc")}
}

func rowOf(texts ...string) *sourcedb.Row {
	row := &sourcedb.Row{}
	for _, text := range texts {
		row.Data = connectapi.AppendString(connectapi.AppendNotNull(row.Data), text)
		row.Ends = append(row.Ends, len(row.Data))
	}
	return row
}

func applyRule(t *testing.T, keys string, source *Table) *Result {
	t.Helper()
	set, err := parseRule(keys)
	if err == nil {
		err = set.Check([]*Table{source})
	}
	if err != nil {
		return &Result{Problem: err}
	}
	return set.Apply(source.Name, []*Table{source})
}

// describeRow returns what the targets get of a row, or why they get nothing.
func describeRow(t *testing.T, result *Result, row *sourcedb.Row) string {
	t.Helper()
	if result.Problem != nil {
		return result.Problem.Error()
	}
	if matches, err := result.Projections[0].Matches(row); err != nil {
		return err.Error()
	} else if !matches {
		return "filtered"
	}
	encoded, err := result.Projections[0].AppendRow(nil, row)
	if err != nil {
		return err.Error()
	}
	if err := result.Definition.Seal(); err != nil {
		t.Fatal(err)
	}

	var parts []string
	in := connectapi.NewReader(encoded)
	for _, c := range result.Definition.Columns {
		text := string(in.Value(c.Schema.Schema).Encoded())
		if len(text) == 64 {
			text = "HASH"
		}
		parts = append(parts, c.Name+"="+text)
	}
	return fmt.Sprint(parts)
}

func TestRulesChooseRenameAndExtractColumns(t *testing.T) {
	const onlyID = `"columns": ["id"], `
	for keys, want := range map[string]string{
		`"columns": ["B", "id"]`: "[id=1 b=y]",
		`"columns": ["a"]`:       "columns must list it",
		`"columns": ["id", "c"]`: "names the column c",

		`"exclude": ["doc"], "rename": {"a": "b", "b": "a"}, "mask": {"a": "hash"}`: "[id=1 b=HASH a=y]",
		`"columns": ["id", "a"], "rename": {"a": "b"}, "where": "row.b == 'y'"`:     "[id=1 b=x]",

		`"rename": {"a": "b"}`:                        "would both have the name b",
		`"rename": {"a": "c", "b": "c"}`:              "gives both a and b the name c",
		`"rename": {"a": "c"}, "mask": {"c": "null"}`: "so write a",

		onlyID + city: "[id=1 city=Bonn]",
		onlyID + city + `, "where": "row.city == 'Rome'"`:                           "filtered",
		onlyID + city + `, "where": "row.city == 'Bonn'", "mask": {"city": "hash"}`: "[id=1 city=HASH]",
		onlyID + city + `, "add": {"up": "row.city + '!'"}, "exclude": ["city"]`:    "[id=1 up=Bonn!]",

		onlyID + city + `, "mask": {"doc": "hash"}`:        "Mask it too",
		city + `, "mask": {"city": "hash"}`:                "[id=1 a=x b=y city=HASH]",
		city + `, "mask": {"doc": "null"}`:                 "Mask it too",
		city + `, "mask": {"doc": "hash", "city": "null"}`: "[id=1 a=x b=y doc=HASH city=]",

		onlyID + `"mask": {"city": "hash"}, ` + strings.Replace(city, "{", `{"all": {"from": "doc", "path": "address", "type": "json"}, `, 1): "all still has",
	} {
		got := describeRow(t, applyRule(t, keys, newOrders()), rowOf("1", "x", "y", `{"address": {"city": "Bonn"}}`))
		if !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", keys, got, want)
		}
	}
}

func TestExtractGivesNullForAMissingFieldAndLeavesUnchangedValuesOut(t *testing.T) {
	source := newOrders()
	source.Columns[1].Name = "city" // the extracted column takes its place
	result := applyRule(t, `"columns": ["id"], "where": "row.city == 'a' || row.id == '1'", `+city, source)
	p := result.Projections[0]

	for _, document := range []string{`[]`, ` `, `{}`, `{"address": null}`} {
		if got := describeRow(t, result, rowOf("1", "x", "y", document)); got != "[id=1 city=]" {
			t.Errorf("%s gives %s", document, got)
		}
	}

	lacking := p.AppendUnavailable(nil, &sourcedb.Row{Unavailable: []int{3}})
	got := fmt.Sprint(p.RuleInputs(), lacking, p.Prefilter(source, tablestream.MySQL))
	if want := "[0 3] [1]"; got != want {
		t.Errorf("the inputs, the unavailable columns and the prefilter are %s, want %s", got, want)
	}
}

func TestExtractReadsTheRepeatedMemberThatItsSourceReads(t *testing.T) {
	for _, c := range []struct{ path, document, first, last string }{
		{"size", `{"size": 1, "size": 2}`, "1", "2"},
		{"size", `{"size": 1, "s\u0069ze": 2}`, "1", "2"},
		{"size", `{"size": 1, "size": null}`, "1", ""},
		{"size", `{"size": 1, "box": {"size": 2}}`, "1", "1"},
		{"box.size", `{"box": {"size": 1}, "box": {"other": 2}}`, "1", ""},
		{"box.size", `{"box": {"size": 1}, "box": "{\"size\": 2}"}`, "1", ""},
		{"all.1.size", `{"all": [{"size": 0}, {"size": 1, "size": 2}]}`, "1", "2"},
	} {
		for takesLast, want := range map[bool]string{false: c.first, true: c.last} {
			set, err := parseRule(`"extract": {"n": {"from": "doc", "path": "` + c.path + `", "type": "text"}}`)
			if err != nil {
				t.Fatal(err)
			}
			set.TakesLastMembers = takesLast

			got := describeRow(t, set.ApplyAlone(newOrders()), rowOf("7", "a", "b", c.document))

			if !strings.HasSuffix(got, "n="+want+"]") {
				t.Errorf("%s in %s gives %s, want %q if the last counts: %t", c.path, c.document, got, want, takesLast)
			}
		}
	}
}

func TestOnlyExclusionsKeepTheBaseEpoch(t *testing.T) {
	baseOf := func(keys string) string {
		result := applyRule(t, keys, newOrders())
		return cmp.Or(result.BaseEpoch(), result.Definition.Epoch)
	}

	for keys, isKept := range map[string]bool{
		`"exclude": ["b"]`:                         true,
		`"columns": ["id", "a"]`:                   true,
		`"exclude": ["b"], "mask": {"a": "null"}`:  false,
		`"exclude": ["b"], "where": "row.a != ''"`: false,
	} {
		if got := baseOf(keys) == baseOf(`"exclude": []`); got != isKept {
			t.Errorf("%s keeps the base epoch: %t", keys, got)
		}
	}
}

func TestTheDigestOfRulesChangesWithEachEditThatCouldUndoAMask(t *testing.T) {
	tableNamed := func(name string) *Table { return &Table{Name: tablestream.Name{Table: name}} }
	renamed := tableNamed("t")
	renamed.FormerNames = []tablestream.Name{{Table: "old"}}
	ofTable := func(s *Set) string { return s.DigestFor([]*Table{renamed}) }
	ofShards := func(s *Set) string {
		return s.DigestFor([]*Table{tableNamed("s1"), tableNamed("s2"), tableNamed("s22")})
	}
	ofDocuments := (*Set).DigestForDocuments
	masked := func(match string) string { return `{"match": "` + match + `", "mask": {"a": "null"}},` }

	for name, c := range map[string]struct {
		digestOf      func(*Set) string
		before, after string
		isKept        bool
	}{
		"the table's mask":             {ofTable, "", masked("t"), false},
		"the mask of its former name":  {ofTable, "", masked("old"), false},
		"the mask of another table":    {ofTable, "", masked("other"), true},
		"a wider match":                {ofTable, masked("t"), masked("t*"), true},
		"a mask for a further shard":   {ofShards, masked("s2"), masked("s2*"), false},
		"a mask for a further table":   {ofDocuments, masked("t"), masked("t*"), false},
		"a rule that takes its tables": {ofDocuments, `{"match": "t"},` + masked("t*"), masked("t*"), false},
		"a later rule without effect":  {ofDocuments, masked("t"), masked("t") + `{"match": "u"},`, true},
	} {
		digestOf := func(rules string) string {
			set, err := Parse("["+rules+`{"match": "*"}]`, "secret")
			if err != nil {
				t.Fatal(err)
			}
			return c.digestOf(set)
		}
		if before, after := digestOf(c.before), digestOf(c.after); before == "" || (before == after) != c.isKept {
			t.Errorf("%s changes the digest from %q to %q", name, before, after)
		}
	}
}

func TestOnlyWhatChangesValuesChangesTheEpoch(t *testing.T) {
	const listed = `"columns": ["id", "a"]`
	epochOf := func(keys string, source *Table) string { return applyRule(t, keys, source).Definition.Epoch }
	wider := newOrders()
	wider.Columns = append(wider.Columns, textColumns("later")...)
	first := epochOf(listed, newOrders())

	if epochOf(`"columns": ["a", "id"], "rename": {"a": "z"}`, wider) != first {
		t.Error("a rename or an unlisted column changes the epoch")
	}
	if epochOf(`"columns": ["id", "a", "b"]`, wider) == first || epochOf(listed+", "+city, wider) == first {
		t.Error("a further column keeps the epoch")
	}
	if got, want := epochOf(`"exclude": ["b"]`, wider), Digest("", "", nil, "b", excluded); got != want {
		t.Errorf("a rule without the new keys has the epoch %s, and had %s", got, want)
	}
}

func TestListsAndRenamesKeepTheFastestWayOfLoads(t *testing.T) {
	p := applyRule(t, `"columns": ["id", "b"], "rename": {"id": "nr"}`, newOrders()).Projections[0]

	if sources, obstacle := p.PlainSources(); !slices.Equal(sources, []int{0, 2}) || len(p.RuleInputs()) > 0 {
		t.Errorf("the load reads %v, and decodes %v: %s", sources, p.RuleInputs(), obstacle)
	}
	for _, name := range []string{"id", "nr"} {
		if key, err := p.ReplicatedKey(map[string]string{name: "7"}); key != tablescan.TupleOf([]byte("7")) {
			t.Errorf("%s=7 is the key %q: %v", name, key, err)
		}
	}
}

func TestAListOutlastsTheNameOfItsTable(t *testing.T) {
	set, _ := parseRule(`"columns": ["id", "a"]`)
	renamed, copied, row := newOrders(), newOrders(), rowOf("1", "x", "y", "z")
	set.Rename(renamed, tablestream.Name{Table: "old"})
	copied.Name.Table, copied.MayBeCopy = "backup", true
	set.NoteOriginals(copied, []*Table{renamed})

	for source, want := range map[*Table]string{renamed: "[id=1 a=x]", copied: "may be a copy"} {
		if got := describeRow(t, set.ApplyAlone(source), row); !strings.Contains(got, want) {
			t.Errorf("table %s gives %s, want %s", source.Name, got, want)
		}
	}
}

// Once a column was hidden, only a user's approval of a list may show it.
func TestRandomSchemaChangesRevealNoColumn(t *testing.T) {
	set, _ := parseRule(`"columns": ["id", "a", "b"], "rename": {"a": "x", "b": "y"}, "mask": {"b": "hash"}`)
	random, source := rand.New(rand.NewPCG(1, 1)), newOrders()
	wasUnlisted, wasMasked, pauses := map[string]bool{"doc": true}, map[string]bool{"b": true}, 0

	for step := range 3000 {
		var columns []Column
		for _, c := range source.Columns {
			columns = append(columns, Column{Column: c.Column})
		}
		name := string("abcdA"[random.IntN(5)])
		switch at := slices.IndexFunc(columns, func(c Column) bool { return c.Name == name }); {
		case at >= 0:
			columns = slices.Delete(columns, at, at+1)
		case len(columns) > 1 && random.IntN(2) == 0:
			columns[1+random.IntN(len(columns)-1)].Name = name
		default:
			columns = append(columns, textColumns(fmt.Sprint(step, ":", name))...)
		}

		set.Alter(source, columns, false)
		if set.ApplyAlone(source).Problem != nil {
			set.Resume(source)
			clear(wasUnlisted)
			pauses++
		}

		result := set.ApplyAlone(source)
		for _, c := range columns {
			at := slices.IndexFunc(result.Definition.Columns, func(sent tablestream.Column) bool { return sent.ID == c.ID })
			wasMasked[c.ID] = wasMasked[c.ID] || c.Name == "b"
			isRevealed := at >= 0 && (wasUnlisted[c.ID] || wasMasked[c.ID] && !result.Projections[0].IsMasked(at))
			if isLost := at < 0 && c.Name == "a"; isRevealed || isLost || result.Problem != nil {
				t.Fatalf("after step %d, column %+v is at %d: %v", step, c, at, result.Problem)
			}
			wasUnlisted[c.ID] = at < 0
		}
	}
	if pauses == 0 || pauses > 1000 {
		t.Errorf("the table has paused %d times", pauses)
	}
}

func expectPause(t *testing.T, set *Set, source *Table, want string) {
	t.Helper()
	if got := fmt.Sprint(set.ApplyAlone(source).Problem); !strings.Contains(got, want) {
		t.Errorf("table %s has the problem %s, want %s", source.Name, got, want)
	}
}

func TestAnUnseenRenameOfAnUnlistedColumnPausesItsTable(t *testing.T) {
	set, _ := parseRule(`"columns": ["id", "a"]`)
	polled, swapped, successor := newOrders(), newOrders(), newOrders()
	set.Alter(polled, textColumns("id", "a", "doc"), true)
	set.Alter(swapped, textColumns("id", "b", "a", "doc"), true)
	successor.Columns = textColumns("id", "a", "doc")
	set.Succeed(successor, newOrders())

	for _, source := range []*Table{polled, swapped, successor} {
		expectPause(t, set, source, "unlisted column")
		set.Resume(source)
		expectPause(t, set, source, "<nil>")
	}
}

func TestANewTableIsACopyIfItHasAnUnlistedColumn(t *testing.T) {
	set, _ := parseRule(`"columns": ["id", "a"]`)
	for columns, want := range map[string]string{"id b": "may be a copy", "id a other": "<nil>"} {
		added := &Table{Name: tablestream.Name{Table: "new"}, Columns: textColumns(strings.Fields(columns)...), MayBeCopy: true}
		set.NoteOriginals(added, []*Table{newOrders()})
		expectPause(t, set, added, want)
	}
}

func TestAFilterPausesWithoutTheJSONOfItsColumn(t *testing.T) {
	set, _ := parseRule(city + `, "where": "row.city != 'Bonn'"`)
	source := newOrders()
	set.Alter(source, textColumns("id"), false)
	expectPause(t, set, source, "lacks the column doc, which where uses")
}

func TestAHiddenExtractionIsNotShownElsewhereUnnoticed(t *testing.T) {
	set, _ := parseRule(`"columns": ["id"], "mask": {"city": "hash"}, ` +
		strings.Replace(city, "{", `{"all": {"from": "body", "path": "address", "type": "json"}, `, 1))
	source := newOrders()
	set.Alter(source, textColumns("id", "doc:body"), false)
	expectPause(t, set, source, "all still has its clear value")

	set, _ = parseRule(city + `, "exclude": ["city"]`)
	expectWaiting(t, set, source, "body")
}

func TestANewTableInheritsNoListFromAPausedOne(t *testing.T) {
	set, _ := parseRule(`"columns": ["id", "a"]`)
	polled := newOrders()
	set.Alter(polled, textColumns("id", "a"), true)
	added := &Table{Name: tablestream.Name{Table: "new"}, Columns: textColumns("id", "a", "own"), MayBeCopy: true}

	set.NoteOriginals(added, []*Table{polled})
	expectPause(t, set, added, "may be a copy")
	set.Resume(added)

	if got := describeRow(t, set.ApplyAlone(added), rowOf("1", "x", "y")); got != "[id=1 a=x own=y]" {
		t.Errorf("the new table gives %s", got)
	}
}

func TestACopyOfAPausedTablePausesUnderARuleOfItsOwn(t *testing.T) {
	set, _ := Parse(`[{"match": "users", "columns": ["id", "email", "contact"], "mask": {"email": "hash"}},
		{"match": "users_*"}]`, "secret")
	polled, copied := tableWith("users", "id", "email", "contact"), tableWith("users_bak", "id", "contact")
	set.Alter(polled, textColumns("id", "contact"), true)
	copied.MayBeCopy = true

	set.NoteOriginals(copied, []*Table{polled})

	expectPause(t, set, copied, "email")
}

func TestExtractFromANumberPausesATableAndGivesNullInATopic(t *testing.T) {
	set, _ := parseRule(`"columns": ["id"], ` + city)
	source, row := newOrders(), rowOf("1", "x", "y")
	source.Columns[3].Schema.Schema = connectapi.Int64Schema
	row.Data = connectapi.AppendInt(row.Data, 7)
	row.Ends = append(row.Ends, len(row.Data))

	expectPause(t, set, source, "can't hold JSON")

	set.SplitsFields = true
	result := set.ApplyAlone(source)
	if got := describeRow(t, result, row); got != "[id=1 city=]" {
		t.Errorf("a topic gives %s", got)
	}
}
