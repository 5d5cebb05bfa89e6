package convert

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func TestRecordsOfATableStreamAreShownAsRows(t *testing.T) {
	text := tablestream.Schema{Schema: connectapi.NewSchema(connectapi.TypeString).MustBuild()}
	d := &tablestream.Definition{
		Name:    tablestream.Name{Namespace: "db", Table: "t"},
		Columns: []tablestream.Column{{ID: "1", Name: "id", Schema: text}, {ID: "2", Name: "v", Schema: text}},
		Key:     []int{0},
	}
	if err := d.Seal(); err != nil {
		t.Fatal(err)
	}
	key := connectapi.AppendBytes(nil, []byte("k"))
	row := string(key) + string(connectapi.AppendBytes(nil, []byte("x")))
	deletion := streamformat.AppendChange(nil, &streamformat.Change{Op: streamformat.Delete, Row: key})

	for _, c := range []struct {
		kind       streamformat.Kind
		data, want string
	}{
		{streamformat.Describe, "", `{"kind":"describe","table":"db.t","columns":["id","v"],"key":["id"]}`},
		{streamformat.Changes, string(deletion), `{"kind":"changes","table":"db.t","rows":[{"op":"delete","row":{"id":"k"}}]}`},
		{streamformat.Block, strings.Repeat(row, 1000), `{"op":"read","row":{"id":"k","v":"x"}}],"omitted_rows":996}`},
		{streamformat.Block, row[:3], `{"base64":`},
	} {
		reader := NewReader(nil, slog.New(slog.DiscardHandler))
		reader.MaxSize = 200
		record := streamformat.Record{Header: streamformat.Header{Kind: c.kind}, Definition: d, Data: []byte(c.data)}
		if got := reader.JSON(t.Context(), &kgo.Record{}, Value, record.Append(nil)); !strings.Contains(string(got), c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
