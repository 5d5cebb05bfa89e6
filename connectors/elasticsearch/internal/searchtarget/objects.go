package searchtarget

import (
	"bytes"
	"encoding/json"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// A flattened field indexes all members of an object as keywords of one field. So they don't count toward the limit on fields, and a
// member may have another type in each row. But it refuses the whole document for a value that is no object, and for some objects.
// Such values are wrapped (I3, I4):
//
//	{"_value": [1, 2]}       a value that is no object, or an object that looks wrapped
//	{"_text": ["{\"…", "…"]} JSON that the field would refuse, as text in pieces
const (
	valueMember = "_value"
	textMember  = "_text"
)

const (
	maxObjectDepth = 18     // the field allows 20 levels, and a wrapper takes one
	maxMemberBytes = 256    // of a name
	maxStringBytes = 24_000 // with its path, a string is a term of Lucene, which may have 32,766 bytes
	maxNumberBytes = 100
)

// objectWriter returns what writes JSON, maps and structs as objects.
func objectWriter(t *table.Type) table.AppendFunc {
	if t.Kind == table.JSON {
		return func(dst []byte, v connectapi.Value) ([]byte, error) { return appendObject(dst, v.Encoded()), nil }
	}

	var text []byte
	usual := table.NewJSONEncoder(t, table.JSONOptions{DecimalsAsText: true})
	return func(dst []byte, v connectapi.Value) (_ []byte, err error) {
		text, err = usual.Append(text[:0], v)
		return appendObject(dst, text), err
	}
}

// appendObject appends a text that should be JSON as an object which a flattened field takes.
func appendObject(dst, text []byte) []byte {
	var compact bytes.Buffer
	if !utf8.Valid(text) || json.Compact(&compact, text) != nil {
		return appendPieces(dst, text)
	}

	switch value := gjson.ParseBytes(compact.Bytes()); {
	case !isFlattenable(value, 1):
		return appendPieces(dst, text)
	case value.IsObject() && !value.Get(valueMember).Exists() && !value.Get(textMember).Exists():
		return append(dst, compact.Bytes()...)
	}
	return append(append(append(dst, `{"`+valueMember+`":`...), compact.Bytes()...), '}')
}

func appendPieces(dst, text []byte) []byte {
	dst = append(dst, `{"`+textMember+`":[`...)
	for len(text) > maxStringBytes {
		end := maxStringBytes
		for end > maxStringBytes-utf8.UTFMax && !utf8.RuneStart(text[end]) {
			end--
		}
		dst, text = append(jsonvalue.AppendString(dst, text[:end]), ','), text[end:]
	}
	return append(jsonvalue.AppendString(dst, text), "]}"...)
}

// isFlattenable reports whether a server takes a value at a depth, and keeps it as it is when it parses the _source again.
func isFlattenable(value gjson.Result, depth int) bool {
	switch {
	case value.Type == gjson.String:
		return len(value.Str) <= maxStringBytes
	case value.Type == gjson.Number:
		return len(value.Raw) <= maxNumberBytes && table.IsFinite(value.Num)
	case value.Type != gjson.JSON:
		return true
	case depth > maxObjectDepth:
		return false
	}

	isTaken, isObject, names := true, value.IsObject(), map[string]bool{}
	value.ForEach(func(name, member gjson.Result) bool {
		isTaken = (!isObject || isMemberName(name.Str) && !names[name.Str]) && isFlattenable(member, depth+1)
		names[name.Str] = true
		return isTaken
	})
	return isTaken
}

// isMemberName reports whether all servers take a name. Some read its dots as a path, whose parts must not be blank.
func isMemberName(name string) bool {
	for part := range strings.SplitSeq(name, ".") {
		if strings.TrimSpace(part) == "" {
			return false
		}
	}
	return len(name) <= maxMemberBytes && !strings.Contains(name, "\x00")
}

// unwrapObject is the reverse of appendObject.
func unwrapObject(object []byte) []byte {
	var members map[string]json.RawMessage
	if json.Unmarshal(object, &members) != nil || len(members) != 1 {
		return object
	}

	var pieces []string
	if value, isWrapped := members[valueMember]; isWrapped {
		return value
	} else if json.Unmarshal(members[textMember], &pieces) == nil {
		return []byte(strings.Join(pieces, ""))
	}
	return object
}
