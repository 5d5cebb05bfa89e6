package notes

import (
	"cmp"
	"slices"
	"strings"
)

// maxKeyLists bounds the lists of a topic. Keys without a schema may have any number of forms.
const maxKeyLists = 5

// IDField is a part of an id. Two types have the same form if they write the same value as the same text.
type IDField struct {
	Name string `json:"name,omitempty"` // empty if the key is a single value
	Form string `json:"form"`
}

// The forms that keys with and without a schema have in common.
const (
	FormNumber  = "number"
	FormString  = "string"
	FormBoolean = "boolean"
)

// Key is what an index notes about the keys of a topic.
type Key struct {
	Connector string      `json:"connector"`
	Fields    [][]IDField `json:"fields"` // in the order in which they came
}

// Covers reports whether a list of fields needs no further note.
func (n Key) Covers(fields []IDField) bool {
	isSame := func(noted []IDField) bool { return slices.Equal(noted, fields) }
	return len(n.Fields) >= maxKeyLists || slices.ContainsFunc(n.Fields, isSame)
}

// HasOtherIDs reports whether any list of fields gives rows other ids than an earlier one.
func (n Key) HasOtherIDs() bool {
	for i, later := range n.Fields {
		for _, earlier := range n.Fields[:i] {
			if !slices.EqualFunc(earlier, later, keepsID) {
				return true
			}
		}
	}
	return false
}

// keepsID reports whether a field has the same text after a change. The number 7 becomes the string 7, but the string 007 becomes
// the number 7 too.
func keepsID(before, after IDField) bool {
	return isSameField(before, after) && (before.Form == after.Form || before.Form == FormNumber && after.Form == FormString)
}

// isSameField reports whether two fields may be the same column. A transform may have taken it out of its key.
func isSameField(a, b IDField) bool { return a.Name == b.Name || a.Name == "" || b.Name == "" }

// String returns the lists of fields for users. It names the forms of those fields that have had several.
func (n Key) String() string {
	all := slices.Concat(n.Fields...)

	var lists []string
	for _, fields := range n.Fields {
		var names []string
		for _, field := range fields {
			name := cmp.Or(field.Name, "the key")
			if slices.ContainsFunc(all, func(other IDField) bool { return isSameField(field, other) && other.Form != field.Form }) {
				name += " as " + field.Form
			}
			names = append(names, name)
		}
		lists = append(lists, "("+strings.Join(names, ", ")+")")
	}
	return strings.Join(lists, " to ")
}
