package rules

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/sourcedb"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// AppendOriginals appends the originals of the replicated row. The original of a hidden column never leaves this
// package. For a hashed column, the result has its hash.
func (p *Projection) AppendOriginals(dst tablestream.Originals, row *sourcedb.Row) tablestream.Originals {
	for original := range row.Originals.All() {
		i := slices.IndexFunc(p.outputs, func(o output) bool { return o.readsColumn() && o.source == original.Column })
		if i < 0 {
			continue
		}

		if original.Loss == tablestream.LossOfDetail && !slices.Contains(p.key, i) {
			original.Loss = ""
		}

		o := &p.outputs[i]
		switch {
		case o.isText && original.Loss == "": // the text of the field is all that a target needs
			continue
		case o.isHashed:
			original = tablestream.Original{Loss: tablestream.LossOfHash, Data: streamspec.AppendHash(nil, p.mac, original.Data)}
		case o.isText:
			original.Form = ""
		}

		original.Column = i
		dst = dst.Append(original)
	}
	return dst
}

// evaluateWithOriginals is for a filter that has given null, perhaps only because a null stands in for a value. An impossible date is
// then compared as MySQL orders it. Any other such value is a failure, since the source might select its row.
func (v *evaluator) evaluateWithOriginals(row *sourcedb.Row) (ref.Val, error) {
	dates := map[string]ref.Val{}
	for _, in := range v.inputs {
		o, exists := row.Originals.Of(in.column)
		if !exists || o.Loss == "" || in.extracted != nil || !bytes.Equal(row.Value(in.column), null) {
			continue
		}

		var year, month, day int
		if _, err := fmt.Sscanf(string(o.Data), "%4d-%2d-%2d", &year, &month, &day); err != nil || !in.typ.Kind.HasDate() {
			return types.NullValue, v.fail("column " + in.name + " has a value such as NaN, which it can't use")
		}
		if month > 0 && day > 0 { // the day is past the end of its month
			month++
		}
		nextMonth := time.Date(year, time.Month(max(month, 1)), 1, 0, 0, 0, 0, time.UTC)
		dates[in.name] = types.Timestamp{Time: nextMonth.Add(-time.Nanosecond)}
	}
	return v.evaluateWith(row, dates)
}

// AppendKeyOriginals is like AppendOriginals for the columns of the key.
func (p *Projection) AppendKeyOriginals(dst tablestream.Originals, row *sourcedb.Row) tablestream.Originals {
	for original := range p.AppendOriginals(nil, row).All() {
		if slices.Contains(p.key, original.Column) {
			dst = dst.Append(original)
		}
	}
	return dst
}

// AppendKeyIdentity appends the originals that tell a row's key from others with the same fields. They may be those of hidden
// columns, so they are only for comparisons.
func (p *Projection) AppendKeyIdentity(dst tablestream.Originals, row *sourcedb.Row) tablestream.Originals {
	for _, i := range p.key {
		if original, exists := p.keyOriginal(&p.outputs[i], row); exists {
			dst = dst.Append(original)
		}
	}
	return dst
}

// StandInOfKey returns the name of a column of the key whose field only stands in for null, or "". Without its
// original, such a key looks like that of another row.
func (p *Projection) StandInOfKey(row *sourcedb.Row) string {
	for _, i := range p.key {
		o := &p.outputs[i]
		if original, _ := p.keyOriginal(o, row); original.Loss != "" && o.from.Schema.Optional() {
			if field := connectapi.NewReader(row.Value(o.source)); !field.Union() {
				return o.Name
			}
		}
	}
	return ""
}

// keyOriginal returns the original of an output, and reports whether it has one and is in the key.
func (p *Projection) keyOriginal(o *output, row *sourcedb.Row) (_ tablestream.Original, exists bool) {
	if len(row.Originals) == 0 || !p.sendsOriginals || !o.readsColumn() {
		return tablestream.Original{}, false
	}
	if !slices.ContainsFunc(p.key, func(i int) bool { return &p.outputs[i] == o }) {
		return tablestream.Original{}, false
	}
	return row.Originals.Of(o.source)
}

// appendStandIn appends a placeholder for a field of the key, which can't be null. No target stores the placeholder.
func appendStandIn(dst []byte, s *connectapi.Schema) []byte {
	if s.Optional() {
		return connectapi.AppendNull(dst)
	}
	return columntypes.AppendZero(dst, s)
}
