package searchtarget

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/internal/pipeline/columntypes"
)

// These parameters of a column's schema are only in the stored state of this target.
const (
	// nativeParameter has the type that the full schema gives the field.
	nativeParameter = "penstock.search.type"

	// revisionParameter is a digest of what a field has besides its type. It is part of the column's native type, so that another
	// analyzer or another index setting counts as a change of the table.
	revisionParameter = columntypes.SearchRevisionParameter
)

// Customize implements [replica.Customizer]. It adds the native types of the full schema, and the mapping of the table's rule.
func (t *Target) Customize(d *tablestream.Definition) []tablestream.Column {
	columns, settingsColumn := slices.Clone(d.Columns), 0
	if len(d.Key) > 0 { // it stays when columns are added before it
		settingsColumn = d.Key[0]
	}

	for i, c := range columns {
		schema := c.Schema.Schema
		if t.options.HasFullSchema {
			schema = withNativeType(c)
		}

		revised := map[string]string{}
		if embeddedIn(table.TypeOf(schema)) != nil && schema != c.Schema.Schema {
			revised[nativeParameter] = ""
		}
		if settings := d.Mapping[c.Name]; len(settings) > 0 {
			revised[tablestream.MappingParameter] = textOf(settings)
		}
		if i == settingsColumn && len(d.IndexSettings) > 0 {
			revised[tablestream.IndexSettingsParameter] = textOf(d.IndexSettings)
		}
		if len(revised) > 0 {
			revised[revisionParameter] = fmt.Sprintf("%.4x", sha256.Sum256([]byte(textOf(revised))))
			schema = withParameters(schema, revised)
		}
		columns[i].Schema.Schema = schema
	}

	if slices.EqualFunc(columns, d.Columns, func(a, b tablestream.Column) bool { return a.Schema == b.Schema }) {
		return nil
	}
	return columns
}

func textOf(settings map[string]string) string {
	text, _ := json.Marshal(settings) // texts always can be
	return string(text)
}

func withParameters(s *connectapi.Schema, parameters map[string]string) *connectapi.Schema {
	extended, _ := s.Builder().Parameters(parameters).Build() // only a huge schema fails, and keeps its usual type
	return cmp.Or(extended, s)
}

// withNativeType returns the schema that a column has with the full schema. It is the same pointer if that changes nothing.
func withNativeType(c tablestream.Column) *connectapi.Schema {
	t := table.TypeOf(c.Schema.Schema)
	switch {
	case t.Kind == table.Geometry && c.IsPoint:
		return withParameters(t.Schema, map[string]string{nativeParameter: document.GeoPointType})
	case isSourceVector(t) && tablestream.DimensionsOf(t.Schema) == 0:
		if dimensions := cmp.Or(c.Dimensions, declaredLength(t)); dimensions > 0 && dimensions <= maxDimensions {
			return withParameters(t.Schema, map[string]string{tablestream.DimensionsParameter: strconv.Itoa(dimensions)})
		}
	}
	return withNativeTypes(t)
}

func isSourceVector(t *table.Type) bool {
	name := t.Schema.Name()
	return t.Kind == table.Array && (name == tablestream.FloatVectorName || name == "io.debezium.data.DoubleVector")
}

// withNativeTypes is withNativeType for the types that embedded rows can have too.
func withNativeTypes(t *table.Type) *connectapi.Schema {
	var native string
	switch {
	case embeddedIn(t) != nil:
		return withNativeFields(t)
	case t.Kind == table.Geometry && t.IsPoint:
		native = document.GeoPointType
	case t.Kind == table.Geometry:
		native = document.GeoShapeType
	case isSet(t):
		native = "keyword"
	case hasMembers(t):
		native = flattenedType
	default:
		return t.Schema
	}
	return withParameters(t.Schema, map[string]string{nativeParameter: native})
}

// withNativeFields is withNativeTypes for an embedded row, or for an array of them.
func withNativeFields(t *table.Type) *connectapi.Schema {
	builder, isChanged := connectapi.NewStruct(t.Schema.Name()), false
	if t.Kind == table.Array {
		element := withNativeFields(t.Elem)
		builder, isChanged = connectapi.NewArray(element), element != t.Elem.Schema
	}
	for _, f := range t.Fields {
		field := withNativeTypes(f.Type)
		builder, isChanged = builder.Field(f.Name, field), isChanged || field != f.Type.Schema
	}
	if !isChanged {
		return t.Schema
	}

	if t.Schema.Optional() {
		builder.Optional()
	}
	for _, p := range t.Schema.Parameters() {
		builder.Parameter(p.Key, p.Value)
	}
	changed, _ := builder.Build() // as in withParameters
	return cmp.Or(changed, t.Schema)
}
