package documents

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/originals"
	"github.com/penstockio/penstock/internal/pipeline/source/rules"
)

// A field may not hold its value, as for a zero date. The root's fields then have their originals like those of any row. An
// original belongs to a whole column, so that of an embedded field is all of the field as JSON, with the source's texts.

// lostOriginals returns the originals of the values that some outputs of a row do not hold, by the indexes of those outputs.
func lostOriginals(p *rules.Projection, source *sourcedb.Row, outputs []int) (lost tablestream.Originals) {
	if len(source.Originals) == 0 {
		return nil
	}

	for o := range p.AppendOriginals(nil, source).All() {
		if o.Column = slices.Index(outputs, o.Column); o.Column >= 0 && o.Loss != "" {
			lost = lost.Append(o)
		}
	}
	return lost
}

// place is where a value is in a document: the index of a column, followed by those of elements and fields.
type place []int

func (p place) key() string { return fmt.Sprint([]int(p)) }

// noteOriginals is called for each row of the present document, which is at b.place.
func (b *Builder) noteOriginals(r *row) {
	for o := range r.originals.All() {
		if len(b.place) == 0 {
			b.originals = b.originals.Append(o)
			continue
		}

		if b.embeddedOriginals == nil {
			b.embeddedOriginals = map[string][]byte{}
		}
		b.embeddedOriginals[append(slices.Clip(b.place), o.Column).key()] = o.Data
		if !slices.Contains(b.lossyColumns, b.place[0]) {
			b.lossyColumns = append(b.lossyColumns, b.place[0])
		}
	}
}

// addEmbeddedOriginals adds the originals for the embedded fields of the document that was just encoded.
func (b *Builder) addEmbeddedOriginals() {
	if len(b.lossyColumns) == 0 {
		return
	}

	in := connectapi.NewReader(b.document)
	for i, c := range b.plan.Definition.Columns[:slices.Max(b.lossyColumns)+1] {
		if v := in.Value(c.Schema.Schema); slices.Contains(b.lossyColumns, i) {
			text := b.appendWithOriginals(nil, place{i}, table.TypeOf(c.Schema.Schema), v)
			b.originals = b.originals.Append(tablestream.Original{Column: i, Loss: tablestream.LossOfValue, Data: text})
		}
	}
}

// appendWithOriginals appends a value as JSON. Embedded rows become objects, and all other values the source's texts.
func (b *Builder) appendWithOriginals(dst []byte, at place, t *table.Type, v connectapi.Value) []byte {
	if text, exists := b.embeddedOriginals[at.key()]; exists {
		return originals.AppendText(dst, text)
	}

	switch in := v.Reader(); {
	case v.IsNull():
		return append(dst, "null"...)

	case t.Schema.Name() == tablestream.EmbeddedName:
		dst = append(dst, '{')
		for i, f := range t.Fields {
			dst, _ = jsontext.AppendQuote(withComma(dst, i), f.Name) // an invalid byte in a name becomes U+FFFD
			dst = b.appendWithOriginals(append(dst, ':'), append(at, i), f.Type, in.Value(f.Type.Schema))
		}
		return append(dst, '}')

	case t.Kind == table.Array && t.Elem.Schema.Name() == tablestream.EmbeddedName:
		dst = append(dst, '[')
		for i := range in.Block(t.Schema) { // appendArray writes one block
			dst = b.appendWithOriginals(withComma(dst, i), append(at, i), t.Elem, in.Value(t.Elem.Schema))
		}
		return append(dst, ']')
	}
	return originals.AppendText(dst, t.AppendSourceText(nil, v))
}

func withComma(dst []byte, index int) []byte {
	if index == 0 {
		return dst
	}
	return append(dst, ',')
}

// Originals returns those of the document that is being emitted. They are valid during that call.
func (b *Builder) Originals() tablestream.Originals { return b.originals }

// checkInput returns an error if a row has a value for an aggregate that its field does not hold. A zero date stands for no date, so
// only a list needs it.
func (a *aggregate) checkInput(r *row) error {
	o, isLost := r.originals.Of(a.input)
	if !isLost || a.function == countOf || o.Loss == tablestream.LossOfZero && a.function != listOf {
		return nil
	}
	return errorAt(a.path, "it can't take the value %.40q. Correct that row, or leave it out with where in its table's rule", o.Data)
}
