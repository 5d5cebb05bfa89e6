package rowbuffer

import (
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
)

// Fit replaces the vectors of fitted by those of a batch, in the forms of the source's columns. It reports false unless the columns take
// all values as they are.
func (enc *Encoder) Fit(fitted, b *columns.Batch) bool {
	if len(b.Vectors) != enc.SourceCount() {
		return false
	}

	fitted.Rows, fitted.Vectors = b.Rows, append(fitted.Vectors[:0], b.Vectors...)
	for i := range fitted.Vectors {
		v, t := &fitted.Vectors[i], enc.Columns[i].Type
		if enc.Casts[i] != nil && !enc.castVector(i, v) {
			return false
		}
		if isExact := v.Form == columns.Text && columns.FormOf(t) == columns.Instant; isExact && !parseInstants(v, t) {
			return false
		}
		if v.Form != columns.FormOf(t) || !v.Fits(enc.fitters[i]) {
			return false
		}
	}
	return true
}

// parseInstants replaces the texts of an exact vector by numbers, and reports whether all are usual.
func parseInstants(v *columns.Vector, t *table.Type) bool {
	parsed := columns.NewVector(t, false)
	parsed.Numbers = make([]int64, 0, v.Len())
	for row := range v.Len() {
		if v.IsNull(row) {
			parsed.AppendNull()
		} else if micros, isUsual := table.ParseUTCMicros(v.BytesAt(row)); !isUsual || !parsed.AppendTime(micros) {
			return false
		}
	}

	*v = parsed
	return true
}
