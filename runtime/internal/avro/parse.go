package avro

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/runtime/schemas"
)

// maxDepth bounds how deep schemas are nested.
const maxDepth = 200

// Parse parses a schema. Dependencies are schemas whose types the text may use by name; each may use those before it.
func Parse(text string, dependencies []schemas.Dependency) (*Schema, error) {
	p := &parser{types: map[string]*Schema{}}
	for _, d := range dependencies {
		if _, err := p.parseText(d.Text); err != nil {
			return nil, fmt.Errorf("the referenced schema %s: %w", d.Name, err)
		}
	}
	for _, s := range p.types {
		s.isExternal = true
	}
	return p.parseText(text)
}

type parser struct {
	types     map[string]*Schema // by their full names
	depth     int
	namesSize int // bytes of all names and aliases
}

// checkName returns an error if a name is too long, alone or together with those before it.
func (p *parser) checkName(name string) error {
	p.namesSize += len(name)
	switch {
	case len(name) > schemas.MaxNameSize:
		return fmt.Errorf("a name has more than %d letters: %.60s…", schemas.MaxNameSize, name)
	case p.namesSize > schemas.MaxNamesSize:
		return fmt.Errorf("its names have more than %d MB together", schemas.MaxNamesSize>>20)
	}
	return nil
}

func (p *parser) parseText(text string) (*Schema, error) {
	trimmed := strings.TrimSpace(text)
	if !json.Valid([]byte(trimmed)) {
		if isName(trimmed) { // Java's parser accepts the name of a type without quotes, too
			return p.named(trimmed, "")
		}
		var value json.RawMessage
		return nil, fmt.Errorf("it is not JSON: %w", json.Unmarshal([]byte(trimmed), &value))
	}

	compact, err := schemas.CompactJSON([]byte(trimmed))
	if err != nil {
		return nil, err
	}
	return p.schema(compact, "")
}

// schema parses a schema within a namespace. Each enclosing type adds to an error and so copies it. Therefore errors
// quote only the beginning of a text.
func (p *parser) schema(text json.RawMessage, namespace string) (*Schema, error) {
	p.depth++
	defer func() { p.depth-- }()
	if p.depth > maxDepth {
		return nil, fmt.Errorf("it is nested deeper than %d", maxDepth)
	}

	switch text[0] {
	case '"':
		var name string
		if err := json.Unmarshal(text, &name); err != nil {
			return nil, err
		}
		return p.named(name, namespace)
	case '[':
		return p.union(text, namespace)
	case '{':
		attributes, err := parseObject(text)
		if err != nil {
			return nil, err
		}
		return p.object(attributes, namespace)
	}
	return nil, fmt.Errorf("a schema must be a name, an array or an object, not %.40s", text)
}

// named returns a primitive type, or one that was defined before.
func (p *parser) named(name, namespace string) (*Schema, error) {
	if Kind(name).isPrimitive() {
		return &Schema{Kind: Kind(name)}, nil
	}
	if s := p.types[joinName(namespace, name)]; s != nil {
		return s, nil
	}
	if s := p.types[name]; s != nil {
		return s, nil
	}
	return nil, fmt.Errorf("the type %.200q is not defined", joinName(namespace, name))
}

func (p *parser) union(text json.RawMessage, namespace string) (*Schema, error) {
	union := &Schema{Kind: Union}
	seen := map[string]bool{}
	for _, part := range schemas.SplitJSON(text) {
		branch, err := p.schema(part, namespace)
		if err != nil {
			return nil, err
		}
		if branch.Kind == Union {
			return nil, errors.New("a union can't directly contain another one")
		}

		name := branch.branchName()
		if seen[name] {
			return nil, fmt.Errorf("a union has the type %s twice", name)
		}
		seen[name] = true
		union.Branches = append(union.Branches, branch)
	}
	return union, nil
}

// branchName returns the name that distinguishes a schema from the other branches of a union.
func (s *Schema) branchName() string {
	if s.Kind.isNamed() {
		return s.Name
	}
	return string(s.Kind)
}

// object parses a schema that is a JSON object.
func (p *parser) object(attributes object, namespace string) (*Schema, error) {
	typeText := attributes.get("type")
	if typeText == nil {
		return nil, errors.New(`an object without "type"`)
	}
	if typeText[0] != '"' { // such as {"type": {"type": "int"}}
		return p.schema(typeText, namespace)
	}

	typeName, err := attributes.text("type")
	if err != nil {
		return nil, err
	}

	s := &Schema{Kind: Kind(typeName)}
	switch {
	case s.Kind.isPrimitive():
	case typeName == "error":
		s.Kind, s.isError = Record, true
	case s.Kind == Array, s.Kind == Map:
		part := "items"
		if s.Kind == Map {
			part = "values"
		}

		text := attributes.get(part)
		if text == nil {
			return nil, fmt.Errorf("a type %s without %q", s.Kind, part)
		}
		if s.Elem, err = p.schema(text, namespace); err != nil {
			return nil, err
		}
	case s.Kind.isNamed():
	default:
		return p.named(typeName, namespace)
	}

	if s.Kind.isNamed() {
		err = p.define(s, attributes, namespace)
	}
	s.Properties = attributes.others(schemaAttributes(s.Kind))
	return s, err
}

// schemaAttributes returns the attributes that Avro defines. All others are kept as properties.
func schemaAttributes(k Kind) []string {
	names := []string{"type", "name", "namespace", "doc", "aliases", "fields", "symbols", "size", "items", "values"}
	if k == Enum {
		names = append(names, "default")
	}
	return names
}

// define parses a record, enum or fixed type. It registers the name first, so that a record can refer to itself.
func (p *parser) define(s *Schema, attributes object, namespace string) (err error) {
	if s.Name, err = typeName(s.Kind, attributes, namespace); err != nil {
		return err
	}
	if err := p.checkName(s.Name); err != nil {
		return err
	}
	if known := p.types[s.Name]; known != nil {
		return fmt.Errorf("the type %s is defined twice", s.Name)
	}
	p.types[s.Name] = s

	ownNamespace, _ := splitName(s.Name)
	if s.Doc, err = attributes.text("doc"); err != nil {
		return err
	}

	s.hasDoc = attributes.has("doc")
	if s.Aliases, err = attributes.list("aliases"); err != nil {
		return err
	}
	for i, alias := range s.Aliases {
		s.Aliases[i] = joinName(ownNamespace, alias)
		if err := p.checkName(s.Aliases[i]); err != nil {
			return err
		}
	}

	switch s.Kind {
	case Record:
		err = p.fields(s, attributes, ownNamespace)
	case Enum:
		err = s.symbols(attributes)
	case Fixed:
		if err = json.Unmarshal(attributes.get("size"), &s.Size); err != nil || s.Size < 0 {
			err = errors.New(`"size" must be a positive number`)
		}
	}

	if err != nil {
		return fmt.Errorf("%s %.100s: %w", s.Kind, s.Name, err)
	}
	return nil
}

// typeName returns the full name of a type that is defined within a namespace.
func typeName(k Kind, attributes object, namespace string) (string, error) {
	name, err := attributes.text("name")
	if err != nil {
		return "", err
	}
	if name == "" {
		return "", fmt.Errorf("a type %s without a name", k)
	}
	if attributes.has("namespace") {
		if namespace, err = attributes.text("namespace"); err != nil {
			return "", err
		}
	}

	fullName := joinName(namespace, name)
	for part := range strings.SplitSeq(fullName, ".") {
		if !isName(part) {
			return "", nameError(fullName)
		}
	}
	if Kind(fullName).isPrimitive() {
		return "", fmt.Errorf("a type can't have the name %q, which is a type of Avro's", fullName)
	}
	return fullName, nil
}

func nameError(name string) error {
	return fmt.Errorf("the name %.200q is not possible in Avro: names have only ASCII letters, digits and _, "+
		"and begin with no digit", name)
}

func isName(s string) bool {
	for i, c := range []byte(s) {
		isLetter := c == '_' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z'
		isDigit := c >= '0' && c <= '9'
		if !isLetter && (!isDigit || i == 0) {
			return false
		}
	}
	return s != ""
}

func (p *parser) fields(s *Schema, attributes object, namespace string) error {
	array := attributes.get("fields")
	if array == nil || array[0] != '[' {
		return errors.New(`"fields" must be an array`)
	}

	s.fieldsByName = map[string]*Field{}
	for i, text := range schemas.SplitJSON(array) {
		field, err := p.field(text, namespace)
		if err != nil {
			return fmt.Errorf("field %d: %w", i+1, err)
		}
		if s.fieldsByName[field.Name] != nil {
			return fmt.Errorf("the field %s is there twice", field.Name)
		}

		s.Fields = append(s.Fields, field)
		s.fieldsByName[field.Name] = field
		if field.Default == nil {
			s.requiredFields++
		}
	}
	return nil
}

func (p *parser) field(text json.RawMessage, namespace string) (*Field, error) {
	attributes, err := parseObject(text)
	if err != nil {
		return nil, err
	}

	f := &Field{
		hasDoc:     attributes.has("doc"),
		Default:    attributes.get("default"),
		Properties: attributes.others([]string{"name", "type", "doc", "default", "order", "aliases"}),
	}
	if f.Name, err = attributes.text("name"); err != nil {
		return nil, err
	}
	if !isName(f.Name) {
		return nil, nameError(f.Name)
	}
	if err := p.checkName(f.Name); err != nil {
		return nil, err
	}
	if f.Doc, err = attributes.text("doc"); err != nil {
		return nil, err
	}
	if f.order, err = attributes.text("order"); err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"", "ascending", "descending", "ignore"}, strings.ToLower(f.order)) {
		return nil, fmt.Errorf("%s: the order must be ascending, descending or ignore, not %.40s", f.Name, f.order)
	}
	if f.Aliases, err = attributes.list("aliases"); err != nil {
		return nil, err
	}

	typeText := attributes.get("type")
	if typeText == nil {
		return nil, fmt.Errorf("the field %s has no type", f.Name)
	}
	if f.Type, err = p.schema(typeText, namespace); err != nil {
		return nil, fmt.Errorf("%.100s: %w", f.Name, err)
	}
	return f, nil
}

func (s *Schema) symbols(attributes object) (err error) {
	if s.Symbols, err = attributes.list("symbols"); err != nil {
		return err
	}
	if s.Symbols == nil {
		return errors.New(`"symbols" must be an array`)
	}

	seen := map[string]bool{}
	for _, symbol := range s.Symbols {
		if !isName(symbol) {
			return nameError(symbol)
		}
		if seen[symbol] {
			return fmt.Errorf("the symbol %.200s is there twice", symbol)
		}
		seen[symbol] = true
	}

	if s.EnumDefault, err = attributes.text("default"); err != nil {
		return err
	}
	if s.EnumDefault != "" && !seen[s.EnumDefault] {
		return fmt.Errorf("the default %.200s is no symbol", s.EnumDefault)
	}
	return nil
}

// object is a JSON object whose members keep their order.
type object []Property

func parseObject(text json.RawMessage) (object, error) {
	if text[0] != '{' {
		return nil, fmt.Errorf("an object is expected, not %.40s", text)
	}

	var members object
	for pair := range slices.Chunk(schemas.SplitJSON(text), 2) {
		member := Property{Value: pair[1]}
		if err := json.Unmarshal(pair[0], &member.Name); err != nil {
			return nil, err
		}
		members = append(members, member)
	}
	return members, nil
}

// get returns a member, or nil. The last one counts if there are several.
func (o object) get(name string) json.RawMessage {
	for _, member := range slices.Backward(o) {
		if member.Name == name {
			return member.Value
		}
	}
	return nil
}

// has reports whether there is a member that is not null.
func (o object) has(name string) bool {
	value := o.get(name)
	return value != nil && string(value) != "null"
}

// text returns a member that must be a string, or "" if there is none.
func (o object) text(name string) (string, error) {
	if !o.has(name) {
		return "", nil
	}
	value := o.get(name)
	var text string
	if err := json.Unmarshal(value, &text); err != nil || value[0] != '"' {
		return "", fmt.Errorf("%q must be a string, not %.40s", name, value)
	}
	return text, nil
}

// list returns a member that must be an array of strings, or nil if there is none.
func (o object) list(name string) ([]string, error) {
	value := o.get(name)
	if value == nil {
		return nil, nil
	}
	var texts []string
	if err := json.Unmarshal(value, &texts); err != nil {
		return nil, fmt.Errorf("%q must be an array of strings, not %.40s", name, value)
	}
	return texts, nil
}

// others returns the members whose names are not listed.
func (o object) others(names []string) []Property {
	var others []Property
	for _, member := range o {
		if !slices.Contains(names, member.Name) {
			others = append(others, member)
		}
	}
	return others
}
