package document

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/internal/format/changeevent"
)

// Options are the settings that say how values are written.
type Options struct {
	DecimalsAsText bool
	CompactMaps    bool // maps with string keys become objects
	IsMapped       bool // fields get their types from schemas, and not from what Elasticsearch guesses
	Placeholders   changeevent.Placeholders
}

// Target is the index that documents are written to. The zero value is one of which nothing is known.
type Target struct {
	Index   string // as users know it
	Mapping mapping.Mapping
	Chosen  mapping.Chosen
}

// Encoder writes the documents of one schema, or those without one. It is not safe for concurrent use.
type Encoder struct {
	Fields []mapping.Field // none unless the schema is a struct

	// Renamed has the paths of the fields that have another one in the document. Without a struct it is of the last document.
	Renamed map[string]string

	// These belong to the last document.
	Conditions  []connectapi.Condition // of values that it does not have exactly
	Unavailable []string               // the fields of its row that have null in the place of a placeholder

	options Options
	index   string
	json    *table.JSONEncoder // nil without a schema
	names   *namer             // nil for a struct, whose names are settled
}

// NewEncoder returns the encoder for a schema, which may be nil. See [Options.Check].
func NewEncoder(schema *connectapi.Schema, options Options, target Target) *Encoder {
	e := &Encoder{Renamed: map[string]string{}, options: options, index: target.Index}
	b := newBuilder(e, target)
	if schema == nil || schema.Type() != connectapi.TypeStruct {
		e.names = b.names
	}
	if schema == nil {
		return e
	}

	t := table.TypeOf(schema)
	b.names.isMapped = options.IsMapped && e.names == nil
	e.Fields = b.adapt(t, place{field: target.Mapping}).Fields
	e.json = b.encoderOf(t)
	return e
}

// Check returns an error unless the values of a schema become objects, as documents must be. The schema may be nil.
func (o Options) Check(s *connectapi.Schema) error {
	if s == nil || s.Type() == connectapi.TypeMap && o.writesAsObject(s) {
		return nil
	}
	if s.Type() == connectapi.TypeStruct && (table.HasColumns(s) || table.TypeOf(s).Kind != table.Decimal) {
		return nil
	}
	return fmt.Errorf("a document must be an object, and the value is %s; wrap it with the transform HoistField, "+
		"or use JsonConverter if it is JSON text", s)
}

// writesAsObject reports whether a map becomes an object, and not an array of entries.
func (o Options) writesAsObject(m *connectapi.Schema) bool {
	return o.CompactMaps && m.Keys().Type() == connectapi.TypeString && !m.Keys().Optional()
}

// Encode returns a value as a document, in the memory of buffer. If the index can't hold it, the error is a *table.UnfitError.
func (e *Encoder) Encode(buffer []byte, v connectapi.Value) (document []byte, err error) {
	e.Conditions, e.Unavailable = e.Conditions[:0], e.Unavailable[:0]

	if e.json == nil {
		document, err = appendObject(buffer[:0], v.Encoded())
	} else {
		document, err = e.json.Append(buffer[:0], v)
		document = withLongEscapes(document)
	}

	switch {
	case err == nil && e.names != nil:
		return e.renameMembers(document), nil
	case err != nil && errors.Is(err, table.ErrNotFinite):
		return document, e.unfit("", table.Limits{OnlyFiniteNumbers: true}, err)
	}
	return document, err
}

// PathOf returns the path that a field of the record has in the document.
func (e *Encoder) PathOf(path string) string { return cmp.Or(e.Renamed[path], path) }

func (e *Encoder) unfit(column string, limits table.Limits, err error) error {
	return &table.UnfitError{Table: e.index, Column: column, Limits: limits, Err: err, KeepsKey: true}
}

// report notes that the document does not have the value of a field exactly. The text follows the name of the field.
func (e *Encoder) report(code, path, text string) {
	subject := connectapi.Subject{Table: e.index, Column: path}
	if n := len(e.Conditions); n == 0 || e.Conditions[n-1].Subject != subject { // an array may have many such values
		e.Conditions = append(e.Conditions, connectapi.Condition{
			Code:     code,
			Subject:  subject,
			Severity: connectapi.SeverityDataLoss,
			Message:  fmt.Sprintf("field %s of index %s %s", path, e.index, text),
		})
	}
}

// appendObject appends the text of a JSON object, on one line (I1).
func appendObject(dst, text []byte) ([]byte, error) {
	if trimmed := bytes.TrimLeft(text, " \t\r\n"); len(trimmed) == 0 || trimmed[0] != '{' {
		return dst, fmt.Errorf("a document must be a JSON object, and the value begins with %.1q; "+
			"wrap it with the transform HoistField", trimmed)
	}
	if bytes.IndexByte(text, '\n') >= 0 || bytes.IndexByte(text, '\r') >= 0 {
		return table.AppendCompactJSON(dst, connectapi.NewValue(nil, text))
	}

	if !json.Valid(text) {
		return dst, errors.New("the value is not valid JSON")
	}
	return append(dst, text...), nil
}

var longEscapes = strings.NewReplacer(`\\`, `\\`, `\b`, `\u0008`, `\f`, `\u000c`)

// withLongEscapes returns JSON without the escapes \b and \f. Elasticsearch stores the bytes of a document as they come,
// and those of a value stay the same in all releases.
func withLongEscapes(text []byte) []byte {
	hasEscapes := bytes.IndexByte(text, '\\') >= 0
	if hasEscapes && (bytes.Contains(text, []byte(`\b`)) || bytes.Contains(text, []byte(`\f`))) {
		return append(text[:0], longEscapes.Replace(string(text))...)
	}
	return text
}
