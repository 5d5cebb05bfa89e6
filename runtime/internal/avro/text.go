package avro

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/runtime/schemas"
)

// Canonical returns the text that Avro's Java library writes for the schema.
func (s *Schema) Canonical() string {
	w := textWriter{written: map[*Schema]bool{}}
	w.schema(s, "")
	return w.String()
}

// Normalized returns Canonical with the properties sorted.
func (s *Schema) Normalized() string {
	w := textWriter{written: map[*Schema]bool{}, sortsProperties: true}
	w.schema(s, "")
	return w.String()
}

// Format implements [schemas.Parsed]. The form "resolved" defines the types of referenced schemas in the text.
func (s *Schema) Format(name string) (string, error) {
	w := textWriter{written: map[*Schema]bool{}, definesExternal: name == "resolved"}
	w.schema(s, "")
	return w.String(), nil
}

type textWriter struct {
	strings.Builder
	written         map[*Schema]bool // the named types that were defined already
	sortsProperties bool
	definesExternal bool
}

// schema writes a schema within a namespace.
func (w *textWriter) schema(s *Schema, namespace string) {
	isDefinedElsewhere := s.isExternal && !w.definesExternal

	switch {
	case s.Kind == Union:
		w.WriteByte('[')
		for i, branch := range s.Branches {
			if i > 0 {
				w.WriteByte(',')
			}
			w.schema(branch, namespace)
		}
		w.WriteByte(']')

	case s.Kind.isPrimitive() && len(s.Properties) == 0:
		w.quoted(string(s.Kind))

	case isDefinedElsewhere || w.written[s]:
		w.quoted(relativeName(s.Name, namespace))

	default:
		w.definition(s, namespace)
	}
}

// relativeName returns a name as it is written inside the enclosing namespace: without its own, if both are the same.
func relativeName(fullName, enclosing string) string {
	namespace, name := splitName(fullName)
	if namespace == enclosing && !Kind(name).isPrimitive() {
		return name
	}
	return fullName
}

func (w *textWriter) definition(s *Schema, namespace string) {
	typeName := string(s.Kind)
	if s.isError {
		typeName = "error"
	}
	w.WriteString(`{"type":`)
	w.quoted(typeName)

	inner := namespace
	if s.Kind.isNamed() {
		w.written[s] = true
		inner = w.name(s, namespace)
	}
	switch s.Kind {
	case Record:
		w.fields(s.Fields, inner)
	case Enum:
		w.WriteString(`,"symbols":`)
		w.list(s.Symbols)
		if s.EnumDefault != "" {
			w.attribute("default", s.EnumDefault)
		}
	case Fixed:
		w.WriteString(`,"size":` + strconv.Itoa(s.Size))
	case Array:
		w.WriteString(`,"items":`)
		w.schema(s.Elem, inner)
	case Map:
		w.WriteString(`,"values":`)
		w.schema(s.Elem, inner)
	}

	w.properties(s.Properties)
	if len(s.Aliases) > 0 {
		aliases := make([]string, len(s.Aliases))
		for i, alias := range s.Aliases {
			aliases[i] = relativeName(alias, inner)
		}
		w.WriteString(`,"aliases":`)
		w.list(aliases)
	}
	w.WriteByte('}')
}

// name writes the name and the documentation of a type, and returns the namespace within it.
func (w *textWriter) name(s *Schema, enclosing string) (namespace string) {
	namespace, name := splitName(s.Name)
	w.attribute("name", name)
	if namespace != enclosing {
		w.attribute("namespace", namespace)
	}
	if s.hasDoc {
		w.attribute("doc", s.Doc)
	}
	return namespace
}

func (w *textWriter) fields(fields []*Field, namespace string) {
	w.WriteString(`,"fields":[`)
	for i, f := range fields {
		if i > 0 {
			w.WriteByte(',')
		}

		w.WriteString(`{"name":`)
		w.quoted(f.Name)
		w.WriteString(`,"type":`)
		w.schema(f.Type, namespace)
		if f.hasDoc {
			w.attribute("doc", f.Doc)
		}
		if f.Default != nil {
			w.WriteString(`,"default":`)
			w.Write(f.Default)
		}
		if f.order != "" && !strings.EqualFold(f.order, "ascending") {
			w.attribute("order", strings.ToLower(f.order))
		}
		if len(f.Aliases) > 0 {
			w.WriteString(`,"aliases":`)
			w.list(f.Aliases)
		}
		w.properties(f.Properties)
		w.WriteByte('}')
	}
	w.WriteByte(']')
}

func (w *textWriter) properties(properties []Property) {
	if w.sortsProperties {
		properties = slices.SortedFunc(slices.Values(properties), func(a, b Property) int {
			return cmp.Compare(a.Name, b.Name)
		})
	}

	for _, p := range properties {
		w.WriteByte(',')
		w.quoted(p.Name)
		w.WriteByte(':')
		w.Write(p.Value)
	}
}

func (w *textWriter) attribute(name, value string) {
	w.WriteByte(',')
	w.quoted(name)
	w.WriteByte(':')
	w.quoted(value)
}

func (w *textWriter) list(texts []string) {
	w.WriteByte('[')
	for i, text := range texts {
		if i > 0 {
			w.WriteByte(',')
		}
		w.quoted(text)
	}
	w.WriteByte(']')
}

func (w *textWriter) quoted(text string) { w.Write(schemas.QuoteJSON(text)) }
