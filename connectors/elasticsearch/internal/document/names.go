package document

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/penstockio/penstock/connectors/elasticsearch/internal/mapping"
	"github.com/penstockio/penstock/internal/format/jsonvalue"
)

// reservedNames are the metadata fields of Elasticsearch, which it refuses at the top of a document.
var reservedNames = []string{
	"_id", "_index", "_source", "_routing", "_version", "_seq_no", "_ignored", "_ignored_source", "_field_names",
	"_nested_path", "_data_stream_timestamp", "_feature", "_tier", "_index_mode", "_tsid", "_ts_routing_hash",
}

// docCountName is a metadata field that a document may set, but that no mapping may have.
const docCountName = "_doc_count"

// IsReserved reports whether no mapping may have a field of a name at its top.
func IsReserved(name string) bool {
	return name == docCountName || slices.Contains(reservedNames, name)
}

// member is a member of an object.
type member struct {
	name     string
	isObject bool
}

// namer finds the names that Elasticsearch refuses, and others for them. A field that an index has keeps its name.
//
// A reserved name gets an underscore at its end. Elasticsearch reads price.net as the member net of an object, so beside a
// number that is called price it becomes price_net. If the index has had price.net first, the number becomes price_.
type namer struct {
	types     map[string]string // of the index's fields, by their paths
	takesDots bool              // the mapping has "subobjects": false
	mayGrow   bool              // the mapping takes new fields
	isMapped  bool              // the fields will be added to the mapping
}

func newNamer(m mapping.Mapping) *namer {
	return &namer{types: mapping.Types(m), takesDots: fmt.Sprint(m["subobjects"]) == "false", mayGrow: mapping.MayGrow(m)}
}

// namesOf returns the names in the document for the members of the object at a path. They differ from each other.
func (n *namer) namesOf(path string, members []member) []string {
	isObject := make(map[string]bool, len(members)) // has each name that is taken
	for _, m := range members {
		isObject[m.name] = m.isObject
	}

	names := make([]string, len(members))
	for i, m := range members {
		switch names[i] = m.name; {
		case n.isReserved(path, m.name), !m.isObject && n.isTakenByObject(path, m.name, members):
			names[i] += "_"
		case n.hasWrongDot(path, m.name, isObject):
			names[i] = strings.ReplaceAll(m.name, ".", "_")
		default:
			continue
		}

		for _, isTaken := isObject[names[i]]; isTaken || n.isReserved(path, names[i]); _, isTaken = isObject[names[i]] {
			names[i] += "_"
		}
		isObject[names[i]] = m.isObject
	}
	return names
}

func (n *namer) isReserved(path, name string) bool {
	return path == "" && (slices.Contains(reservedNames, name) || n.isMapped && name == docCountName) && n.types[name] == ""
}

// isTakenByObject reports whether the index has made an object of a name, for other members that have it before a dot.
func (n *namer) isTakenByObject(path, name string, members []member) bool {
	isWithin := func(m member) bool { return strings.HasPrefix(m.name, name+".") }
	return mapping.HasFields(n.types[join(path, name)]) && slices.ContainsFunc(members, isWithin)
}

// hasWrongDot reports whether a name has a dot after something that can't be an object.
func (n *namer) hasWrongDot(path, name string, isObject map[string]bool) bool {
	for i := range len(name) {
		if name[i] != '.' || n.takesDots {
			continue
		}

		mapped := n.types[join(path, name[:i])]
		takesMembers, isMember := isObject[name[:i]]
		isLeaf := isMember && !takesMembers && n.mayGrow
		if mapped != "" {
			isLeaf = !mapping.HasFields(mapped) && !mapping.IsFlattened(mapped) && mapped != mapping.TypeNone
		}
		if isEmptyPart := i == 0 || name[i-1] == '.'; isEmptyPart || isLeaf {
			return true
		}
	}
	return false
}

// renameMembers renames the members at the top of a document whose names no schema tells.
func (e *Encoder) renameMembers(document []byte) []byte {
	clear(e.Renamed)
	if !mayNeedRenaming(document) {
		return document
	}

	object := gjson.ParseBytes(document) // it is a copy
	var members []member
	for name, value := range object.ForEach {
		members = append(members, member{name.Str, value.Type == gjson.JSON})
	}
	for i, name := range e.names.namesOf("", members) {
		if name != members[i].name {
			e.Renamed[members[i].name] = name
		}
	}
	if len(e.Renamed) == 0 {
		return document
	}

	document = append(document[:0], '{')
	for name, value := range object.ForEach {
		name.Raw = string(jsonvalue.AppendString(nil, e.PathOf(name.Str)))
		document = append(appendName(document, name), value.Raw...)
	}
	return append(document, '}')
}

// mayNeedRenaming is a quick check for a name with a dot, or with one underscore at its beginning, anywhere in a document.
func mayNeedRenaming(document []byte) bool {
	for _, sign := range []byte("._") {
		for rest := document; ; {
			i := bytes.IndexByte(rest, sign)
			if i < 0 {
				break
			}

			at := len(document) - len(rest) + i // a document begins and ends with a brace
			rest = rest[i+1:]
			if sign == '_' && (document[at-1] != '"' || rest[0] == '_') {
				continue
			}

			end := bytes.IndexByte(rest, '"')
			if end < 0 {
				break
			}
			if rest = rest[end+1:]; rest[0] == ':' || rest[0] <= ' ' { // that quote has ended a name
				return true
			}
		}
	}
	return false
}
