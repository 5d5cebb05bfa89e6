package files

import (
	"cmp"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/filereader"
	columntype "github.com/penstockio/penstock/connect-api/table"
)

// A decimal of a text file has 38 digits whatever its values are, and a target without such decimals would store it as text. So
// the schema of a table also says what the values in all its files need. Only such targets heed that.

// extents returns what the values of each column need in all files of a table.
func (t *table) extents() map[string]filereader.Extent {
	extents := map[string]filereader.Extent{}
	for _, p := range t.profiles {
		for name, extent := range p.extents {
			name = cmp.Or(t.aliases[name], name)
			extents[name] = extents[name].Union(extent)
		}
	}
	return extents
}

// withExtents returns the schema of a table that is merged, with the parameters for its values. before is the schema that the
// table had, or nil. A decimal that an earlier release has defined gets no parameter, since its targets would change its type.
func (s *settings) withExtents(t *table, before *connectapi.Schema) (*connectapi.Schema, error) {
	b, extents := connectapi.NewStruct(""), t.extents()
	for _, field := range t.schema.Fields() {
		typ, extent, schema := columntype.TypeOf(field.Schema), extents[field.Name], field.Schema.Builder()
		switch {
		case typ.IsInstantText() && extent.HasNanoseconds && !extent.HasDistantTimes && s.Copy != "":
			schema.Parameter(columntype.NanosecondsParameter, "true")
		case typ.Precision <= columntype.DoubleDigits, hasPlainDecimal(before, field.Name):
		case extent.HasManyDigits:
			schema.Parameter(columntype.DigitsParameter, columntype.ManyDigits)
		default:
			schema.Parameter(columntype.DigitsParameter, columntype.FewDigits)
		}

		built, err := schema.Build()
		if err != nil {
			return nil, err
		}
		b.Field(field.Name, built)
	}
	return b.Build()
}

// hasPlainDecimal reports whether a struct, which may be nil, has a wide decimal with a name that does not tell its digits.
func hasPlainDecimal(s *connectapi.Schema, name string) bool {
	if s == nil || s.FieldIndex(name) < 0 {
		return false
	}
	field := s.Fields()[s.FieldIndex(name)].Schema
	_, tellsDigits := field.Parameter(columntype.DigitsParameter)
	return columntype.TypeOf(field).Precision > columntype.DoubleDigits && !tellsDigits
}
