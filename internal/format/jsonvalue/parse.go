package jsonvalue

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// Parser reads JSON into encoded values. It keeps its memory for the next value, so it is not safe for concurrent use.
type Parser struct {
	Format Format

	// RefusesUndeclared makes a member that is no field of its struct an [UndeclaredError], unless it is null. Otherwise it is ignored.
	RefusesUndeclared bool

	src          []byte
	pos          int  // in src
	isKnownValid bool // src was checked as a whole, so that values can be skipped without looking at them closely
	isUnordered  bool // an object in src did not have exactly the fields of its struct, in their order

	valueStarts []int  // in src, for the fields of the structs that unorderedStruct reads at present
	scratch     []byte // a decoded string
	binary      []byte // decoded base64, or a decimal

	entries map[*connectapi.Schema]*connectapi.Schema // the structs that entries of a map look like, by the map's schema
}

// UndeclaredError is the error for a member that a schema does not have.
type UndeclaredError struct{ Name string }

func (e *UndeclaredError) Error() string {
	return fmt.Sprintf("the schema does not declare the member %.100q", e.Name)
}

// Parse appends the encoded value for a JSON text to dst, and returns the extended slice. It returns nil for null.
func (p *Parser) Parse(dst []byte, s *connectapi.Schema, text []byte) ([]byte, error) {
	p.src, p.pos, p.isKnownValid, p.isUnordered = text, 0, false, false
	p.valueStarts = p.valueStarts[:0]
	defer p.forgetText()

	encoded, err := p.whole(dst, s)
	if err != nil {
		return nil, err
	}
	if p.skipSpace(); p.pos < len(p.src) {
		return nil, p.syntaxError()
	}
	return encoded, nil
}

// maxKeptBuffer is the size up to which a parser uses a buffer again. A converter may have a parser for each schema.
const maxKeptBuffer = 16 << 10

// forgetText lets go of the last text, which may point into a large fetch, and of the buffers that it has made large.
func (p *Parser) forgetText() {
	p.src = nil
	if cap(p.scratch) > maxKeptBuffer || cap(p.binary) > maxKeptBuffer {
		p.scratch, p.binary = nil, nil
	}
}

// whole reads a value that is not part of another one. The encodings of these differ, see package connectapi.
func (p *Parser) whole(dst []byte, s *connectapi.Schema) ([]byte, error) {
	if p.skipSpace(); p.literal("null") {
		switch {
		case s.HasDefault() && p.Format.NullsToDefaults:
			return append(dst, s.EncodedDefault()...), nil
		case s.Optional(), s.HasDefault():
			return nil, nil
		}
		return nil, unexpectedNull(s)
	}

	if s.Type() == connectapi.TypeString || s.Type() == connectapi.TypeBytes {
		b, err := p.stringOrBytes(s)
		return append(dst, b...), err
	}
	return p.present(dst, s)
}

func unexpectedNull(s *connectapi.Schema) error {
	return fmt.Errorf("null for %s, which is not optional", s)
}

// part reads a value that is part of another one.
func (p *Parser) part(dst []byte, s *connectapi.Schema) ([]byte, error) {
	if p.Format.isTooLong(len(dst)) {
		return dst, p.Format.tooLongError()
	}
	if p.skipSpace(); p.literal("null") {
		return p.null(dst, s)
	}
	if s.Optional() {
		dst = connectapi.AppendNotNull(dst)
	}
	return p.present(dst, s)
}

// null appends a null that is part of another value, or the default that stands for it.
func (p *Parser) null(dst []byte, s *connectapi.Schema) ([]byte, error) {
	isDefault := s.HasDefault() && (p.Format.NullsToDefaults || !s.Optional())
	switch {
	case p.Format.isTooLong(len(dst)):
		return dst, p.Format.tooLongError()
	case isDefault:
		return connectapi.AppendNested(dst, connectapi.NewValue(s, s.EncodedDefault()))
	case s.Optional():
		return connectapi.AppendNull(dst), nil
	}
	return dst, unexpectedNull(s)
}

// present reads a value that is not null.
func (p *Parser) present(dst []byte, s *connectapi.Schema) ([]byte, error) {
	switch s.Type() {
	case connectapi.TypeInt8, connectapi.TypeInt16, connectapi.TypeInt32, connectapi.TypeInt64:
		n, err := p.integer(s)
		return connectapi.AppendInt(dst, n), err
	case connectapi.TypeFloat32:
		n, err := p.float(s, 32)
		return connectapi.AppendFloat32(dst, float32(n)), err
	case connectapi.TypeFloat64:
		n, err := p.float(s, 64)
		return connectapi.AppendFloat64(dst, n), err
	case connectapi.TypeBoolean:
		if p.literal("true") {
			return connectapi.AppendBool(dst, true), nil
		}
		if p.literal("false") {
			return connectapi.AppendBool(dst, false), nil
		}
		return dst, p.mismatch(s)
	case connectapi.TypeString, connectapi.TypeBytes:
		b, err := p.stringOrBytes(s)
		return connectapi.AppendBytes(dst, b), err
	case connectapi.TypeStruct:
		if p.Format.isUnion(s) {
			return p.union(dst, s)
		}
		return p.structure(dst, s)
	case connectapi.TypeArray:
		return p.list(dst, '[', ']', s, func(dst []byte) ([]byte, error) { return p.part(dst, s.Elem()) })
	case connectapi.TypeMap:
		if p.Format.isObject(s) && !p.hasPairsOfEarlierVersion(s) {
			return p.list(dst, '{', '}', s, func(dst []byte) ([]byte, error) { return p.member(dst, s) })
		}
		if p.Format.IsJSONSchema {
			return p.list(dst, '[', ']', s, func(dst []byte) ([]byte, error) { return p.entry(dst, s) })
		}
		return p.list(dst, '[', ']', s, func(dst []byte) ([]byte, error) { return p.pair(dst, s) })
	}
	return dst, p.mismatch(s)
}

// structure reads a struct. Whoever writes JSON from the same schema writes the members in the order of the fields, so
// that is tried first. Once that has failed it is not tried again: nested structs would double the work on each level.
func (p *Parser) structure(dst []byte, s *connectapi.Schema) (_ []byte, err error) {
	start, encodedStart := p.pos, len(dst)
	plan := p.Format.plan(s)
	if encoded, length := plan.lastRead.Next(p.src[p.pos:]); length > 0 {
		p.pos += length
		return append(dst, encoded...), nil
	}
	if !p.symbol('{') {
		return dst, p.mismatch(s)
	}

	fields := s.Fields()
	for i := range fields {
		isNext := p.literal(plan.prefixes[i]) || p.spacedName(i, fields[i].Name)
		if !isNext || p.isUnordered {
			p.pos = start
			return p.unorderedStruct(dst[:encodedStart], s)
		}
		if dst, err = p.part(dst, fields[i].Schema); err != nil {
			return dst, fmt.Errorf("field %s: %w", fields[i].Name, err)
		}
	}

	if !p.symbol('}') { // there are more members
		p.pos = start
		return p.unorderedStruct(dst[:encodedStart], s)
	}
	plan.lastRead.Remember(p.src[start:p.pos], dst[encodedStart:])
	return dst, nil
}

// unorderedStruct reads a struct whose members are in any order. Fields without a member are null.
func (p *Parser) unorderedStruct(dst []byte, s *connectapi.Schema) (_ []byte, err error) {
	if !p.isKnownValid && !json.Valid(p.src) {
		return dst, p.syntaxError()
	}
	p.isKnownValid = true
	p.isUnordered = true

	// Find where the value of each field begins.
	fields := s.Fields()
	first := len(p.valueStarts)
	defer func() { p.valueStarts = p.valueStarts[:first] }()
	for range fields {
		p.valueStarts = append(p.valueStarts, -1)
	}
	for p.symbol('{'); !p.symbol('}'); p.symbol(',') {
		p.skipSpace()
		name, err := p.string()
		if err != nil {
			return dst, err
		}
		p.symbol(':')
		if i := s.FieldIndex(string(name)); i >= 0 {
			p.valueStarts[first+i] = p.pos // the last one counts if a name comes twice
		} else if p.RefusesUndeclared && !p.isNullNext() {
			return dst, &UndeclaredError{string(name)}
		}
		p.skipValue()
	}
	end := p.pos

	for i := range fields {
		p.pos = p.valueStarts[first+i]
		if p.pos < 0 {
			dst, err = p.null(dst, fields[i].Schema)
		} else {
			dst, err = p.part(dst, fields[i].Schema)
		}
		if err != nil {
			return dst, fmt.Errorf("field %s: %w", fields[i].Name, err)
		}
	}
	p.pos = end
	return dst, nil
}

func (p *Parser) isNullNext() bool {
	p.skipSpace()
	return bytes.HasPrefix(p.src[p.pos:], []byte("null"))
}

// list reads an array or a map. read reads one element.
func (p *Parser) list(
	dst []byte, open, end byte, s *connectapi.Schema, read func(dst []byte) ([]byte, error),
) (_ []byte, err error) {
	if !p.symbol(open) {
		return dst, p.mismatch(s)
	}
	if p.symbol(end) {
		return connectapi.AppendEnd(dst), nil
	}

	// The number of elements comes first, but is known only in the end.
	start, count := len(dst), 0
	for {
		if dst, err = read(dst); err != nil {
			return dst, fmt.Errorf("element %d: %w", count, err)
		}
		count++
		if p.symbol(end) {
			break
		}
		if !p.symbol(',') {
			return dst, p.syntaxError()
		}
	}
	dst = slices.Insert(dst, start, connectapi.AppendBlock(nil, count)...)
	return connectapi.AppendEnd(dst), nil
}

// member reads an entry of a map whose keys are strings.
func (p *Parser) member(dst []byte, s *connectapi.Schema) ([]byte, error) {
	p.skipSpace()
	key, err := p.string()
	if err != nil {
		return dst, err
	}
	if s.Keys().Optional() {
		dst = connectapi.AppendNotNull(dst)
	}
	dst = connectapi.AppendBytes(dst, key)
	if !p.symbol(':') {
		return dst, p.syntaxError()
	}
	return p.part(dst, s.Elem())
}

// hasPairsOfEarlierVersion reports whether a map with optional strings as its keys follows as an array of pairs.
// Earlier versions of Penstock wrote that, and topics may still hold it.
func (p *Parser) hasPairsOfEarlierVersion(s *connectapi.Schema) bool {
	p.skipSpace()
	return s.Keys().Optional() && p.pos < len(p.src) && p.src[p.pos] == '['
}

// pair reads an entry of any other map, which is an array of its key and its value.
func (p *Parser) pair(dst []byte, s *connectapi.Schema) (_ []byte, err error) {
	if !p.symbol('[') {
		return dst, p.mismatch(s)
	}
	if dst, err = p.part(dst, s.Keys()); err != nil {
		return dst, fmt.Errorf("its key: %w", err)
	}
	if !p.symbol(',') {
		return dst, p.mismatch(s)
	}
	if dst, err = p.part(dst, s.Elem()); err != nil {
		return dst, err
	}
	if !p.symbol(']') {
		return dst, p.mismatch(s)
	}
	return dst, nil
}

// Member is a member of a JSON object.
type Member struct {
	Name  string
	Value []byte
	Start int // of the value in the text
}

// Members returns the members of a JSON object, in their order. It returns nil if the text is valid, but no object.
// More than [MaxValues] are an error.
func (p *Parser) Members(text []byte) ([]Member, error) { return p.split(text, '{', '}') }

// Elements is like [Parser.Members] for an array. Its members have no names.
func (p *Parser) Elements(text []byte) ([]Member, error) { return p.split(text, '[', ']') }

func (p *Parser) split(text []byte, open, end byte) ([]Member, error) {
	p.src, p.pos, p.isKnownValid = text, 0, true
	defer p.forgetText()

	if !json.Valid(text) {
		return nil, p.syntaxError()
	}
	if !p.symbol(open) {
		return nil, nil
	}

	members := []Member{}
	for ; !p.symbol(end); p.symbol(',') {
		if len(members) == MaxValues {
			return nil, ErrTooManyValues
		}

		var member Member
		if open == '{' {
			name, err := p.string()
			if err != nil {
				return nil, err
			}
			member.Name = string(name)
			p.symbol(':')
			p.skipSpace()
		}

		member.Start = p.pos
		p.skipValue()
		member.Value = bytes.TrimRight(text[member.Start:p.pos], " \t\r\n")
		members = append(members, member)
	}
	return members, nil
}

func (p *Parser) skipSpace() {
	for p.pos < len(p.src) {
		switch p.src[p.pos] {
		case ' ', '\t', '\n', '\r':
			p.pos++
		default:
			return
		}
	}
}

// symbol skips space and then a symbol, if that is next.
func (p *Parser) symbol(c byte) bool {
	p.skipSpace()
	if p.pos < len(p.src) && p.src[p.pos] == c {
		p.pos++
		return true
	}
	return false
}

// literal skips a literal such as null, if that is next.
func (p *Parser) literal(text string) bool {
	rest := p.src[p.pos:]
	if len(rest) < len(text) || string(rest[:len(text)]) != text {
		return false
	}
	p.pos += len(text)
	return true
}

// spacedName skips what comes before the value of the field at an index, with any white space in it, if that is next.
// It does not recognize names with escapes.
func (p *Parser) spacedName(index int, name string) bool {
	if index > 0 && !p.symbol(',') {
		return false
	}

	p.skipSpace()
	rest := p.src[p.pos:]
	hasName := len(rest) >= len(name)+2 && rest[0] == '"' && rest[len(name)+1] == '"' && string(rest[1:len(name)+1]) == name
	if !hasName || strings.IndexByte(name, '\\') >= 0 {
		return false
	}
	p.pos += len(name) + 2
	return p.symbol(':')
}

// skipValue skips a value of a text that is known to be valid.
func (p *Parser) skipValue() {
	p.skipSpace()
	for depth := 0; p.pos < len(p.src); {
		switch p.src[p.pos] {
		case '"':
			p.skipString()
		case '{', '[':
			depth++
			p.pos++
		case '}', ']':
			if depth == 0 {
				return
			}
			depth--
			p.pos++
		case ',':
			if depth == 0 {
				return
			}
			p.pos++
		default:
			p.pos++
		}
	}
}

// skipString skips a string of a text that is known to be valid.
func (p *Parser) skipString() {
	for p.pos++; p.pos < len(p.src) && p.src[p.pos] != '"'; p.pos++ {
		if p.src[p.pos] == '\\' {
			p.pos++
		}
	}
	p.pos++
}

// syntaxError returns an error that names the place where the text is not JSON.
func (p *Parser) syntaxError() error {
	var text json.RawMessage
	var syntax *json.SyntaxError
	if err := json.Unmarshal(p.src, &text); errors.As(err, &syntax) {
		return fmt.Errorf("it is not JSON: %w at byte %d", syntax, syntax.Offset)
	}
	return fmt.Errorf("it is not JSON at byte %d", p.pos)
}

// describe returns a JSON value for an error. An object or an array may be a whole record, which errors must not show.
func describe(value []byte) string {
	switch value = bytes.TrimSpace(value); {
	case bytes.HasPrefix(value, []byte("{")):
		return "an object"
	case bytes.HasPrefix(value, []byte("[")):
		return "an array"
	}
	return fmt.Sprintf("%.60s", value)
}

// mismatch returns the error for a value that does not fit a schema.
func (p *Parser) mismatch(s *connectapi.Schema) error {
	if !p.isKnownValid && !json.Valid(p.src) {
		return p.syntaxError()
	}
	p.isKnownValid = true

	start := p.pos
	p.skipValue()
	value := bytes.TrimSpace(p.src[start:p.pos])
	p.pos = start
	return fmt.Errorf("%s is no value of %s", describe(value), s)
}
