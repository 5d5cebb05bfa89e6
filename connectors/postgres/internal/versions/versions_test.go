package versions

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

func TestGeneratedColumnsStayLeftOutWhereverAReplacementHasThem(t *testing.T) {
	const original, replacement = 20000, 20001
	known := sourcedb.Version{Number: original, Note: Note{LastColumn: 2}.String()}
	d := &server.Definition{Columns: []server.Column{
		{Number: 1, Name: "email", Generated: ' '},
		{Number: 2, Name: "added", Generated: ' '},
		{Number: 3, Name: "lower_email", Generated: 's'},
	}}

	if ComputesGenerated("auto", known, replacement, d) {
		t.Error("a replacement gets the generated column that was left out of the original")
	}
	if !ComputesGenerated("auto", known, original, d) {
		t.Error("a table lacks a generated column that was added to it")
	}
	if !ComputesGenerated("auto", sourcedb.Version{}, replacement, d) {
		t.Error("a new table lacks its generated column")
	}
}

func TestANoteWithoutExpressionsCausesAResyncOnlyIfAVirtualColumnWasAltered(t *testing.T) {
	const stored = `{"file":7,"membership":[0,0],"last_column":2,"writers":{"1":700,"2":700}}`
	known := sourcedb.Version{Note: stored, Columns: []sourcedb.ColumnVersion{{ID: "1", Name: "id"}, {ID: "2", Name: "v"}}}
	next := func(known sourcedb.Version, writer, expression uint32) sourcedb.Version {
		c := Catalog{
			Table:      &server.Table{},
			Definition: &server.Definition{Columns: []server.Column{{Number: 1, Name: "id"}, {Number: 2, Name: "v", Generated: 'v'}}},
			Storage: &server.Storage{File: 7, LastColumn: 2, Columns: map[int64]server.StoredColumn{
				1: {Name: "id", Writer: 700},
				2: {Name: "v", Writer: writer, Expression: expression},
			}},
		}
		return c.Next(c.Definition.Relation(c.Table, nil), known)
	}

	upgraded := next(known, 700, 20000)

	if upgraded.IsRewritten || next(upgraded, 701, 20000).IsRewritten {
		t.Error("a table is resynced although its expression is the same")
	}
	if !next(known, 701, 20001).IsRewritten || !next(upgraded, 701, 20001).IsRewritten {
		t.Error("a table is not resynced after it has got a new expression")
	}
}
