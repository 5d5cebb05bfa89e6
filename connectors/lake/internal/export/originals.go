package export

import (
	"context"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/lake/internal/encoding"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
)

// FormsOf implements [replica.OriginalKeeper]. A text file takes the source's text for a value such as 0000-00-00. A string only
// has an original if its bytes are not valid, and the file would not be UTF-8 with those.
func (t *Target) FormsOf(_ *replica.Table, c replica.Column) tablestream.Forms {
	if t.Format == copies.Parquet || c.Type.Kind == table.String {
		return ""
	}
	return tablestream.AnyText
}

// CompareExactly implements [replica.OriginalKeeper]. It does nothing, since files are not verified.
func (*Target) CompareExactly(context.Context, *replica.Table, *tablestream.Definition, []replica.Column) error {
	return nil
}

// addWithOriginals writes a row in which some originals take the places of their fields. For that row, those columns are strings.
func (e *textEncoder) addWithOriginals(row []byte, originals tablestream.Originals) (err error) {
	const maxLayouts = 256

	var edited, id []byte
	in, layout := connectapi.NewReader(row), connectapi.NewStruct("")
	for i, f := range e.schema.Fields() {
		v := in.Value(f.Schema)
		if o, exists := originals.Of(i); exists {
			v, id = connectapi.NewValue(connectapi.OptionalStringSchema, o.Data), fmt.Appendln(id, i)
		}
		if edited, err = connectapi.AppendNested(edited, v); err != nil {
			return table.Reject(err)
		}
		layout.Field(f.Name, v.Schema())
	}

	text, isKnown := e.forOriginals[string(id)]
	if !isKnown {
		if len(e.forOriginals) >= maxLayouts || e.forOriginals == nil {
			e.forOriginals = map[string]encoding.TableText{}
		}
		text = e.textFor(layout.MustBuild()) // it has the names of a valid schema
		e.forOriginals[string(id)] = text
	}
	return e.write(text, edited)
}
