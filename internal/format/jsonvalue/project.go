package jsonvalue

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	// EnumParameter marks a string that has one of several values. Each of them is a parameter with this prefix.
	EnumParameter = "io.confluent.connect.json.Enum"

	// LiteralsParameter has the values that a number or a boolean can have, separated by spaces.
	LiteralsParameter = "penstock.json.literals"

	// exactDigits is how many digits a float64 always keeps.
	exactDigits = 15
)

// Property holds whether a member may be missing and whether it may be null. JSON Schema has a rule for each, while
// Kafka Connect has only "optional".
type Property struct{ IsRequired, RefusesNull bool }

// Properties has the properties of a JSON Schema by the schemas of their fields.
type Properties map[*connectapi.Schema]Property

// Project appends a JSON text without the members that a schema does not have. It returns an error if the rest does
// not fit the schema. Numbers and strings are copied as they are. properties must not be nil.
func (p *Parser) Project(dst []byte, s *connectapi.Schema, properties Properties, text []byte) ([]byte, error) {
	p.src, p.pos, p.isKnownValid = text, 0, false
	defer p.forgetText()

	if err := p.checkSyntax(); err != nil {
		return dst, err
	}

	c := projection{parser: p, properties: properties, text: dst}
	err := c.value(s)
	return c.text, err
}

// projection copies the parts of a valid JSON text that a schema has.
type projection struct {
	parser     *Parser
	properties Properties // nil if the copy only serves to choose a field of a union for reading
	text       []byte     // the copy
	outerSize  int        // of the copies that wait for this one, which tries a field of a union
	losses     int        // members that were left out, and values that a float would change
}

func (c *projection) value(s *connectapi.Schema) error {
	if c.parser.skipSpace(); !c.parser.literal("null") {
		return c.present(s)
	}

	isReadAsDefault := c.properties == nil && s.HasDefault()
	if !s.Optional() && !isReadAsDefault {
		return unexpectedNull(s)
	}
	c.text = append(c.text, "null"...)
	return nil
}

// present copies a value that is not null.
func (c *projection) present(s *connectapi.Schema) error {
	switch s.Type() {
	case connectapi.TypeStruct:
		if c.parser.Format.isUnion(s) {
			_, err := c.union(s)
			return err
		}
		return c.object(s)
	case connectapi.TypeArray:
		return c.array(s, s.Elem())
	case connectapi.TypeMap:
		if c.parser.Format.isObject(s) {
			return c.object(s)
		}
		entry, err := c.parser.entrySchema(s)
		if err != nil {
			return err
		}
		return c.array(s, entry)
	}
	return c.scalar(s)
}

func (c *projection) scalar(s *connectapi.Schema) error {
	p := c.parser
	start := p.pos
	if _, err := p.present(nil, s); err != nil {
		return err
	}

	text := p.src[start:p.pos]
	if !isAllowed(s, text) {
		return fmt.Errorf("%s is not among the values that its schema allows", describe(text))
	}

	if s.Type() == connectapi.TypeFloat32 || s.Type() == connectapi.TypeFloat64 {
		isLongInteger := len(text) > exactDigits && !bytes.ContainsAny(text, ".eE")
		if isLongInteger || text[0] == '"' {
			c.losses++
		}
	}
	c.text = append(c.text, text...)
	return nil
}

// isAllowed reports whether the JSON of a scalar agrees with the "enum" or "const" of its schema, if there is one.
func isAllowed(s *connectapi.Schema, text []byte) bool {
	if _, ok := s.Parameter(EnumParameter); ok && s.Type() == connectapi.TypeString && text[0] == '"' {
		symbol, _ := appendUnescaped([]byte(EnumParameter+"."), text[1:len(text)-1])
		_, ok = s.Parameter(string(symbol))
		return ok
	}

	literals, ok := s.Parameter(LiteralsParameter)
	return !ok || slices.ContainsFunc(strings.Fields(literals), func(literal string) bool {
		allowed, allowedErr := strconv.ParseFloat(literal, 64)
		number, err := strconv.ParseFloat(string(text), 64)
		if allowedErr != nil || err != nil {
			return literal == string(text)
		}
		return allowed == number
	})
}

func (c *projection) array(s, elem *connectapi.Schema) error {
	p := c.parser
	if !p.symbol('[') {
		return p.mismatch(s)
	}

	c.text = append(c.text, '[')
	for i := 0; !p.symbol(']'); i++ {
		if p.symbol(',') {
			c.text = append(c.text, ',')
		}
		if err := c.value(elem); err != nil {
			return fmt.Errorf("element %d: %w", i, err)
		}
	}
	c.text = append(c.text, ']')
	return nil
}

// object copies a struct, or a map whose keys are strings.
func (c *projection) object(s *connectapi.Schema) error {
	p := c.parser
	if !p.symbol('{') {
		return p.mismatch(s)
	}

	c.text = append(c.text, '{')
	isPresent := make([]bool, len(s.Fields()))
	for ; !p.symbol('}'); p.symbol(',') {
		key, err := p.string()
		if err != nil {
			return err
		}
		name := string(key)
		p.symbol(':')

		member := s.Elem() // nil for a struct
		if field, ok := s.Field(name); ok {
			member, isPresent[field.Index] = field.Schema, true
		}
		if err := c.member(name, member); err != nil {
			return fmt.Errorf("field %s: %w", name, err)
		}
	}

	for i, field := range s.Fields() {
		if isPresent[i] {
			continue
		}
		if err := c.missing(field); err != nil {
			return err
		}
	}
	c.text = append(c.text, '}')
	return nil
}

// member copies a member. It leaves out one whose schema is nil, and a null for a property that can only be missing.
func (c *projection) member(name string, s *connectapi.Schema) error {
	if s == nil {
		if string(c.parser.rawValue()) != "null" {
			c.losses++
		}
		return nil
	}
	if c.parser.skipSpace(); s.Optional() && c.properties[s].RefusesNull && c.parser.literal("null") {
		return nil
	}

	c.name(name)
	return c.value(s)
}

// missing writes the default or null for a field without a member, if its property is required.
func (c *projection) missing(field connectapi.Field) (err error) {
	s := field.Schema
	if !s.Optional() && !s.HasDefault() {
		return fmt.Errorf("field %s is missing, and has no default", field.Name)
	}

	if c.properties[s].IsRequired {
		if c.parser.Format.isTooLong(c.outerSize + len(c.text)) {
			return c.parser.Format.tooLongError()
		}
		c.name(field.Name)
		format := Format{IsJSONSchema: true, NumericDecimals: c.parser.Format.NumericDecimals}
		c.text, err = format.Append(c.text, connectapi.NewValue(s, s.EncodedDefault()))
	}
	return err
}

// name begins a member.
func (c *projection) name(name string) {
	if c.text[len(c.text)-1] != '{' {
		c.text = append(c.text, ',')
	}
	c.text = append(AppendString(c.text, name), ':')
}
