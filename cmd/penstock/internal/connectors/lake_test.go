package connectors

import (
	"strings"
	"testing"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
)

func TestLakeSaysWhichTablesWereLeftOut(t *testing.T) {
	var notes strings.Builder
	s := &lakeCommands{cluster: &cluster{&client.Session{Stderr: &notes}}}

	tables := s.noteRefusedTables([]lakeTable{{Name: "shop.fruit"}, {Name: "shop.backup", Refusal: "it was moved"}})

	if len(tables) != 1 || tables[0].Name != "shop.fruit" {
		t.Errorf("the tables are %+v", tables)
	}
	if want := "Table shop.backup was left out: it was moved\n"; notes.String() != want {
		t.Errorf("the notes are %q, want %q", &notes, want)
	}
}
