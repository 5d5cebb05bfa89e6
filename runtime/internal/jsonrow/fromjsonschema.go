package jsonrow

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/internal/schemasize"
	"github.com/penstockio/penstock/runtime/schemas/jsonschema"
)

// maxSchemaSize bounds the schemas of which a schema consists. A short text can describe very many by references.
const maxSchemaSize = 100_000

// ReadSchema returns the schema of Kafka Connect for a JSON Schema.
func ReadSchema(s *jsonschema.Schema) (*connectapi.Schema, error) {
	converted, _, err := ReadSchemaAndProperties(s)
	return converted, err
}

// ReadSchemaAndProperties is like [ReadSchema]. It also returns what a writer must know about the properties.
func ReadSchemaAndProperties(s *jsonschema.Schema) (*connectapi.Schema, jsonvalue.Properties, error) {
	timer := schemasize.StartTimer()
	defer timer.Stop()

	r := schemaReader{
		timer:      timer,
		texts:      jsonschema.NewTexts(s),
		known:      map[*compiler.Schema]keywords{},
		properties: jsonvalue.Properties{},
		defaults:   jsonvalue.Defaults{Format: jsonvalue.Format{IsJSONSchema: true}, MaxBytes: maxDefaultsBytes},
	}
	converted, err := r.schema(s.Root)
	if err != nil {
		return nil, nil, fmt.Errorf("reading a JSON Schema as one of Kafka Connect: %w", err)
	}
	return converted, r.properties, nil
}

// maxDefaultsBytes limits all defaults of a schema together.
const maxDefaultsBytes = 1 << 20

type schemaReader struct {
	texts      *jsonschema.Texts
	known      map[*compiler.Schema]keywords // of every schema that was added to a conjunction
	properties jsonvalue.Properties
	defaults   jsonvalue.Defaults
	open       []*compiler.Schema // what is being read, from the outermost to the innermost
	count      int
	pending    schemasize.Pending
	timer      *schemasize.Timer
}

// keywords are those that the compiler leaves out, or whose order it does not keep.
type keywords struct {
	Type       string
	Version    int32
	Parameters map[string]string
	Index      *int
	Default    json.RawMessage
	Properties json.RawMessage
	JSONType   json.RawMessage
}

// readKeywords adds the keywords of a schema to r.known. A schema that the reader has made itself has none.
func (r *schemaReader) readKeywords(s *compiler.Schema) error {
	if _, ok := r.known[s]; ok || s.Location == "" {
		return nil
	}
	text, err := r.texts.Of(s)
	if err != nil {
		return err
	}

	var members map[string]json.RawMessage // not a struct, whose fields would match regardless of case
	if s.Bool == nil {
		if err := json.Unmarshal(text, &members); err != nil {
			return err
		}
	}

	found := keywords{Default: members["default"], Properties: members["properties"], JSONType: members["type"]}
	for name, target := range map[string]any{
		typeKeyword:       &found.Type,
		versionKeyword:    &found.Version,
		parametersKeyword: &found.Parameters,
		indexKeyword:      &found.Index,
	} {
		if value, ok := members[name]; ok {
			if err := json.Unmarshal(value, target); err != nil {
				return fmt.Errorf("the keyword %s has a wrong type: %w", name, err)
			}
		}
	}
	r.known[s] = found
	return nil
}

func (r *schemaReader) schema(s *compiler.Schema) (*connectapi.Schema, error) {
	var c conjunction
	if err := r.add(&c, s); err != nil {
		return nil, err
	}
	return r.convert(s, c)
}

// convert returns the schema for s. c has everything that holds for its values.
func (r *schemaReader) convert(s *compiler.Schema, c conjunction) (*connectapi.Schema, error) {
	if slices.Contains(r.open, s) {
		return nil, errors.New("it contains itself, which schemas of Kafka Connect can't")
	}
	if len(r.open) > connectapi.MaxSchemaDepth {
		return nil, fmt.Errorf("it is nested deeper than %d", connectapi.MaxSchemaDepth)
	}
	r.open = append(r.open, s)
	defer func() { r.open = r.open[:len(r.open)-1] }()

	described := r.described(s, c)
	if c.isUnion() {
		return r.union(described, c)
	}

	builder, err := r.builder(c, r.known[described])
	if err != nil {
		return nil, err
	}
	if c.isOptional() {
		builder.Optional()
	}
	return r.build(builder, described)
}

// described returns the schema that gives the name, the default and the parameters. It is the one that a converter has
// written, or else the first that does more than lead to another one.
func (r *schemaReader) described(s *compiler.Schema, c conjunction) *compiler.Schema {
	for _, part := range c.schemas {
		if r.known[part].Type != "" {
			return part
		}
	}
	for range c.schemas { // references can form a circle
		parts := certainParts(s)
		if len(parts) != 1 || s.Types != nil || s.Properties != nil || s.Enum != nil {
			break
		}
		s = parts[0]
	}
	return s
}

// build completes a schema with the name, the default and the other annotations of s.
func (r *schemaReader) build(builder *connectapi.Builder, s *compiler.Schema) (*connectapi.Schema, error) {
	if err := r.timer.Check(); err != nil {
		return nil, err
	}

	plain, err := builder.Build()
	if err != nil {
		return nil, err
	}
	if plain.Name() == "" { // unions and values of any type are recognized by their names
		builder.Name(s.Title)
	}

	known := r.known[s]
	builder.Version(known.Version).Doc(s.Description).Parameters(known.Parameters)

	built, err := builder.Build()
	if err != nil || known.Default == nil || string(known.Default) == "null" {
		return built, err
	}
	encoded, err := r.defaults.Parse(built, known.Default)
	if err != nil {
		return nil, fmt.Errorf("the default of %s: %w", built, err)
	}
	return builder.BuildWithDefault(encoded)
}

// builder returns a builder that has the type and its parts.
func (r *schemaReader) builder(c conjunction, known keywords) (*connectapi.Builder, error) {
	types := c.valueTypes()
	switch len(types) {
	case 0:
		return jsonvalue.NewAny(), nil
	case 1:
		return r.typed(c, types[0], known)
	}

	order := string(known.JSONType)
	slices.SortStableFunc(types, func(a, b string) int { return strings.Index(order, a) - strings.Index(order, b) })

	var branches []*connectapi.Schema
	for _, name := range types {
		builder, err := r.typed(c, name, known)
		if err != nil {
			return nil, err
		}
		branch, err := builder.Build()
		if err != nil {
			return nil, err
		}
		branches = append(branches, branch)
	}
	return newUnion(branches), nil
}

func (r *schemaReader) typed(c conjunction, jsonType string, known keywords) (*connectapi.Builder, error) {
	values := c.values()
	switch {
	case jsonType == "array":
		return r.array(c, known)
	case jsonType == "object":
		return r.object(c, known)
	case jsonType == "string" && values != nil:
		return symbols(values), nil
	}

	builder, err := scalar(jsonType, known.Type)
	if err != nil || values == nil {
		return builder, err
	}

	var literals []string
	for _, value := range values {
		switch value.(type) {
		case bool, json.Number:
			literals = append(literals, fmt.Sprint(value))
		}
	}
	return builder.Parameter(jsonvalue.LiteralsParameter, strings.Join(literals, " ")), nil
}

// scalar returns the type for a JSON type. connectType says more, if the schema comes from Kafka Connect.
func scalar(jsonType, connectType string) (*connectapi.Builder, error) {
	byDefault := map[string]connectapi.Type{
		"boolean": connectapi.TypeBoolean,
		"integer": connectapi.TypeInt64,
		"number":  connectapi.TypeFloat64,
		"string":  connectapi.TypeString,
	}
	if connectType == "" || jsonType == "boolean" {
		return connectapi.NewSchema(byDefault[jsonType]), nil
	}
	t, ok := connectapi.ParseType(connectType)
	if !ok {
		return nil, fmt.Errorf("%s=%s is no type of Kafka Connect", typeKeyword, connectType)
	}
	return connectapi.NewSchema(t), nil
}

// symbols returns a string that has one of several values, which are kept as parameters.
func symbols(values []any) *connectapi.Builder {
	builder := connectapi.NewSchema(connectapi.TypeString).Parameter(enumParameter, "")
	for _, value := range values {
		if value == nil {
			value = nullSymbol
		}
		if symbol, ok := value.(string); ok {
			builder.Parameter(enumParameter+"."+symbol, symbol)
		}
	}
	return builder
}

// union returns a struct with a field for each alternative of the first choice, unless one schema does for all.
func (r *schemaReader) union(described *compiler.Schema, c conjunction) (*connectapi.Schema, error) {
	branches, isOptional, err := r.branches(c)
	if err != nil {
		return nil, err
	}
	if !c.choices[0].isExclusive {
		if branches, err = r.mergeBranches(c, branches); err != nil {
			return nil, err
		}
	}
	branches = slices.CompactFunc(branches, (*connectapi.Schema).Equal)

	var converted *connectapi.Schema
	switch {
	case len(branches) == 1:
		converted = branches[0]
	case len(branches) == 0 || slices.ContainsFunc(branches, jsonvalue.IsAny):
		converted, err = r.build(jsonvalue.NewAny(), described)
	default:
		converted, err = r.build(newUnion(branches), described)
	}
	if err != nil || !isOptional {
		return converted, err
	}
	return converted.AsOptional(), nil
}

// branches returns a schema for each alternative of the first choice that allows more than null.
func (r *schemaReader) branches(c conjunction) (branches []*connectapi.Schema, isOptional bool, err error) {
	defer r.pending.Restore(r.pending)
	for _, alternative := range c.choices[0].alternatives {
		r.count += len(c.schemas) - 1 // add checks the limit
		chosen := conjunction{schemas: slices.Clone(c.schemas), choices: slices.Clone(c.choices[1:])}
		if err := r.add(&chosen, alternative); err != nil {
			return nil, false, err
		}
		if _, isLimited := chosen.types(); isLimited && len(chosen.valueTypes()) == 0 {
			isOptional = isOptional || chosen.isOptional()
			continue
		}

		branch, err := r.convert(alternative, chosen)
		if err == nil {
			err = r.pending.Add(branch)
		}
		if err != nil {
			return nil, false, err
		}
		isOptional = isOptional || branch.Optional()
		branches = append(branches, branch)
	}
	return branches, isOptional, nil
}

// mergeBranches merges the branches of "anyOf" that a value can have at once. Several structs become one, because each
// of them would drop the properties of the others.
func (r *schemaReader) mergeBranches(c conjunction, branches []*connectapi.Schema) ([]*connectapi.Schema, error) {
	isOtherThanText := func(s *connectapi.Schema) bool {
		return s.Type() != connectapi.TypeString || jsonvalue.IsAny(s)
	}
	if len(branches) > 1 && !slices.ContainsFunc(branches, isOtherThanText) {
		return []*connectapi.Schema{connectapi.NewSchema(connectapi.TypeString).MustBuild()}, nil
	}

	others := slices.DeleteFunc(slices.Clone(branches), func(s *connectapi.Schema) bool {
		return s.Type() == connectapi.TypeStruct && s.Name() != jsonvalue.UnionName
	})
	if len(branches)-len(others) < 2 {
		return branches, nil
	}

	builder, err := r.structure(c)
	if err != nil {
		return nil, err
	}
	merged, err := builder.Build()
	return append(others, merged), err
}

func newUnion(branches []*connectapi.Schema) *connectapi.Builder {
	builder := connectapi.NewStruct(jsonvalue.UnionName)
	for i, branch := range branches {
		builder.Field(fmt.Sprintf("%s.field.%d", jsonvalue.UnionName, i), branch.AsOptional())
	}
	return builder
}

// array returns an array, or a map that a converter has written as one. The elements of a tuple can have any type.
func (r *schemaReader) array(c conjunction, known keywords) (*connectapi.Builder, error) {
	var declared []*compiler.Schema
	for _, s := range c.schemas {
		if items := itemsOf(s); items != nil {
			declared = append(declared, items)
		}
	}
	items := allOf(declared)

	if known.Type == mapType && items.Properties["key"] != nil && items.Properties["value"] != nil {
		keys, err := r.schema(items.Properties["key"])
		if err != nil {
			return nil, err
		}
		values, err := r.schema(items.Properties["value"])
		if err != nil {
			return nil, err
		}
		return connectapi.NewMap(keys, values), nil
	}

	elem, err := r.part(c, itemsOf)
	if err != nil {
		return nil, err
	}
	return connectapi.NewArray(elem), nil
}

// itemsOf returns the schema for all elements of an array, or nil.
func itemsOf(s *compiler.Schema) *compiler.Schema {
	if s.Items2020 != nil && len(s.PrefixItems) == 0 {
		return s.Items2020
	}
	items, _ := s.Items.(*compiler.Schema)
	return items
}

// part returns the schema of the elements of an array or of a map. find returns what one schema says of them, or nil.
func (r *schemaReader) part(c conjunction, find func(*compiler.Schema) *compiler.Schema) (*connectapi.Schema, error) {
	all, err := r.withPossible(c)
	if err != nil {
		return nil, err
	}

	var d declarations
	for i, s := range all {
		switch found := find(s); {
		case found == nil:
		case i < len(c.schemas):
			d.certain = append(d.certain, found)
		default:
			d.possible = append(d.possible, found)
		}
	}
	if len(d.certain) == 0 {
		return jsonvalue.NewAny().Build()
	}
	return r.schema(d.combined())
}
