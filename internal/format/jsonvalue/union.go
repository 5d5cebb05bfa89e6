package jsonvalue

import (
	"errors"
	"fmt"

	connectapi "github.com/penstockio/penstock/connect-api"
)

func (f Format) isUnion(s *connectapi.Schema) bool { return f.IsJSONSchema && s.Name() == UnionName }

// appendUnion appends the value of the field that has one.
func (f Format) appendUnion(dst []byte, s *connectapi.Schema, r *connectapi.Reader) (_ []byte, err error) {
	hasValue := false
	for _, field := range s.Fields() {
		switch {
		case field.Schema.Optional() && !r.Union():
		case hasValue:
			r.SkipPresent(field.Schema)
		default:
			hasValue = true
			if dst, err = f.appendPresent(dst, field.Schema, r); err != nil {
				return dst, err
			}
		}
	}
	if !hasValue {
		dst = append(dst, "null"...)
	}
	return dst, r.Err()
}

// union reads a value as a struct of which one field is not null: the one that fits the value best.
func (p *Parser) union(dst []byte, s *connectapi.Schema) ([]byte, error) {
	if err := p.checkSyntax(); err != nil {
		return dst, err
	}

	start := p.pos
	trial := projection{parser: p}
	chosen, err := trial.union(s)
	if err != nil {
		return dst, err
	}
	p.pos = start

	fields := s.Fields()
	for i := range fields {
		if !fields[i].Schema.Optional() {
			return dst, errors.New("all fields of " + UnionName + " must be optional")
		}
		if i != chosen {
			dst = connectapi.AppendNull(dst)
			continue
		}
		dst = connectapi.AppendNotNull(dst)
		if dst, err = p.present(dst, fields[i].Schema); err != nil {
			return dst, err
		}
	}
	return dst, nil
}

// union copies a value with the first of the fields that lose the least of it, and returns the index of that field.
// Each field is tried once, so nested unions take no exponential time.
func (c *projection) union(s *connectapi.Schema) (chosen int, err error) {
	p := c.parser
	start, end := p.pos, p.pos
	chosen = -1

	var best projection
	for i, field := range s.Fields() {
		p.pos = start
		trial := projection{parser: p, properties: c.properties, outerSize: c.outerSize + len(c.text) + len(best.text)}
		if err = trial.present(field.Schema); err != nil {
			continue
		}
		if chosen < 0 || trial.losses < best.losses {
			chosen, best, end = i, trial, p.pos
		}
		if best.losses == 0 {
			break
		}
	}

	p.pos = end
	if chosen < 0 {
		return 0, fmt.Errorf("%s fits none of the alternatives in its schema", describe(p.rawValue()))
	}
	c.text = append(c.text, best.text...)
	c.losses += best.losses
	return chosen, nil
}

// entry reads an entry of a map whose keys are no strings. It is an object with a key and a value, which is encoded like a
// struct.
func (p *Parser) entry(dst []byte, s *connectapi.Schema) ([]byte, error) {
	entry, err := p.entrySchema(s)
	if err != nil {
		return dst, err
	}
	p.skipSpace()
	return p.structure(dst, entry)
}

// entrySchema returns the struct that the entries of a map look like.
func (p *Parser) entrySchema(s *connectapi.Schema) (*connectapi.Schema, error) {
	entry := p.entries[s]
	if entry == nil {
		var err error
		entry, err = connectapi.NewStruct("").Field("key", s.Keys()).Field("value", s.Elem()).Build()
		if err != nil {
			return nil, err
		}
		if p.entries == nil {
			p.entries = map[*connectapi.Schema]*connectapi.Schema{}
		}
		p.entries[s] = entry
	}
	return entry, nil
}
