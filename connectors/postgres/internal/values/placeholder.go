package values

import (
	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/changeevent"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// encodePlaceholder returns the value that stands for an unchanged large one, or nil if the schema can't hold any.
// Package changeevent recognizes these forms.
func (o *Options) encodePlaceholder(t *Type, schema *connectapi.Schema) []byte {
	t, _ = t.withoutDomains(noModifier)
	switch {
	case len(o.placeholder) == 0:
		return nil
	case t.knownName() == "hstore":
		return o.hstorePlaceholder()
	case t.Element != nil && schema.Type() == connectapi.TypeArray:
		return o.arrayPlaceholder(t.Element, schema.Elem())
	default:
		return o.plainPlaceholder(schema)
	}
}

// plainPlaceholder returns the placeholder as a string or as bytes. It is nil for other schemas.
func (o *Options) plainPlaceholder(schema *connectapi.Schema) []byte {
	switch {
	case schema.Type() == connectapi.TypeString:
		return connectapi.AppendString(nil, validText(string(o.placeholder)))
	case schema.Type() == connectapi.TypeBytes && schema.Name() != connectapi.DecimalName:
		return connectapi.AppendBytes(nil, o.placeholder)
	default:
		return nil
	}
}

// hstorePlaceholder returns one pair whose key and value are the placeholder.
func (o *Options) hstorePlaceholder() []byte {
	text := validText(string(o.placeholder))
	if !o.isHstoreMap {
		quoted := string(jsonvalue.AppendString(nil, text))
		return connectapi.AppendString(nil, "{"+quoted+":"+quoted+"}")
	}

	pair := connectapi.AppendString(connectapi.AppendBlock(nil, 1), text)
	pair = connectapi.AppendString(connectapi.AppendNotNull(pair), text)
	return connectapi.AppendEnd(pair)
}

// arrayPlaceholder returns an array with the placeholder as its only element, or with one integer for each byte.
func (o *Options) arrayPlaceholder(element *Type, schema *connectapi.Schema) []byte {
	name := element.knownName()
	isOfIntegers := name == "int4" || name == "int8" || name == "date" && schema.Type() == connectapi.TypeInt32
	if isOfIntegers {
		array := connectapi.AppendBlock(nil, len(o.placeholder))
		for _, b := range o.placeholder {
			array = connectapi.AppendInt(connectapi.AppendNotNull(array), int64(b))
		}
		return connectapi.AppendEnd(array)
	}

	only := o.plainPlaceholder(schema)
	if name == "uuid" {
		only = connectapi.AppendString(nil, changeevent.PlaceholderUUID(string(o.placeholder)).String())
	}
	if only == nil {
		return nil
	}

	array := connectapi.AppendNotNull(connectapi.AppendBlock(nil, 1))
	return connectapi.AppendEnd(append(array, only...))
}
