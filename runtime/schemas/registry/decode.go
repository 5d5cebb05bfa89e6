package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unsafe"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/runtime/schemas"
)

// Nearly all records of the topic are schemas, and decoding them is most of what a start takes. So keys and schemas are
// decoded member by member, which is several times as fast as encoding/json.

func decodeKey(text []byte) (key recordKey, err error) {
	err = eachMember(text, func(name string, value gjson.Result) (err error) {
		switch name {
		case "keytype":
			key.Type = strings.Clone(value.Str)
		case "subject":
			key.Subject = strings.Clone(value.Str)
		case "version":
			key.Version, err = strconv.Atoi(value.Raw)
		}
		return err
	})
	return key, err
}

// decodeSchemaValue decodes all but the subject, which the key has. Its strings don't keep the whole text in memory.
func decodeSchemaValue(text []byte) (v schemaValue, err error) {
	v.Schema, text = cutSchema(text)
	err = eachMember(text, func(name string, value gjson.Result) (err error) {
		switch name {
		case "version":
			v.Version, err = strconv.Atoi(value.Raw)
		case "id":
			v.ID, err = strconv.Atoi(value.Raw)
		case "guid":
			v.GUID = strings.Clone(value.Str)
		case "md5":
			v.MD5 = strings.Clone(value.Str)
		case "schemaType":
			v.Type = schemas.Type(strings.Clone(value.Str))
		case "references":
			var references []schemas.Reference
			err = json.Unmarshal([]byte(value.Raw), &references)
			v.References = references
		case "metadata":
			v.Metadata = json.RawMessage(value.Raw)
		case "ruleSet":
			v.RuleSet = json.RawMessage(value.Raw)
		case "schemaTags":
			v.SchemaTags = json.RawMessage(value.Raw)
		case "schema":
			v.Schema = strings.Clone(value.Str)
		case "deleted":
			v.Deleted = value.Type == gjson.True
		}
		return err
	})
	return v, err
}

// unescaped maps the character after a backslash to what the two stand for, or to 0 if that is not simple.
var unescaped = [256]byte{'"': '"', '\\': '\\', '/': '/', 'n': '\n', 'r': '\r', 't': '\t'}

// cutSchema returns the member "schema" of a JSON object, and the object without it. The schema is most of a record and
// full of escaped quotes; gjson would go over it three times. If anything is unusual, the object is returned whole.
func cutSchema(object []byte) (schema string, rest []byte) {
	before, text, found := bytes.Cut(object, []byte(`,"schema":"`))
	if !found || bytes.LastIndexByte(before, '{') != 0 { // it could be a member of a nested object
		return "", object
	}

	var room [2048]byte
	decoded := slices.Grow(room[:0], len(text))[:len(text)]
	for i, n := 0, 0; i < len(text)-1; i, n = i+1, n+1 {
		c := text[i]
		switch c {
		case '"':
			return string(decoded[:n]), slices.Concat(before, text[i+1:])
		case '\\':
			i++
			if c = unescaped[text[i]]; c == 0 {
				return "", object
			}
		}
		decoded[n] = c
	}
	return "", object
}

// eachMember calls decode for the members of a JSON object that are not null. Their strings share the memory of text,
// so decode has to copy what it keeps.
func eachMember(text []byte, decode func(name string, value gjson.Result) error) (err error) {
	const maxShallowSize = 64 << 10 // encoding/json checks longer texts, because it limits how deep they are nested
	isValid := gjson.ValidBytes
	if len(text) > maxShallowSize {
		isValid = json.Valid
	}

	object := gjson.Parse(unsafe.String(unsafe.SliceData(text), len(text))) //nolint:gosec // see above
	if !object.IsObject() || !isValid(text) {
		return errors.New("it is no JSON object")
	}

	for name, value := range object.ForEach {
		if value.Type == gjson.Null {
			continue
		}
		if err := decode(name.Str, value); err != nil {
			return fmt.Errorf("member %s: %w", name.Str, err)
		}
	}
	return nil
}
