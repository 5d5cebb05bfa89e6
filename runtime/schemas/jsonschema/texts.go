package jsonschema

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/penstockio/penstock/runtime/schemas"
)

// Texts finds the texts of schemas that are parts of a schema, or that it refers to. The compiled schemas do not have
// everything that is in the text. Texts is not safe for concurrent use.
type Texts struct {
	schema  *Schema
	members map[string]map[string]json.RawMessage // of objects and arrays, by their locations
}

// NewTexts returns the texts of a schema.
func NewTexts(s *Schema) *Texts {
	return &Texts{schema: s, members: map[string]map[string]json.RawMessage{}}
}

// Of returns the text of a part.
func (t *Texts) Of(part *compiler.Schema) (json.RawMessage, error) {
	text, err := t.find(part.Location)
	if err == nil && text == nil {
		err = fmt.Errorf("the text of %s is not known", part.Location)
	}
	return text, err
}

// find returns the text at a location: an address, and after a # the names of members that lead to the part.
func (t *Texts) find(location string) (json.RawMessage, error) {
	address, pointer, _ := strings.Cut(location, "#")
	if pointer == "" {
		return json.RawMessage(t.schema.texts[address]), nil
	}

	i := strings.LastIndexByte(location, '/')
	parent := location[:i]
	members, ok := t.members[parent]
	if !ok {
		text, err := t.find(parent)
		if err != nil {
			return nil, err
		}
		if members, err = membersOf(text); err != nil {
			return nil, err
		}
		t.members[parent] = members
	}
	name, err := url.PathUnescape(location[i+1:])
	return members[strings.NewReplacer("~1", "/", "~0", "~").Replace(name)], err
}

// membersOf returns the members of an object, or the elements of an array by their numbers.
func membersOf(text json.RawMessage) (map[string]json.RawMessage, error) {
	members, parts := map[string]json.RawMessage{}, schemas.SplitJSON(text)
	if bytes.HasPrefix(bytes.TrimSpace(text), []byte("[")) {
		for i, element := range parts {
			members[strconv.Itoa(i)] = element
		}
		return members, nil
	}

	for pair := range slices.Chunk(parts, 2) {
		var name string
		if err := json.Unmarshal(pair[0], &name); err != nil {
			return nil, err
		}
		members[name] = pair[1]
	}
	return members, nil
}
