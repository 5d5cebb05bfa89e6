package pattern

import (
	"bytes"
	"errors"

	"github.com/penstockio/penstock/internal/eventbus/rawjson"
)

// These bound the comparisons for one alternative, and the values that are collected of one event (I3).
const (
	maxSteps  = 5_000_000
	maxValues = 500_000
)

// ErrTooCostly means that an event has too many values for a pattern.
var ErrTooCostly = errors.New("the event has too many values for the pattern: shorten its arrays, or the pattern's lists")

// scratch has the values of one event at the paths that patterns name.
type scratch struct {
	values      []value   // the first is not used
	elements    []element // the first stands for the event itself
	firstValues []int32   // by field: the first of its values, or 0
	foundFields []int32
	isCut       bool // some value is marked so

	chosen [maxConditions]int32 // by condition: the element of the value that satisfies it
	steps  int
	buffer []byte
}

// element is an object or an array that is in an array, and has one of the values.
type element struct {
	parent int32 // the element that its array is in
	array  int32 // the same for all elements of one array
}

// collect finds the values of an event. fields is above the number of each field.
func (s *scratch) collect(event []byte, root *node, fields int) {
	for _, number := range s.foundFields {
		s.firstValues[number] = 0
	}
	if len(s.firstValues) < fields {
		s.firstValues = make([]int32, 2*fields)
	}

	s.values, s.elements = append(s.values[:0], value{}), append(s.elements[:0], element{})
	s.foundFields, s.isCut = s.foundFields[:0], false
	if len(root.children) > 0 {
		s.walk(event, root, 0)
	}
}

func (s *scratch) walk(raw []byte, n *node, in int32) {
	switch raw[0] {
	case '{':
		for name, member := range rawjson.Members(raw) {
			if child := n.find(name); child != nil {
				s.walk(member, child, in)
			}
		}

	case '[':
		array := int32(len(s.elements))
		for member := range rawjson.Elements(raw) {
			if member[0] != '{' && member[0] != '[' {
				s.walk(member, n, in)
				continue
			}

			inner, values := int32(len(s.elements)), len(s.values)
			s.elements = append(s.elements, element{in, array})
			if s.walk(member, n, inner); len(s.values) == values {
				s.elements = s.elements[:inner]
			}
		}

	default:
		if n.field != 0 {
			s.addValue(raw, n.field, in)
		}
	}
}

// find returns the node for the name of a member, or nil. A name with dots stands for a path.
func (n *node) find(name []byte) *node {
	for hasMore := true; hasMore && n != nil; {
		var first []byte
		first, name, hasMore = bytes.Cut(name, []byte{'.'})
		n = n.children[string(first)]
	}
	return n
}

func (s *scratch) addValue(raw []byte, field, in int32) {
	if first := s.firstValues[field]; first != 0 && len(s.values) > maxValues {
		s.values[first].isCut, s.isCut = true, true
		return
	}

	v := value{text: rawjson.Text(raw), isString: raw[0] == '"', element: in, next: s.firstValues[field]}
	if isNumber(raw) {
		v.isNumber, v.number = true, numberOf(raw)
	}

	if v.next == 0 {
		s.foundFields = append(s.foundFields, field)
	}
	s.firstValues[field], s.values = int32(len(s.values)), append(s.values, v)
}

// evaluate reports whether the collected values meet all conditions.
func (s *scratch) evaluate(conditions []condition) (bool, error) {
	for i := 0; s.isCut && i < len(conditions); i++ {
		if s.values[s.firstValues[conditions[i].fieldInMatcher]].isCut {
			return false, ErrTooCostly
		}
	}

	s.steps = 0
	isMatch, _ := s.choose(conditions, 0)
	if !isMatch && s.steps > maxSteps {
		return false, ErrTooCostly
	}
	return isMatch, nil
}

// choose looks for values for the conditions from i on, which agree with those chosen for the earlier ones (I2).
//
// If there are none, blamed has a bit for each earlier condition for which another choice might help. The search returns
// straight to the last of those, so unrelated arrays do not multiply its time.
func (s *scratch) choose(conditions []condition, i int) (isMatch bool, blamed uint64) {
	if i == len(conditions) {
		return true, 0
	}
	c, own := &conditions[i], uint64(1)<<i

	isPresent := false
	for number := s.firstValues[c.fieldInMatcher]; number != 0; number = s.values[number].next {
		if s.steps > maxSteps {
			return false, 0
		}

		v := &s.values[number]
		if rival := s.findRival(v.element, i); rival >= 0 {
			blamed |= 1 << rival
			continue
		}
		if isPresent = true; !s.passesAny(c, v) {
			continue
		}

		s.chosen[i] = v.element
		isMatch, later := s.choose(conditions, i+1)
		if isMatch || later&own == 0 {
			return isMatch, later
		}
		blamed |= later &^ own
	}

	switch {
	case !c.allowsAbsence:
		return false, blamed
	case isPresent: // it may be absent from another element
		return false, blamed | s.chosenInArrays(i)
	}
	s.chosen[i] = 0
	isMatch, later := s.choose(conditions, i+1)
	return isMatch, blamed | later&^own
}

func (s *scratch) passesAny(c *condition, v *value) bool {
	for i := range c.tests {
		if s.passes(&c.tests[i], v) {
			return true
		}
	}
	return false
}

// findRival returns one of the first conditions whose value is in another element of an array around in, or -1.
func (s *scratch) findRival(in int32, count int) int {
	s.steps++
	for i := 0; in != 0 && i < count; i++ {
		// An array has a higher number than those around it, so the two meet at the innermost one that has both.
		for a, b := in, s.chosen[i]; a != b && a != 0 && b != 0; s.steps++ {
			switch {
			case s.elements[a].array == s.elements[b].array:
				return i
			case s.elements[a].array > s.elements[b].array:
				a = s.elements[a].parent
			default:
				b = s.elements[b].parent
			}
		}
	}
	return -1
}

// chosenInArrays returns a bit for each of the first conditions whose value is in an element of an array.
func (s *scratch) chosenInArrays(count int) (conditions uint64) {
	for i, in := range s.chosen[:count] {
		if in != 0 {
			conditions |= 1 << i
		}
	}
	return conditions
}
