package searchtarget

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/document"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// These types have Elasticsearch's names. See product.go for those of OpenSearch.
const (
	flattenedType = "flattened"
	vectorType    = "dense_vector"

	maxDimensions = 4096 // of Elasticsearch's vectors
)

// form is the way in which a field takes the values of a column.
type form int

const (
	usualForm  form = iota
	placeForm       // a geometry as a point or as GeoJSON
	setForm         // a SET as an array of its members
	objectForm      // JSON, a map or a struct as an object, see objects.go
	vectorForm      // an array of numbers, which must have the field's dimensions
)

// chosenTypeOf returns the type that the user's mapping or the full schema gives a field, or "".
func chosenTypeOf(t *table.Type) string {
	native, _ := t.Schema.Parameter(nativeParameter)
	if dimensions := tablestream.DimensionsOf(t.Schema); dimensions > 0 && dimensions <= maxDimensions {
		native = vectorType
	}
	return cmp.Or(settingsIn(t, tablestream.MappingParameter)["type"], native)
}

// formOf returns the form of the values of a column, or of a field of an embedded row.
func formOf(t *table.Type) form {
	_, isNative := t.Schema.Parameter(nativeParameter)
	switch chosen := chosenTypeOf(t); {
	case t.Kind == table.Geometry && isPlaceType(chosen):
		return placeForm
	case isSet(t) && isNative:
		return setForm
	case hasMembers(t) && (mapping.IsFlattened(chosen) || mapping.HasFields(chosen)):
		return objectForm
	case tablestream.DimensionsOf(t.Schema) > 0 && isVectorType(chosen):
		return vectorForm
	}
	return usualForm
}

func isPlaceType(name string) bool {
	return name == document.GeoPointType || name == document.GeoShapeType
}

func isVectorType(name string) bool { return name == vectorType || name == openSearchTypes[vectorType] }

func isSet(t *table.Type) bool { return t.Schema.Name() == "io.debezium.data.EnumSet" && t.IsText() }

// hasMembers reports whether the values of a type are usually objects whose members no mapping lists.
func hasMembers(t *table.Type) bool {
	return t.Kind == table.JSON || t.Kind == table.Map || t.Kind == table.Struct && embeddedIn(t) == nil
}

func hasOwnForm(t *table.Type) bool { return formOf(t) != usualForm }

// fieldTypeOf returns the type of the field for a native type, which may also have dimensions, the hexSuffix and a revision.
func fieldTypeOf(native string) string {
	name, _, _ := strings.Cut(withoutRevision(native), "(")
	return name
}

func withoutRevision(native string) string {
	name, _, _ := strings.Cut(native, " ")
	return name
}

// takesSameValues reports whether a field of one native type can be given the _source that was written for another.
func takesSameValues(from, to string) bool {
	isSpecial := func(native string) bool {
		name := fieldTypeOf(native)
		return isPlaceType(name) || isVectorType(name) || mapping.IsFlattened(name) || mapping.HasFields(name)
	}
	return withoutRevision(from) == withoutRevision(to) || !isSpecial(from) && !isSpecial(to)
}

// placeWriter returns what writes geometries. One that the field can't index becomes a string, which the field ignores (I4).
func placeWriter(t *table.Type) table.AppendFunc {
	fieldType := chosenTypeOf(t)
	return func(dst []byte, v connectapi.Value) ([]byte, error) {
		shape, srid, err := t.Geometry(v)
		if extended, isIndexed := document.AppendGeometry(dst, fieldType, shape, srid); isIndexed || err != nil {
			return extended, err
		}
		return jsonvalue.AppendString(dst, document.GeometryText(shape, srid)), nil
	}
}

// appendSet appends the members of a SET, in which MySQL allows no commas.
func appendSet(dst []byte, v connectapi.Value) ([]byte, error) {
	if len(v.Encoded()) == 0 {
		return append(dst, "[]"...), nil
	}

	dst = append(dst, '[')
	for member := range bytes.SplitSeq(v.Encoded(), []byte(",")) {
		dst = append(jsonvalue.AppendString(dst, member), ',')
	}
	dst[len(dst)-1] = ']'
	return dst, nil
}

// unindexedSuffix follows the name of a vector's field in that of a member which is not mapped. A vector field refuses the whole
// document for a vector that it can't index, so such a vector goes into that member (I4).
const unindexedSuffix = ":unindexed"

// isIndexable reports whether a vector that is not null has some dimensions, and a length by which a cosine can be divided.
func isIndexable(t *table.Type, dimensions int, v connectapi.Value) bool {
	var squares float32
	in, count := v.Reader(), 0
	for block := in.Block(t.Schema); block > 0 && in.Err() == nil; block = in.Block(t.Schema) {
		for range block {
			var f float32
			if t.Elem.Kind == table.Float32 {
				f = in.Float32()
			} else {
				f = float32(in.Float64())
			}
			squares, count = squares+f*f, count+1
		}
	}
	return count == dimensions && squares > 0 && squares <= math.MaxFloat32
}

// usualJSON returns a value of the _source in the usual form, which package tablescan reads. What it can't read stays as it is, and
// so differs from the source's value.
func usualJSON(t *table.Type, inHex hexTypes, value json.RawMessage) json.RawMessage {
	var usual any
	switch f := formOf(t); {
	case slices.Contains(inHex, t):
		return hexAsBase64(value)
	case len(value) == 0 || value[0] != '{' && value[0] != '[':
		return value
	case f == placeForm:
		usual = fmt.Sprintf("%x", document.ReadGeometry(value))
	case f == objectForm:
		usual = string(unwrapObject(value))
	case f == setForm:
		var members []string
		if json.Unmarshal(value, &members) != nil {
			return value
		}
		usual = strings.Join(members, ",")
	case embeddedIn(t) != nil:
		usual = usualRows(t, inHex, value)
	default:
		return value
	}

	text, _ := json.Marshal(usual) // it has only strings and valid JSON
	return text
}

// usualRows is usualJSON for an embedded row, or for an array of them.
func usualRows(t *table.Type, inHex hexTypes, value json.RawMessage) any {
	var rows []json.RawMessage
	if t.Kind == table.Array && json.Unmarshal(value, &rows) == nil {
		for i, row := range rows {
			rows[i] = usualJSON(t.Elem, inHex, row)
		}
		return rows
	}

	var row map[string]json.RawMessage
	if json.Unmarshal(value, &row) != nil {
		return value
	}
	for _, f := range t.Fields {
		if member, exists := row[f.Name]; exists {
			row[f.Name] = usualJSON(f.Type, inHex, member)
		}
	}
	return row
}

// needsOtherForm returns the error for a field to which somebody has given a type that does not take the column's form. The form
// is part of the table's state, so only the table's rule can choose it.
func needsOtherForm(who, field, fieldType string) error {
	return &replica.BlockedError{Err: fmt.Errorf("%s maps the field %s as %s, which needs the values in another form. "+
		"Give that column the same type under mapping in the pipeline's file, as in {type: %[3]s}", who, field, fieldType)}
}
