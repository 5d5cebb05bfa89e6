package shapes

import (
	"fmt"
	"slices"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/streamformat"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// definitionOf returns a definition with the fields of a struct. The first is its key.
func definitionOf(t *testing.T, epoch string, row *connectapi.Builder) *tablestream.Definition {
	d := &tablestream.Definition{Name: tablestream.Name{Table: "t"}, Epoch: epoch, Key: []int{0}}
	for _, f := range row.MustBuild().Fields() {
		d.Columns = append(d.Columns, tablestream.Column{ID: f.Name, Name: f.Name, Schema: tablestream.Schema{Schema: f.Schema}})
	}
	must(t, d.Seal())
	return d
}

func shapeOf(d *tablestream.Definition) *Shape {
	s := &Shape{Epoch: d.Epoch, SourceKey: d.Key}
	for i, c := range d.Columns {
		s.Columns = append(s.Columns, Column{ID: i + 1, Name: c.Name, Source: c.Name, SourceID: c.ID, Schema: c.Schema, IsKey: i == 0})
	}
	return s
}

func TestProjectionKeepsTheOlderFieldsAlsoInEmbeddedArrays(t *testing.T) {
	number, text := connectapi.Int64Schema, connectapi.StringSchema
	row := func() *connectapi.Builder { return connectapi.NewStruct(tablestream.EmbeddedName) }
	array := func(b *connectapi.Builder) *connectapi.Schema { return connectapi.NewArray(b.MustBuild()).MustBuild() }
	old := definitionOf(t, "a", row().Field("id", number).Field("price", number).Field("note", text).Field("town", text).
		Field("items", array(row().Field("title", text).Field("pin", number).Field("gone", text))))
	next := definitionOf(t, "b", row().Field("id", number).Field("added", text).Field("town", text).Field("price", text).
		Field("note", text).Field("lines", array(row().Field("pin", text).Field("label", text))))
	encoded, err := connectapi.Append(nil, next.RowSchema(), map[string]any{
		"id": 7, "added": "x", "town": "Oslo", "price": "cheap", "note": "",
		"lines": []any{map[string]any{"pin": "hash", "label": "plum"}, map[string]any{"pin": "hash", "label": ""}},
	})
	must(t, err)
	record := &streamformat.Record{Header: streamformat.Header{Kind: streamformat.Changes}, Definition: next}
	record.Data = streamformat.AppendChange(nil, &streamformat.Change{Op: streamformat.Update, Row: encoded, Unavailable: []int{2}})

	p, err := NewProjection(shapeOf(old), "id,price,note,town,join,title,pin,gone", next, "id,,town,price,note,join,pin,title")
	must(t, err)
	projected, err := p.Project(record, nil)
	must(t, err)

	var got []string
	for c, err := range projected.All() {
		must(t, err)
		schema := projected.Definition.RowSchema()
		document, err := table.NewJSONEncoder(table.TypeOf(schema), table.JSONOptions{}).Append(nil, connectapi.NewValue(schema, c.Row))
		must(t, err)
		got = append(got, string(document), fmt.Sprint(c.Unavailable))
	}
	want := []string{
		`{"id":7,"price":null,"note":"","town":"Oslo","items":[{"title":"plum","pin":null,"gone":null},{"title":"","pin":null,"gone":null}]}`,
		"[1 3]", // the price has another type, and the source has left the town out
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestThereIsNoProjectionIfRowsGetOtherKeys(t *testing.T) {
	keyed := func(epoch, name string, s *connectapi.Schema) *tablestream.Definition {
		return definitionOf(t, epoch, connectapi.NewStruct("").Field(name, s))
	}
	old, hashed := shapeOf(keyed("a", "id", connectapi.StringSchema)), keyed("b", "id", connectapi.StringSchema)
	hashed.SecretID = "secret"

	for what, d := range map[string]*tablestream.Definition{
		"another column": keyed("b", "code", connectapi.StringSchema),
		"another type":   keyed("b", "id", connectapi.Int64Schema),
		"hashes":         hashed,
	} {
		if _, err := NewProjection(old, "", d, ""); err == nil {
			t.Errorf("a key with %s has a projection", what)
		}
	}
}
