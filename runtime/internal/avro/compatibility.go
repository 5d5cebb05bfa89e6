package avro

import (
	"fmt"
	"slices"

	"github.com/penstockio/penstock/runtime/schemas"
)

// comparison compares Avro schemas.
type comparison struct{ *schemas.Comparison[*Schema] }

// CheckReads implements [schemas.Parsed]. It follows the rules of Avro's specification for schema resolution. As in
// Avro's Java library, logical types do not matter, and the names of types are compared without their namespaces.
func (s *Schema) CheckReads(writer schemas.Parsed) []schemas.Problem {
	return schemas.Compare(s, writer.(*Schema), func(c *schemas.Comparison[*Schema], reader, writer *Schema, path string) {
		comparison{c}.compare(reader, writer, path)
	})
}

func (c comparison) compare(reader, writer *Schema, path string) {
	switch {
	case writer.Kind == Union:
		for i, branch := range writer.Branches {
			if !c.SpendOn(path) {
				return
			}
			c.Compare(reader, branch, fmt.Sprintf("%s/%d", path, i))
		}
	case reader.Kind == Union:
		c.compareReaderUnion(reader, writer, path)
	case reader.Kind == writer.Kind:
		c.compareSameKind(reader, writer, path)
	case !isPromotable(writer.Kind, reader.Kind):
		c.Add("TYPE_MISMATCH", path,
			"The type (path '%s') of a field in the {reader} schema does not match with the {writer} schema: reader "+
				"type %s is not compatible with writer type %s",
			orRoot(path), reader.Kind, writer.Kind)
	}
}

func orRoot(path string) string {
	if path == "" {
		return "/"
	}
	return path
}

// isPromotable reports whether Avro converts values of the writer's kind to the reader's, such as int to long.
func isPromotable(writer, reader Kind) bool {
	switch reader {
	case Long:
		return writer == Int
	case Float:
		return writer == Int || writer == Long
	case Double:
		return writer == Int || writer == Long || writer == Float
	case Bytes:
		return writer == String
	case String:
		return writer == Bytes
	}
	return false
}

func (c comparison) compareReaderUnion(reader, writer *Schema, path string) {
	for _, branch := range reader.Branches {
		if c.CanRead(branch, writer) || c.IsTooComplex() {
			return
		}
	}

	// The rows of change events are optional records. What has changed in them says more than that the union has.
	for _, branch := range reader.Branches {
		if branch.Kind == Record && writer.Kind == Record && c.hasSameName(branch, writer) {
			c.Compare(branch, writer, path)
		}
	}
	c.Add("MISSING_UNION_BRANCH", path,
		"The {reader} schema is missing a type inside a union field at path '%s' in the {writer} schema: reader "+
			"union lacking writer type %s",
		orRoot(path), writer.Kind)
}

func (c comparison) compareSameKind(reader, writer *Schema, path string) {
	if reader.Kind.isNamed() && !c.hasSameName(reader, writer) {
		c.Add("NAME_MISMATCH", path+"/name",
			"The name of the schema has changed (path '%s/name'): the {reader} schema expects %s, the {writer} "+
				"schema has %s",
			path, reader.Name, writer.Name)
		return
	}

	switch reader.Kind {
	case Array:
		c.Compare(reader.Elem, writer.Elem, path+"/items")
	case Map:
		c.Compare(reader.Elem, writer.Elem, path+"/values")
	case Fixed:
		if reader.Size != writer.Size {
			c.Add("FIXED_SIZE_MISMATCH", path+"/size",
				"The size of FIXED type field at path '%s/size' in the {reader} schema does not match with the "+
					"{writer} schema: expected %d, found %d",
				path, reader.Size, writer.Size)
		}
	case Enum:
		c.compareSymbols(reader, writer, path)
	case Record:
		c.compareFields(reader, writer, path)
	}
}

func (c comparison) hasSameName(reader, writer *Schema) bool {
	_, readerName := splitName(reader.Name)
	_, writerName := splitName(writer.Name)
	return readerName == writerName || c.SpendOn(reader.Aliases...) && slices.Contains(reader.Aliases, writer.Name)
}

func (c comparison) compareSymbols(reader, writer *Schema, path string) {
	if reader.EnumDefault != "" || !c.SpendOn(reader.Symbols...) || !c.SpendOn(writer.Symbols...) {
		return
	}

	known := schemas.SetOf(reader.Symbols)
	var missing []string
	for _, symbol := range writer.Symbols {
		if !known[symbol] {
			missing = append(missing, symbol)
		}
	}

	if len(missing) > 0 {
		c.Add("MISSING_ENUM_SYMBOLS", path+"/symbols",
			"The {reader} schema is missing enum symbols %v at path '%s/symbols' in the {writer} schema",
			missing, path)
	}
}

func (c comparison) compareFields(reader, writer *Schema, path string) {
	byName := make(map[string]*Field, len(writer.Fields))
	for _, field := range writer.Fields {
		c.SpendOn(field.Name)
		byName[field.Name] = field
	}

	for i, field := range reader.Fields {
		if !c.SpendOn(path, field.Name) || !c.SpendOn(field.Aliases...) {
			return
		}

		fieldPath := fmt.Sprintf("%s/fields/%d", path, i)
		switch written := fieldsFor(field, byName); {
		case len(written) == 1:
			c.CompareField(field.Name, field.Type, written[0].Type, fieldPath+"/type")
		case len(written) > 1:
			c.Add("READER_FIELD_AMBIGUOUS", fieldPath,
				"The field '%s' at path '%s' in the {reader} schema has an alias that is another field in the "+
					"{writer} schema",
				field.Name, fieldPath)
		case field.Default == nil:
			c.Add("READER_FIELD_MISSING_DEFAULT_VALUE", fieldPath,
				"The field '%s' at path '%s' in the {reader} schema has no default value and is missing in the "+
					"{writer} schema",
				field.Name, fieldPath)
		}
	}
}

// fieldsFor returns the writer's fields from which a reader's field could be read, by its name and its aliases. Avro's
// Java library can read it only if there is exactly one.
func fieldsFor(reader *Field, written map[string]*Field) []*Field {
	var found []*Field
	for _, name := range append([]string{reader.Name}, reader.Aliases...) {
		if field := written[name]; field != nil {
			found = append(found, field)
		}
	}
	return found
}
