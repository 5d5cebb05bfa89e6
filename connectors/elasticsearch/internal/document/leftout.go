package document

import (
	"slices"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/internal/format/changeevent"
)

// LeftOut recognizes the members of a JSON object whose values the source has left out.
type LeftOut struct {
	Placeholders changeevent.Placeholders
	Names        []string // of the fields that the record's header lists
	IsEnvelope   bool     // the object is an envelope, so the names are those of its member after
}

// has reports whether the value of a member was left out.
func (l LeftOut) has(name, member gjson.Result) bool {
	return !l.IsEnvelope && slices.Contains(l.Names, name.Str) || l.Placeholders.MatchJSON(member.Raw)
}

// within returns what recognizes the members of a member.
func (l LeftOut) within(name gjson.Result) LeftOut {
	switch {
	case l.IsEnvelope && name.Str == "after":
		return LeftOut{Placeholders: l.Placeholders, Names: l.Names}
	case l.IsEnvelope && name.Str == "before": // the document has no values for it
		return LeftOut{}
	}
	return LeftOut{Placeholders: l.Placeholders}
}

// IsIn reports whether a value was left out anywhere within a JSON value.
func (l LeftOut) IsIn(value gjson.Result) bool {
	if value.Type != gjson.JSON {
		return false
	}

	for name, member := range value.ForEach {
		if l.has(name, member) || l.within(name).IsIn(member) {
			return true
		}
	}
	return false
}

// AppendWithout appends a JSON value without the members that were left out. Arrays stay as they are, because an update can
// only replace them as a whole.
func (l LeftOut) AppendWithout(dst []byte, value gjson.Result) []byte {
	if !value.IsObject() {
		return append(dst, value.Raw...)
	}

	dst = append(dst, '{')
	for name, member := range value.ForEach {
		if !l.has(name, member) {
			dst = l.within(name).AppendWithout(appendName(dst, name), member)
		}
	}
	return append(dst, '}')
}

// AppendFilled appends a JSON value with the members of an older one in the place of those that were left out. It reports
// whether the older one had them all.
func (l LeftOut) AppendFilled(dst []byte, value, older gjson.Result) (_ []byte, isComplete bool) {
	if !value.IsObject() {
		return append(dst, value.Raw...), !l.IsIn(value)
	}

	dst, isComplete = append(dst, '{'), true
	olderMembers := older.Map()
	for name, member := range value.ForEach {
		dst = appendName(dst, name)

		isFilled := false
		switch kept := olderMembers[name.Str]; {
		case !l.has(name, member):
			dst, isFilled = l.within(name).AppendFilled(dst, member, kept)
		case kept.Exists():
			dst, isFilled = append(dst, kept.Raw...), !l.Placeholders.MatchJSON(kept.Raw)
		default:
			dst = append(dst, member.Raw...)
		}
		isComplete = isComplete && isFilled
	}
	return append(dst, '}'), isComplete
}

// appendName begins the next member of an object.
func appendName(dst []byte, name gjson.Result) []byte {
	if dst[len(dst)-1] != '{' {
		dst = append(dst, ',')
	}
	return append(append(dst, name.Raw...), ':')
}
