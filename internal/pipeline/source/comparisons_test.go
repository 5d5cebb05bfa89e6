package source

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

func TestOnlyAWholeRowOrADeleteSettlesAKey(t *testing.T) {
	d := &tablestream.Definition{Name: tablestream.Name{Table: "t"}, Key: []int{0}, Columns: []tablestream.Column{
		{ID: "1", Name: "id", Schema: tablestream.Schema{Schema: connectapi.Int32Schema}},
	}}
	if err := d.Seal(); err != nil {
		t.Fatal(err)
	}
	encoder, err := tablescan.NewEncoder(d, nil)
	if err != nil {
		t.Fatal(err)
	}
	key := tablescan.TupleOf([]byte("7"))
	row, _ := tablescan.EncodeKey(d, key)

	for name, c := range map[string]struct {
		change    tablestream.Change
		isSettled bool
	}{
		"an update":                          {tablestream.Change{Op: tablestream.Update, Row: row}, true},
		"a delete":                           {tablestream.Change{Op: tablestream.Delete, Row: row}, true},
		"an update without its TOAST values": {tablestream.Change{Op: tablestream.Update, Row: row, Unavailable: []int{1}}, false},
	} {
		w := &watch{definition: d, encoder: encoder, hashes: map[uint64]struct{}{}}

		(&tableStream{definition: d, wholeRows: []*watch{w}}).noteWholeRow(&c.change)

		if w.has(key) != c.isSettled {
			t.Errorf("%s settles its key: %t, want %t", name, w.has(key), c.isSettled)
		}
	}
}
