package versions

import (
	"testing"

	"github.com/penstockio/penstock/connect-api/cdc"
	"github.com/penstockio/penstock/connectors/postgres/internal/server"
)

func TestGeneratedColumnsStayLeftOutWhereverAReplacementHasThem(t *testing.T) {
	const original, replacement = 20000, 20001
	known := cdc.Version{Number: original, Note: Note{LastColumn: 2}.String()}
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
	if !ComputesGenerated("auto", cdc.Version{}, replacement, d) {
		t.Error("a new table lacks its generated column")
	}
}
