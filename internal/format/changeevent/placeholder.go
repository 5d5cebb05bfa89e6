package changeevent

import (
	"bytes"
	"crypto/md5" //nolint:gosec // see PlaceholderUUID
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"uuid"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/internal/format/avroname"
)

// UnavailableHeader is the header in which our sources list the fields whose values they have left out, as a JSON array.
// Some types have no placeholder, and then nothing else tells such a value from a null or a zero.
const UnavailableHeader = "__penstock.unavailable"

// Unavailable returns the names in a record's [UnavailableHeader], or nil if it has none that can be read.
// value is the schema of the record's value, which may be nil.
func Unavailable(headers connectapi.Headers, value *connectapi.Schema) []string {
	if headers.Len() == 0 {
		return nil
	}

	header, _ := headers.Get(UnavailableHeader)
	if header.IsNull() {
		return nil
	}

	names := namesIn(header)
	if value != nil && value.Type() == connectapi.TypeStruct {
		useScrubbedNames(names, value)
	}
	return names
}

// useScrubbedNames replaces the names that a converter has changed for scrub.invalid.names.
func useScrubbedNames(names []string, row *connectapi.Schema) {
	if after, isFound := row.Field("after"); isFound && after.Schema.Type() == connectapi.TypeStruct {
		row = after.Schema
	}

	for i, name := range names {
		if row.FieldIndex(name) >= 0 {
			continue
		}
		scrubbed := avroname.Scrub(name)
		if row.FieldIndex(scrubbed) < 0 {
			scrubbed = "x" + scrubbed // in Protobuf, if the first character was replaced
		}
		if row.FieldIndex(scrubbed) >= 0 {
			names[i] = scrubbed
		}
	}
}

// namesIn returns the names in a header. The header converter may have parsed its JSON, or left it as text or bytes.
func namesIn(header connectapi.Value) (names []string) {
	if s := header.Schema(); s != nil && s.Type() == connectapi.TypeArray {
		in := header.Reader()
		for count := in.Block(s); count > 0 && in.Err() == nil; count-- {
			name, _ := in.Value(s.Elem()).AppendText(nil) // without a text, it names no field
			names = append(names, string(name))
		}
		return names
	}

	text, err := header.AppendText(nil)
	if err != nil || json.Unmarshal(text, &names) != nil {
		return nil
	}
	return names
}

// Placeholders are the values that stand for one which the source has left out. The first is the plain text.
type Placeholders [][]byte

// uuidSize is the length of the text of a UUID.
const uuidSize = 36

// PlaceholdersOf returns a placeholder, and the texts that it becomes in a column of bytes: by binary.handling.mode,
// or in JSON without a schema. The last two are what it becomes in an hstore that is sent as JSON, and its UUID.
// As in the sources, a setting with the prefix hex: is read as hexadecimal bytes.
func PlaceholdersOf(setting string) Placeholders {
	plain := []byte(setting)
	if digits, isHex := strings.CutPrefix(setting, "hex:"); isHex {
		if decoded, err := hex.DecodeString(digits); err == nil {
			plain = decoded
		}
	}
	if len(plain) == 0 {
		return nil
	}

	forms := Placeholders{plain, hex.AppendEncode(nil, plain), base64.StdEncoding.AppendEncode(nil, plain)}
	text := bytes.ToValidUTF8(plain, []byte("\uFFFD"))
	for _, form := range [][]byte{base64.URLEncoding.AppendEncode(nil, plain), text} {
		if !forms.Has(form) {
			forms = append(forms, form)
		}
	}
	return append(forms, fmt.Appendf(nil, "{%q:%[1]q}", text), []byte(PlaceholderUUID(string(plain)).String()))
}

// PlaceholderUUID returns what Debezium makes of a placeholder in an array of UUIDs, by Java's nameUUIDFromBytes.
func PlaceholderUUID(text string) uuid.UUID {
	id := uuid.UUID(md5.Sum([]byte(text)))          //nolint:gosec // it protects nothing
	id[6], id[8] = id[6]&0x0f|0x30, id[8]&0x3f|0x80 // the version and the variant
	return id
}

// Has reports whether a value is one of the placeholders.
func (p Placeholders) Has(value []byte) bool {
	return slices.ContainsFunc(p, func(form []byte) bool { return bytes.Equal(value, form) })
}

// MayHaveSize reports whether a placeholder can take so many bytes in a value with a schema, or in JSON.
func (p Placeholders) MayHaveSize(size int) bool {
	return len(p) > 0 && size >= min(len(p[0]), uuidSize) && size <= 6*len(p[0])+2*uuidSize
}

// Match reports whether a value with a schema stands for one that the source has left out. Debezium puts the
// placeholder into an array or a map as its only element, and into an array of integers byte by byte.
func (p Placeholders) Match(v connectapi.Value) bool {
	if !p.MayHaveSize(len(v.Encoded())) {
		return false
	}

	schema, in := v.Schema(), v.Reader()
	switch schema.Type() {
	case connectapi.TypeString, connectapi.TypeBytes:
		return p.Has(v.Encoded())
	case connectapi.TypeMap:
		return in.Block(schema) == 1 && p.Has(in.Value(schema.Keys()).Encoded())
	case connectapi.TypeArray:
		count := in.Block(schema)
		if first := in; count == 1 && p.Has(first.Value(schema.Elem()).Encoded()) {
			return true
		}
		return count == len(p[0]) && !slices.ContainsFunc(p[0], func(b byte) bool {
			n, err := in.Value(schema.Elem()).Int64()
			return err != nil || n != int64(b)
		})
	}
	return false
}

// MatchJSON is Match for JSON.
func (p Placeholders) MatchJSON(text string) bool {
	var value any
	if !p.MayHaveSize(len(text)) || json.Unmarshal([]byte(text), &value) != nil {
		return false
	}

	switch value := value.(type) {
	case []any:
		isSameByte := func(element any, b byte) bool { return element == float64(b) }
		return len(value) == 1 && (p.hasText(value[0]) || p.hasEntry(value[0])) || slices.EqualFunc(value, p[0], isSameByte)
	case map[string]any:
		for key, element := range value {
			return len(value) == 1 && p.hasText(key) && p.hasText(element)
		}
	}
	return p.hasText(value)
}

func (p Placeholders) hasText(value any) bool {
	text, isText := value.(string)
	return isText && p.Has([]byte(text))
}

// hasEntry reports whether a value is the entry of a map with the placeholder, as an object with a key and a value.
func (p Placeholders) hasEntry(value any) bool {
	entry, _ := value.(map[string]any)
	return len(entry) == 2 && p.hasText(entry["key"]) && p.hasText(entry["value"])
}
