package debezium

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/avroname"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
	"github.com/penstockio/penstock/runtime/budget"
	"github.com/penstockio/penstock/runtime/transform/internal/smt"
)

const (
	// maxExpandedSize limits an expanded payload. Each object in an array gets the fields of all others.
	maxExpandedSize = 32 << 20

	// maxSchemaBytes limits the estimated memory of one schema.
	maxSchemaBytes = 16 << 20
	bytesPerSchema = 256
)

var errTooComplex = errors.New("it is nested too deeply or has too many different names")

// expander turns JSON into a value with a schema, which it infers. All of its parts are optional.
type expander struct {
	cfg    outboxConfig
	parser jsonvalue.Parser
	buffer smt.Buffer

	// known has earlier schemas by their fingerprints. Equal schemas must be the same pointer, or the caches of later
	// transforms and of converters would miss for every record.
	known         map[uint64]*connectapi.Schema
	knownMemory   *budget.Cache
	inferredBytes int // of the current schema
}

// node is a parsed JSON value.
type node struct {
	typ      connectapi.Type // TypeBytes stands for null
	text     []byte
	name     string // of a member
	children []node // members or elements
}

func (n node) isNull() bool { return n.typ == connectapi.TypeBytes }

func newExpander(cfg outboxConfig) *expander {
	e := &expander{cfg: cfg, known: map[uint64]*connectapi.Schema{}}
	e.knownMemory = cfg.Account.NewCache(func() { e.known = map[uint64]*connectapi.Schema{} })
	return e
}

func (e *expander) expand(text []byte) (connectapi.Value, error) {
	if text[0] != '{' && text[0] != '[' {
		return connectapi.Value{}, errors.New("it is no JSON object or array")
	}
	if err := jsonvalue.CheckValues(text); err != nil {
		return connectapi.Value{}, err
	}
	defer func() { e.parser = jsonvalue.Parser{} }() // which refers to the text

	root, err := e.parse(text, 0)
	if err != nil {
		return connectapi.Value{}, err
	}

	e.inferredBytes = 0
	s, err := e.infer(e.cfg.Payload, []node{root})
	if s == nil {
		return connectapi.Value{}, cmp.Or(err, errors.New("it is an array without values"))
	}

	data, err := e.appendContent(e.buffer.Take(), s, root)
	return connectapi.NewValue(e.remember(s), e.buffer.Keep(data)), err
}

func (e *expander) remember(s *connectapi.Schema) *connectapi.Schema {
	if known := e.known[s.Fingerprint()]; s.Equal(known) {
		return known
	}

	e.knownMemory.Grow(e.inferredBytes)
	e.known[s.Fingerprint()] = s
	return s
}

func (e *expander) parse(text []byte, depth int) (node, error) {
	n := node{typ: typeOfJSON(text), text: text}
	if n.typ.Primitive() {
		return n, nil
	}
	if depth >= connectapi.MaxSchemaDepth {
		return n, errTooComplex
	}

	members, err := e.split(text)
	if err != nil {
		return n, errors.New("it is not valid JSON") // the cause would bring the payload into the log
	}
	n.children = make([]node, 0, len(members))
	for _, member := range members {
		child, err := e.parse(member.Value, depth+1)
		if err != nil {
			return n, err
		}
		child.name = avroname.Adjust(e.cfg.FieldNames, member.Name)
		n.children = append(n.children, child)
	}
	return n, nil
}

// split returns the members of an object, or the elements of an array.
func (e *expander) split(text []byte) ([]jsonvalue.Member, error) {
	if text[0] == '{' {
		return e.parser.Members(text)
	}
	return e.parser.Elements(text)
}

func typeOfJSON(text []byte) connectapi.Type {
	switch text[0] {
	case '{':
		return connectapi.TypeStruct
	case '[':
		return connectapi.TypeArray
	case '"':
		return connectapi.TypeString
	case 't', 'f':
		return connectapi.TypeBoolean
	case 'n':
		return connectapi.TypeBytes
	}

	switch n, err := strconv.ParseInt(string(text), 10, 64); {
	case err != nil:
		return connectapi.TypeFloat64
	case n != int64(int32(n)):
		return connectapi.TypeInt64
	}
	return connectapi.TypeInt32
}

var primitiveSchemas = map[connectapi.Type]*connectapi.Schema{
	connectapi.TypeInt32:   connectapi.OptionalInt32Schema,
	connectapi.TypeInt64:   connectapi.OptionalInt64Schema,
	connectapi.TypeFloat64: connectapi.OptionalFloat64Schema,
	connectapi.TypeBoolean: connectapi.OptionalBooleanSchema,
	connectapi.TypeString:  connectapi.OptionalStringSchema,
}

// infer returns the schema for all values at one path. It returns nil if they are left out, as empty arrays are.
func (e *expander) infer(path string, values []node) (*connectapi.Schema, error) {
	if e.inferredBytes += bytesPerSchema + len(path); e.inferredBytes > maxSchemaBytes {
		return nil, errTooComplex
	}

	merged, ok := merge(values)
	switch {
	case !ok:
		return nil, fmt.Errorf("%.200s has values of different types", path)
	case merged.isNull() && len(values) > 0 && e.cfg.OnJSONNull == "optional_bytes":
		return connectapi.OptionalBytesSchema, nil
	case merged.isNull():
		return nil, nil
	case merged.typ == connectapi.TypeStruct:
		return e.inferStruct(path, merged.children)
	case merged.typ.Primitive():
		return primitiveSchemas[merged.typ], nil
	}

	element, err := e.infer(path, merged.children)
	if element == nil && err == nil && len(merged.children) > 0 {
		err = fmt.Errorf("the array %.200s has only nulls or empty arrays, which tell no type", path)
	}
	if element == nil {
		return nil, err
	}
	return connectapi.NewArray(element).Optional().Build()
}

// merge returns a node with the type that fits all values, and with all their children.
func merge(values []node) (merged node, ok bool) {
	merged.typ = connectapi.TypeBytes
	for _, v := range values {
		switch wider := max(merged.typ, v.typ); {
		case v.isNull(), v.typ == merged.typ:
		case merged.isNull():
			merged.typ = v.typ
		case wider <= connectapi.TypeFloat64: // both are numbers
			merged.typ = wider
		default:
			return merged, false
		}
		merged.children = append(merged.children, v.children...)
	}
	return merged, true
}

func (e *expander) inferStruct(path string, members []node) (*connectapi.Schema, error) {
	var names []string
	values := map[string][]node{}
	for _, member := range members {
		if values[member.name] == nil {
			names = append(names, member.name)
		}
		values[member.name] = append(values[member.name], member)
	}

	s := connectapi.NewStruct(path).Optional()
	for _, name := range names {
		field, err := e.infer(path+"."+name, values[name])
		if err != nil {
			return nil, err
		}
		if field != nil {
			s.Field(name, field)
		}
	}
	return s.Build()
}

// appendContent appends a struct or an array that is not null.
func (e *expander) appendContent(dst []byte, s *connectapi.Schema, n node) (_ []byte, err error) {
	if s.Type() == connectapi.TypeArray {
		if len(n.children) > 0 {
			dst = connectapi.AppendBlock(dst, len(n.children))
		}
		for i := range n.children {
			if dst, err = e.appendNested(dst, s.Elem(), &n.children[i]); err != nil {
				return nil, err
			}
		}
		return connectapi.AppendEnd(dst), nil
	}

	members := make([]*node, len(s.Fields()))
	for i, member := range n.children {
		if index := s.FieldIndex(member.name); index >= 0 {
			members[index] = &n.children[i]
		}
	}
	for i, f := range s.Fields() {
		if dst, err = e.appendNested(dst, f.Schema, members[i]); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// appendNested appends a field or an element. n is nil for a missing member.
func (e *expander) appendNested(dst []byte, s *connectapi.Schema, n *node) ([]byte, error) {
	switch {
	case len(dst) > maxExpandedSize:
		return nil, errTooComplex
	case n == nil || n.isNull():
		return connectapi.AppendNull(dst), nil
	case !s.Type().Primitive():
		return e.appendContent(connectapi.AppendNotNull(dst), s, *n)
	}

	if s.Type() == connectapi.TypeFloat64 && !isExactAsFloat(n.text) {
		return nil, errors.New("it has an integer that would lose digits as a float64")
	}

	data, err := e.parser.Parse([]byte{}, s, n.text)
	if err != nil {
		return nil, err
	}
	return connectapi.AppendNested(dst, connectapi.NewValue(s, data))
}

// isExactAsFloat reports whether a JSON number has a fraction or an exponent, or is an integer that a float64 holds.
// Fractions are rounded as in Debezium.
func isExactAsFloat(number []byte) bool {
	if bytes.ContainsAny(number, ".eE") {
		return true
	}
	value, err := strconv.ParseFloat(string(number), 64)
	return err == nil && strconv.FormatFloat(value, 'f', 0, 64) == string(number)
}
