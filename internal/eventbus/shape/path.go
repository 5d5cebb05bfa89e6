package shape

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
)

// path is a JSON path that selects at most one value.
type path []step

// step selects a member or an element. A negative index counts from the end.
type step struct {
	name    string
	index   int
	isIndex bool
}

var (
	stepSyntax = regexp.MustCompile(`^(?:\.([\pL\pN_-]+)|\[(-?\d{1,9})\]|\['((?:[^'\\]|\\['\\])*)'\]|\["((?:[^"\\]|\\["\\])*)"\])`)
	unescaper  = strings.NewReplacer(`\\`, `\`, `\'`, `'`, `\"`, `"`)
)

func parsePath(text string) (path, error) {
	rest, hasRoot := strings.CutPrefix(text, "$")
	if !hasRoot {
		return nil, fmt.Errorf("the path %.100q must begin with $, as in $.data.id", text)
	}

	p := path{}
	for rest != "" {
		match := stepSyntax.FindStringSubmatch(rest)
		if match == nil {
			return nil, fmt.Errorf("the path %.100q is wrong at position %d: its steps are .name, ['name'] and [0]",
				text, len(text)-len(rest))
		}

		index, err := strconv.Atoi(match[2])
		p = append(p, step{name: unescaper.Replace(match[1] + match[3] + match[4]), index: index, isIndex: err == nil})
		rest = rest[len(match[0]):]
	}
	return p, nil
}

// find returns the value at the path, or nil.
func (p path) find(value []byte) []byte {
	for _, s := range p {
		value = s.find(value)
	}
	return value
}

func (s step) find(value []byte) (found []byte) {
	if !s.isIndex {
		for name, member := range rawjson.Members(value) {
			if string(name) == s.name {
				found = member // the last one counts, as in most parsers
			}
		}
		return found
	}

	index := s.index
	if index < 0 {
		for range rawjson.Elements(value) {
			index++
		}
	}
	for element := range rawjson.Elements(value) {
		if index == 0 {
			return element
		}
		index--
	}
	return nil
}
