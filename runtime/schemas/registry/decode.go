package registry

import (
	"encoding/json"
	"errors"
	"fmt"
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
			v.Schema = value.Str
			if !strings.Contains(value.Raw, `\`) { // otherwise gjson has copied it already
				v.Schema = strings.Clone(v.Schema)
			}
		case "deleted":
			v.Deleted = value.Type == gjson.True
		}
		return err
	})
	return v, err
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
