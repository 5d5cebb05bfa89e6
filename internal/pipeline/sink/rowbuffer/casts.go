package rowbuffer

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/columns"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablescan"
)

// cast returns a value of the source in the type that a user has chosen for its column, if there is one.
func (enc *Encoder) cast(column int, v connectapi.Value) (connectapi.Value, error) {
	if enc.Casts[column] == nil || v.IsNull() {
		return v, nil
	}

	v, err := enc.Casts[column].Convert(v)
	if fitter := enc.fitters[column]; err == nil && fitter.IsLimited() && !fitter.Holds(v) {
		return v, errors.New("it is beyond what the target holds in that type")
	}
	return v, err
}

// castVector replaces the vector of a column by one with converted values. It reports false if a value needs the way of rows.
func (enc *Encoder) castVector(column int, v *columns.Vector) bool {
	cast, schema := enc.Casts[column], enc.Shape.Columns[column].Schema.Schema
	converted := columns.NewVector(cast.To.Type, enc.Columns[column].IsKey)

	var scratch, field []byte
	for row := range v.Len() {
		value, err := cast.Convert(v.ValueAt(row, schema, &scratch))
		if err == nil {
			field, err = connectapi.AppendNested(field[:0], value)
		}
		if err != nil || !converted.AppendField(field) {
			return false
		}
	}

	*v = converted
	return true
}

func (enc *Encoder) castError(column int, cause error) error {
	return fmt.Errorf("in the row with %s, column %s can't be stored as %s: %w. Correct the row, or the entry under types",
		enc.describeRow(), enc.Columns[column].Name, enc.Shape.Columns[column].Conversion.To, cause)
}

// describeRow names the present row by its key, or else by its first columns.
func (enc *Encoder) describeRow() string {
	const maxColumns = 5
	naming := enc.Shape.SourceKey
	if len(naming) == 0 {
		naming = enc.byID[:min(len(enc.byID), maxColumns)]
	}

	var parts []string
	for _, i := range naming {
		if v := enc.values[i]; !v.IsNull() {
			parts = append(parts, fmt.Sprintf("%s = %.40q", enc.Columns[i].Name, tablescan.AppendValue(nil, table.TypeOf(v.Schema()), v)))
		}
	}
	return cmp.Or(strings.Join(parts, " and "), "null in its first columns")
}
