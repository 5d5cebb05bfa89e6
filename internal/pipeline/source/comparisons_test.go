package source

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

// watchedTable returns a table that has only a key, and the encoder for its watches.
func watchedTable(t *testing.T) (*tablestream.Definition, *tablescan.Encoder) {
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
	return d, encoder
}

func TestNoValueCountsAsUnchangedDuringARepairOrAComparison(t *testing.T) {
	d, encoder := watchedTable(t)
	row, _ := tablescan.EncodeKey(d, tablescan.TupleOf([]byte("7")))
	w := &watch{definition: d, encoder: encoder, hashes: map[uint64]struct{}{}}
	repaired, compared := &tableStream{definition: d, watches: []*watch{w}}, &tableStream{definition: d, wholeRows: []*watch{w}}
	namesUnchanged := func(s *tableStream) bool {
		change := &streamformat.Change{Op: streamformat.Update, Row: row, Unchanged: []int{0}}
		(&streamWriter{isInTransaction: true}).appendChange(s, change, insertSlot)
		return len(s.pending.header.Unchanged) > 0
	}

	if namesUnchanged(repaired) || namesUnchanged(compared) {
		t.Error("a watched stream has unchanged columns")
	}

	w.hasEnded.Store(true)
	if !namesUnchanged(repaired) || !namesUnchanged(compared) {
		t.Error("a stream has no unchanged columns after the end of its watch")
	}
}

func TestOnlyAWholeRowOrADeleteSettlesAKey(t *testing.T) {
	d, encoder := watchedTable(t)
	key := tablescan.TupleOf([]byte("7"))
	row, _ := tablescan.EncodeKey(d, key)

	for name, c := range map[string]struct {
		change    streamformat.Change
		isSettled bool
	}{
		"an update":                          {streamformat.Change{Op: streamformat.Update, Row: row}, true},
		"a delete":                           {streamformat.Change{Op: streamformat.Delete, Row: row}, true},
		"an update without its TOAST values": {streamformat.Change{Op: streamformat.Update, Row: row, Unavailable: []int{1}}, false},
	} {
		w := &watch{definition: d, encoder: encoder, hashes: map[uint64]struct{}{}}

		(&tableStream{definition: d, wholeRows: []*watch{w}}).noteWholeRow(&c.change)

		if w.has(key) != c.isSettled {
			t.Errorf("%s settles its key: %t, want %t", name, w.has(key), c.isSettled)
		}
	}
}
