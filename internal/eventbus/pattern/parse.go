package pattern

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
)

// Limits of a pattern.
const (
	MaxBytes        = 8 << 10
	maxAlternatives = 64
	maxConditions   = 64 // of an alternative; evaluation has a bit for each
)

// Pattern is a parsed pattern.
type Pattern struct {
	alternatives [][]condition // each is sorted by path
}

// condition holds if a value at a path passes one of the tests.
type condition struct {
	path          string // names, joined by dots
	tests         []test
	allowsAbsence bool

	// A matcher sets these.
	isAnchor       bool // the alternative is filed under its tests
	fieldInMatcher int32
}

// Parse parses a pattern. Its errors name the path at which it is wrong.
func Parse(text []byte) (*Pattern, error) {
	if len(text) > MaxBytes {
		return nil, fmt.Errorf("a pattern may have %d KiB: divide it among several rules", MaxBytes>>10)
	}
	if err := rawjson.Check(text); err != nil {
		return nil, err
	}
	if text = rawjson.Trim(text); text[0] != '{' {
		return nil, errors.New(`a pattern must be an object, such as {"type": ["order.created"]}`)
	}

	alternatives, err := parseObject("", text)
	if err != nil {
		return nil, err
	}
	for _, conditions := range alternatives {
		if len(conditions) > maxConditions {
			return nil, fmt.Errorf("a pattern may name %d fields", maxConditions)
		}

		slices.SortFunc(conditions, func(a, b condition) int { return strings.Compare(a.path, b.path) })
		for i := 1; i < len(conditions); i++ {
			if conditions[i].path == conditions[i-1].path {
				return nil, fmt.Errorf("%s: the field is named twice: put its values into one list", conditions[i].path)
			}
		}
	}
	return &Pattern{alternatives}, nil
}

// parseObject returns the alternatives of an object. prefix is its path with a final dot, or empty at the top.
func parseObject(prefix string, object []byte) ([][]condition, error) {
	all := [][]condition{nil}
	for name, value := range rawjson.Members(object) {
		choices, err := parseMember(prefix, string(name), value)
		if err != nil {
			return nil, err
		}
		if len(all)*len(choices) > maxAlternatives {
			return nil, fmt.Errorf("%s%s: the $or lists give more than %d combinations: use several rules",
				prefix, name, maxAlternatives)
		}

		var combined [][]condition
		for _, earlier := range all {
			for _, choice := range choices {
				combined = append(combined, slices.Concat(earlier, choice))
			}
		}
		all = combined
	}

	switch {
	case all[0] != nil:
		return all, nil
	case prefix == "":
		return nil, errors.New(`an object must name a field; {"id": [{"exists": true}]} matches every event`)
	}
	return nil, fmt.Errorf("%s: an object must name a field", strings.TrimSuffix(prefix, "."))
}

func parseMember(prefix, name string, value []byte) ([][]condition, error) {
	path := prefix + name
	switch {
	case value[0] == '{':
		return parseObject(path+".", value)
	case value[0] != '[':
		return nil, fmt.Errorf("%s: a field needs a list of values or an object; write [%.40s]", path, value)
	case name == "$or" && isListOfPatterns(value):
		return parseOr(prefix, value)
	}

	c := condition{path: path}
	count := 0
	for element := range rawjson.Elements(value) {
		count++
		t, err := parseTest(element)
		if err != nil {
			return nil, fmt.Errorf("%s, element %d: %w", path, count, err)
		}
		if t.kind == isAbsent {
			c.allowsAbsence = true
		} else {
			c.tests = append(c.tests, t)
		}
	}
	if count == 0 {
		return nil, fmt.Errorf("%s: the list is empty, so nothing could match", path)
	}
	return [][]condition{{c}}, nil
}

// isListOfPatterns reports whether a list has at least two objects that are no operators, and nothing else. Otherwise
// $or is the name of a field.
func isListOfPatterns(list []byte) bool {
	count := 0
	for element := range rawjson.Elements(list) {
		if count++; element[0] != '{' {
			return false
		}
		for name := range rawjson.Members(element) {
			if slices.Contains(operators, string(name)) {
				return false
			}
		}
	}
	return count >= 2
}

func parseOr(prefix string, list []byte) (all [][]condition, _ error) {
	for element := range rawjson.Elements(list) {
		alternatives, err := parseObject(prefix, element)
		if err != nil {
			return nil, err
		}
		all = append(all, alternatives...)
	}
	return all, nil
}
