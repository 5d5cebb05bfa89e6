package streamspec_test

import (
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

func TestAnOlderRecordRevealsTheColumnsThatTheRulesHideNow(t *testing.T) {
	text := connectapi.NewSchema(connectapi.TypeString).Optional().Parameter("__debezium.source.column.type", "TEXT").MustBuild()
	embedded := connectapi.NewStruct(tablestream.EmbeddedName).Field("pin", text).MustBuild()
	column := func(id, name string, schema *connectapi.Schema) tablestream.Column {
		return tablestream.Column{ID: id, Name: name, Schema: tablestream.Schema{Schema: schema}}
	}
	columns := []tablestream.Column{
		column("1", "PIN", text),
		column("2", "email", text),
		column("3", "phone", connectapi.OptionalStringSchema), // it was hashed before too
		column("+note", "note", text),
		column("4", "owner", embedded),
	}
	hides := streamspec.Rule{Exclude: []string{"pin", "note"}, Mask: map[string]string{"email": "hash", "phone": "hash"}}
	with := func(match, to string) streamspec.Rule { r := hides; r.Match, r.To = match, to; return r }
	h := streamspec.Hiding{
		Rules:       []streamspec.Rule{{Match: "public_*"}, with("shard_*", "public_all"), {Match: "old", To: "users"}, with("users", "")},
		Documents:   []string{"search"},
		FormerNames: []string{"public_clients"},
	}

	for table, want := range map[string][]int{
		"users": {0, 1, 4}, "public_all": {0, 1, 4}, "shard_1": {0, 1, 4}, "search": {0, 1, 4}, "public_clients": {0, 1, 4},
		"public_news": nil, "other": nil,
	} {
		d := &tablestream.Definition{Name: tablestream.Name{Table: table}, Columns: columns, SecretID: "secret"}
		if got := h.RevealedIn(d); !slices.Equal(got, want) {
			t.Errorf("table %s reveals the columns %v, want %v", table, got, want)
		}
	}

	merged := &tablestream.Definition{Name: tablestream.Name{Table: "public_all"}, SecretID: "secret"}
	merged.Columns = []tablestream.Column{column("_shard", "_shard", connectapi.StringSchema), columns[2]}
	if got := h.RevealedIn(merged); !slices.Equal(got, []int{1}) {
		t.Errorf("a merged table reveals the columns %v, want its text without a type", got)
	}
}

func TestAnOlderRecordRevealsWhatIsGeneratedFromAHiddenColumnInAnyNumberOfSteps(t *testing.T) {
	d := &tablestream.Definition{Name: tablestream.Name{Table: "users"}}
	for _, c := range [][2]string{{"upper", "lower"}, {"email"}, {"lower", "email"}, {"domain", "lower"}, {"top", "domain"}} {
		d.Columns = append(d.Columns, tablestream.Column{
			ID: c[0], Name: c[0], Inputs: []string{c[1]}, Schema: tablestream.Schema{Schema: connectapi.StringSchema},
		})
	}
	h := streamspec.Hiding{Rules: []streamspec.Rule{{Match: "*", Exclude: []string{"email"}, Allow: []string{"domain"}}}}

	if got := h.RevealedIn(d); !slices.Equal(got, []int{0, 1, 2}) {
		t.Errorf("it reveals the columns %v, want upper, email and lower", got)
	}
}

func TestAnOlderRecordIsHiddenByTheNamesInItsSource(t *testing.T) {
	d := &tablestream.Definition{Name: tablestream.Name{Table: "t"}, Columns: []tablestream.Column{
		{ID: "1", Name: "nr", RenamedFrom: "id"},
		{ID: "2", Name: "contact", RenamedFrom: "email"},
		{ID: "3", Name: "doc"},
		{ID: "4", Name: "city", ExtractedFrom: "doc"},
		{ID: "5", Name: "street", ExtractedFrom: "doc"},
	}}
	for i := range d.Columns {
		d.Columns[i].Schema.Schema = connectapi.StringSchema
	}
	h := streamspec.Hiding{Rules: []streamspec.Rule{{
		Match:   "t",
		Columns: []string{"id", "email"},
		Mask:    map[string]string{"email": "hash"},
		Extract: map[string]streamspec.Extraction{"city": {From: "doc"}},
	}}}

	if got, want := h.RevealedIn(d), []int{1, 2, 4}; !slices.Equal(got, want) {
		t.Errorf("the record reveals the columns %v, want %v", got, want)
	}
}

func TestAListHidesOnlyWhatItsOwnTablesHaveLost(t *testing.T) {
	type lists = map[string][]string
	text := connectapi.StringSchema
	buyer := connectapi.NewStruct(tablestream.EmbeddedName).Field("name", text).MustBuild()
	h := streamspec.Hiding{
		Rules: []streamspec.Rule{
			{Match: "users", Columns: []string{"id", "name"}, Extract: map[string]streamspec.Extraction{"city": {From: "doc", Path: "a"}}},
			{Match: "a", To: "all", Columns: []string{"id", "x"}},
			{Match: "b", To: "all", Columns: []string{"id", "y"}},
		},
		Documents:   []string{"search"},
		Tables:      map[string]string{"search": "orders", "search.buyer": "public.users", "search.other": "a"},
		FormerNames: []string{"old"},
	}

	for _, c := range []struct {
		table, columns string
		former         lists
		want           []int
	}{
		{"search", "nr total @buyer @other", nil, []int{3}},
		{"old", "nr total", nil, nil},
		{"all", "id x y added", lists{"a": {"id", "x"}, "b": {"id", "y"}}, nil},
		{"all", "id x y added", lists{"a": {"id", "x", "y"}, "b": {"id", "y"}}, []int{2}},
		{"users", "renamed name ssn", lists{"users": {"id", "name", "ssn"}}, []int{2}},
		{"users", "id name renamed", lists{"users": {"id", "name", "ssn"}}, []int{2}},
		{"users", "id city:a ssn:b", lists{"users": {"id", "city", "ssn"}}, []int{2}},
		{"users", "id city:b", lists{"users": {"id", "city"}}, []int{1}},
	} {
		d := &tablestream.Definition{Name: tablestream.Name{Table: c.table}, Key: []int{0}, Lists: c.former}
		for id := range strings.FieldsSeq(c.columns) {
			name, path, _ := strings.Cut(strings.TrimPrefix(id, "@"), ":")
			column := tablestream.Column{ID: id, Name: name, ExtractedPath: path, Schema: tablestream.Schema{Schema: text}}
			if path != "" {
				column.ExtractedFrom = "doc"
			} else if id != name {
				column.Schema.Schema = buyer
			}
			d.Columns = append(d.Columns, column)
		}
		if got := h.RevealedIn(d); !slices.Equal(got, c.want) {
			t.Errorf("%+v reveals the columns %v", c, got)
		}
	}
}

func TestAnOlderAggregateIsHiddenWithItsColumn(t *testing.T) {
	text := connectapi.NewSchema(connectapi.TypeString).Optional().Parameter("__debezium.source.column.type", "TEXT").MustBuild()
	d := &tablestream.Definition{Name: tablestream.Name{Table: "products"}, SecretID: "secret"}
	for _, c := range []struct {
		name, aggregate string
		schema          *connectapi.Builder
	}{
		{"authors", "list:author", connectapi.NewArray(text)},
		{"phones", "list:phone", connectapi.NewArray(connectapi.OptionalStringSchema)}, // they were hashed before too
		{"paid", "sum:price", connectapi.OptionalInt64Schema.Builder()},
		{"price", "count:", connectapi.Int64Schema.Builder()},
		{"rating", "avg:stars", connectapi.OptionalFloat64Schema.Builder()},
	} {
		schema := c.schema.Parameter(tablestream.AggregateParameter, c.aggregate).MustBuild()
		d.Columns = append(d.Columns, tablestream.Column{ID: "@" + c.name, Name: c.name, Schema: tablestream.Schema{Schema: schema}})
	}
	h := streamspec.Hiding{Documents: []string{"products"}, Rules: []streamspec.Rule{{
		Match: "reviews", Exclude: []string{"price"}, Mask: map[string]string{"author": "hash", "phone": "hash"},
	}}}

	if got, want := h.RevealedIn(d), []int{0, 2}; !slices.Equal(got, want) {
		t.Errorf("the record reveals the columns %v, want %v", got, want)
	}
}
