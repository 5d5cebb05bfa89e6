package source

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/source/joined"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
	"github.com/penstockio/penstock/internal/pipeline/source/tableread"
)

func TestDocumentsDoNotInheritTheBaseEpochOfTheTableWithTheirName(t *testing.T) {
	parsed, err := rules.Parse(`[{"match": "t", "exclude": ["pin"]}]`, "")
	if err != nil {
		t.Fatal(err)
	}
	settings, table := &tableread.Settings{Rules: parsed}, &sourceTable{}
	table.Name = tablestream.Name{Table: "t"}
	for _, name := range []string{"id", "pin"} {
		column := tablestream.Column{ID: name, Name: name, Schema: tablestream.Schema{Schema: connectapi.Int64Schema}}
		table.Columns = append(table.Columns, rules.Column{Column: column})
	}

	streams := &Streams{settings: settings, rules: parsed, out: &streamWriter{}, state: &taskState{}, tables: &Catalog{}}
	s := &tableStream{name: table.Name, members: []*sourceTable{table}}
	definition, base, _ := streams.applyRules(s)
	streams.setDefinition(s, definition, base)
	if s.base == "" {
		t.Fatal("the table has no base epoch")
	}

	s.members, s.document = nil, &joined.Document{}
	stream := documentStream{&documentSet{settings: settings, streams: streams}, s}
	stream.Define(&tablestream.Definition{Name: s.name, Epoch: "documents"}, false)

	if s.base != "" {
		t.Errorf("the documents have the base epoch %q", s.base)
	}
}
