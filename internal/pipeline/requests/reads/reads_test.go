package reads

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablescan"
	"github.com/penstockio/penstock/connect-api/tablestream"
)

var small = connectapi.NewSchema(connectapi.TypeInt16).MustBuild()

func definitionWithKey(t *testing.T, key *connectapi.Schema) *tablestream.Definition {
	d := &tablestream.Definition{Name: tablestream.Name{Table: "t"}, Key: []int{0}, Columns: []tablestream.Column{
		{ID: "1", Name: "id", Schema: tablestream.Schema{Schema: key}},
		{ID: "2", Name: "note", Schema: tablestream.Schema{Schema: connectapi.OptionalStringSchema}},
	}}
	if err := d.Seal(); err != nil {
		t.Fatal(err)
	}
	return d
}

// numbers is a table whose notes are null, empty, or longer than an abbreviation.
type numbers struct{ *tablestream.Definition }

func (numbers) Close(context.Context) error { return nil }

func (n numbers) Scan(ctx context.Context, request []byte, send func([]byte) error) ([]byte, error) {
	return Handler(func(_ context.Context, r *Request, out *Output) (Result, error) {
		if r.Op != OpRows && r.Op != OpDigests {
			return Result{}, fmt.Errorf("%w: at 10:00", tablescan.ErrChanged)
		}

		filter, err := out.Begin(n.Definition)
		for i := 0; i < 3*MaxValues && err == nil; i++ {
			var row tablescan.Row
			row.Add(strconv.AppendInt(row.Buffer(), int64(i), 10))
			if i%3 == 0 {
				row.AddNull()
			} else {
				row.Add(append(row.Buffer(), strings.Repeat("x", (i%3-1)*500)...))
			}
			if filter.Accepts(&row) {
				err = out.Add(&row)
			}
		}
		return Result{}, err
	}).Serve(ctx, request, send)
}

func TestClientReadsWhatServeSends(t *testing.T) {
	client := Client{Scanner: numbers{definitionWithKey(t, small)}}
	var keys []tablescan.Tuple
	err := client.Digests(t.Context(), 0, func(key []byte, hash uint64) error {
		if keys = append(keys, tablescan.Tuple(key)); len(keys) == 1 && hash != xxhash.Sum64String("0\x02\x00\x00\x00\x00\x00\x00\x00") {
			t.Errorf("the first row has the hash %#x, which changes the format", hash)
		}
		return nil
	})
	if err != nil || len(keys) != 3*MaxValues {
		t.Fatalf("there are %d digests: %v", len(keys), err)
	}

	count := func(m tablescan.Match) map[tablescan.Tuple]int {
		notes := map[tablescan.Tuple]int{}
		query := Query{Where: &m, Columns: []string{"note"}, Abbreviates: true}
		if err := client.Rows(t.Context(), query, func(_, row tablescan.Tuple) error { notes[row]++; return nil }); err != nil {
			t.Fatal(err)
		}
		return notes
	}
	null, empty := tablescan.TupleOf(nil), tablescan.TupleOf([]byte{})
	if notes := count(tablescan.Match{Values: keys[:15_000]}); len(notes) != 3 || notes[null] != 5000 || notes[empty] != 5000 {
		t.Errorf("by keys, the notes are %#v", notes)
	}
	if notes := count(tablescan.Match{Columns: []string{"note"}, Values: []tablescan.Tuple{empty}}); len(notes) != 1 || notes[empty] != MaxValues {
		t.Errorf("by a column, the notes are %#v", notes)
	}

	if err := client.Watch(t.Context()); !errors.Is(err, tablescan.ErrChanged) || !strings.Contains(err.Error(), "10:00") {
		t.Errorf("a problem arrives as %v", err)
	}
}

func TestAWaitingColumnIsLeftOutOfComparisons(t *testing.T) {
	sent := func(d *tablestream.Definition, r Request, note string, hasForms []bool) string {
		var row tablescan.Row
		row.Add(append(row.Buffer(), '1'))
		if note == "" {
			row.AddNull()
		} else {
			row.Add(append(row.Buffer(), note...))
		}
		if hasForms != nil {
			row.SetExact(hasForms, func(dst []byte, column int) []byte { return append(dst, row.Text(column)...) })
		}

		out := Output{request: &r}
		if _, err := out.Begin(d); err != nil || out.Add(&row) != nil {
			t.Fatalf("the row is not sent: %v", err)
		}
		return string(out.data)
	}
	hidden := func(how, shards string) tablestream.HiddenColumn {
		return tablestream.HiddenColumn{Names: []string{"note"}, How: how, Shards: shards}
	}
	waiting, nulled := hidden(tablestream.Waiting, ""), hidden(tablestream.Nulled, "")
	comparisons := []Request{{Op: OpDigests}, {Op: OpRows, Query: Query{Columns: []string{"note"}, Abbreviates: true}}}

	for name, c := range map[string]struct {
		hidden     []tablestream.HiddenColumn
		key        []int
		isCompared bool
	}{
		"waiting":                 {[]tablestream.HiddenColumn{waiting}, []int{0}, false},
		"without a key":           {[]tablestream.HiddenColumn{waiting}, nil, true},
		"masked":                  {[]tablestream.HiddenColumn{nulled}, []int{0}, true},
		"masked in another shard": {[]tablestream.HiddenColumn{waiting, nulled}, []int{0}, true},
		"sent by another shard":   {[]tablestream.HiddenColumn{hidden(tablestream.Waiting, "a")}, []int{0}, true},
	} {
		d := definitionWithKey(t, small)
		d.Hidden, d.Key = c.hidden, c.key
		for _, r := range comparisons {
			for _, hasForms := range [][]bool{nil, {true, true}} {
				if differs := sent(d, r, "", hasForms) != sent(d, r, "old", hasForms); differs != c.isCompared {
					t.Errorf("%s: that the %s differ with the forms %v is %t", name, r.Op, hasForms, differs)
				}
			}
		}
	}
}
