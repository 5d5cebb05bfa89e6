// Package originals reads and writes the JSON in which a row keeps the values that its cells can't hold. Tables have it in the
// column _originals, and change events in a header.
//
// It is an object with a member for each such column. The member has the source's own text, or that text in base64 if some
// target's JSON could not hold it:
//
//	{"born":"1970-05-00","session":{"base64":"YQBi"}}
package originals

import (
	"bytes"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"
)

// Texts has the source's texts by the names of their columns.
type Texts map[string][]byte

// AppendJSON appends the object, with its members in the order of their names.
func (t Texts) AppendJSON(dst []byte) []byte {
	dst = append(dst, '{')
	for i, name := range slices.Sorted(maps.Keys(t)) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst, _ = jsontext.AppendQuote(dst, name) // an invalid byte in a name becomes U+FFFD
		dst = AppendText(append(dst, ':'), t[name])
	}
	return append(dst, '}')
}

// AppendText appends the JSON for one text.
func AppendText(dst, text []byte) []byte {
	if utf8.Valid(text) && bytes.IndexByte(text, 0) < 0 {
		dst, _ = jsontext.AppendQuote(dst, text) // it only fails for invalid UTF-8
		return dst
	}
	return append(base64.StdEncoding.AppendEncode(append(dst, `{"base64":"`...), text), `"}`...)
}

// Parse reads what AppendJSON has written, in any spelling that a target gives it.
func Parse(object []byte) (Texts, error) {
	var members map[string]member
	if err := json.Unmarshal(object, &members); err != nil {
		return nil, fmt.Errorf("reading the originals of a row: %w", err)
	}

	texts := make(Texts, len(members))
	for name, m := range members {
		texts[name] = m
	}
	return texts, nil
}

// member is a text in either of its two forms.
type member []byte

func (m *member) UnmarshalJSON(value []byte) (err error) {
	if jsontext.Value(value).Kind() == '"' {
		*m, err = jsontext.AppendUnquote([]byte{}, value)
		return err
	}

	var encoded struct {
		Text []byte `json:"base64"`
	}
	err = json.Unmarshal(value, &encoded)
	*m = encoded.Text
	return err
}
