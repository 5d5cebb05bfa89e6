package jsonvalue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	connectapi "github.com/penstockio/penstock/connect-api"
)

const (
	anyName = "io.debezium.data.Json"

	// anyParameter marks a value of any type. A JSON column of a database lacks it, and is written as a string.
	anyParameter = "penstock.json.any"
)

// NewAny returns a builder for the schema of a value that can have any type. It is a string with the value's JSON.
func NewAny() *connectapi.Builder {
	return connectapi.NewSchema(connectapi.TypeString).Name(anyName).Parameter(anyParameter, "true").Optional()
}

// IsAny reports whether a schema comes from [NewAny].
func IsAny(s *connectapi.Schema) bool {
	if s.Name() != anyName {
		return false
	}
	_, ok := s.Parameter(anyParameter)
	return ok && s.Type() == connectapi.TypeString
}

// appendText appends a string, or the JSON in it if it stands for a value of any type.
func (f Format) appendText(dst []byte, s *connectapi.Schema, text []byte) ([]byte, error) {
	if !f.IsJSONSchema || !IsAny(s) {
		return appendString(dst, text, f.escapes()), nil
	}
	if !json.Valid(text) {
		return dst, fmt.Errorf("a text of %d bytes is not JSON, which a value of %s must be", len(text), anyName)
	}
	return append(dst, text...), nil
}

// anyValue reads a value of any type and returns its JSON. What is not UTF-8 becomes U+FFFD, as in strings.
func (p *Parser) anyValue() ([]byte, error) {
	if err := p.checkSyntax(); err != nil {
		return nil, err
	}

	text := p.rawValue()
	if !utf8.Valid(text) {
		text = bytes.ToValidUTF8(text, []byte("\ufffd"))
	}
	return text, nil
}

// checkSyntax checks the whole text, unless that was done before.
func (p *Parser) checkSyntax() error {
	if !p.isKnownValid && !json.Valid(p.src) {
		return p.syntaxError()
	}
	p.isKnownValid = true
	return nil
}

// rawValue reads a value of a text that is known to be valid, and returns its JSON.
func (p *Parser) rawValue() []byte {
	start := p.pos
	p.skipValue()
	return bytes.TrimSpace(p.src[start:p.pos])
}
