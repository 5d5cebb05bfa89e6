package pattern

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
)

// Matcher finds the patterns that an event matches. Each pattern has a value of type T. The zero value has no patterns.
// Match may be called concurrently, but not while Add or Remove runs.
type Matcher[T any] struct {
	root       node
	fields     []field // by number; the first is not used
	freeFields []int32

	index     map[uint64][]alternativeOf[T]
	unindexed []alternativeOf[T] // those that an event without any of their fields can match
	added     uint64
}

// Entry is a pattern in a matcher.
type Entry[T any] struct {
	Pattern
	value  T
	serial uint64
}

// alternativeOf is an alternative as the index has it.
type alternativeOf[T any] struct {
	entry  *Entry[T]
	number int32
}

// node is a name in the tree of all paths.
type node struct {
	children map[string]*node
	field    int32 // 0: no path ends here
}

// field is a path that conditions name.
type field struct {
	path       string
	conditions int
	probes     []countedProbe
}

type countedProbe struct {
	probe
	tests int
}

// Add adds a pattern, which the caller must not use afterwards.
func (m *Matcher[T]) Add(p *Pattern, value T) *Entry[T] {
	if m.index == nil {
		m.index, m.fields = map[uint64][]alternativeOf[T]{}, make([]field, 1)
	}
	m.added++
	e := &Entry[T]{Pattern: *p, value: value, serial: m.added}

	for number, conditions := range e.alternatives {
		for i := range conditions {
			m.useField(&conditions[i])
		}

		a, anchor := alternativeOf[T]{e, int32(number)}, m.rarest(conditions)
		if anchor == nil {
			m.unindexed = append(m.unindexed, a)
			continue
		}
		anchor.isAnchor = true
		for i := range anchor.tests {
			p, hash := anchor.tests[i].probe()
			key := p.key(anchor.fieldInMatcher, hash)
			m.index[key] = append(m.index[key], a)
			m.fields[anchor.fieldInMatcher].countProbe(p, 1)
		}
	}
	return e
}

// rarest returns the condition under whose keys the fewest alternatives are filed, or nil if none needs a value.
func (m *Matcher[T]) rarest(conditions []condition) (best *condition) {
	lowest := math.MaxInt
	for i := range conditions {
		c, cost := &conditions[i], 0
		for j := range c.tests {
			p, hash := c.tests[j].probe()
			cost += len(m.index[p.key(c.fieldInMatcher, hash)])
		}
		if !c.allowsAbsence && cost < lowest {
			best, lowest = c, cost
		}
	}
	return best
}

// Remove removes what Add has returned.
func (m *Matcher[T]) Remove(e *Entry[T]) {
	isOfEntry := func(a alternativeOf[T]) bool { return a.entry == e }
	for _, conditions := range e.alternatives {
		if !slices.ContainsFunc(conditions, func(c condition) bool { return c.isAnchor }) {
			m.unindexed = slices.DeleteFunc(m.unindexed, isOfEntry)
		}

		for _, c := range conditions {
			for i := 0; c.isAnchor && i < len(c.tests); i++ {
				p, hash := c.tests[i].probe()
				key := p.key(c.fieldInMatcher, hash)
				if m.index[key] = slices.DeleteFunc(m.index[key], isOfEntry); len(m.index[key]) == 0 {
					delete(m.index, key)
				}
				m.fields[c.fieldInMatcher].countProbe(p, -1)
			}
			m.releaseField(c.fieldInMatcher)
		}
	}
}

func (f *field) countProbe(p probe, change int) {
	i := slices.IndexFunc(f.probes, func(other countedProbe) bool { return other.probe == p })
	if i < 0 {
		i, f.probes = len(f.probes), append(f.probes, countedProbe{probe: p})
	}
	if f.probes[i].tests += change; f.probes[i].tests == 0 {
		f.probes = slices.Delete(f.probes, i, i+1)
	}
}

// useField gives a condition the number of its path.
func (m *Matcher[T]) useField(c *condition) {
	n := &m.root
	for name := range strings.SplitSeq(c.path, ".") {
		if n.children == nil {
			n.children = map[string]*node{}
		}
		if n.children[name] == nil {
			n.children[name] = &node{}
		}
		n = n.children[name]
	}

	if n.field == 0 {
		if last := len(m.freeFields) - 1; last >= 0 {
			n.field, m.freeFields = m.freeFields[last], m.freeFields[:last]
		} else {
			n.field, m.fields = int32(len(m.fields)), append(m.fields, field{})
		}
		m.fields[n.field].path = c.path
	}
	m.fields[n.field].conditions++
	c.fieldInMatcher, c.path = n.field, m.fields[n.field].path // all conditions share one copy
}

func (m *Matcher[T]) releaseField(number int32) {
	f := &m.fields[number]
	if f.conditions--; f.conditions == 0 {
		m.root.removePath(strings.Split(f.path, "."))
		*f, m.freeFields = field{}, append(m.freeFields, number)
	}
}

func (n *node) removePath(names []string) {
	if len(names) == 0 {
		n.field = 0
		return
	}

	child := n.children[names[0]]
	if child.removePath(names[1:]); child.field == 0 && len(child.children) == 0 {
		delete(n.children, names[0])
	}
}

// Result is a pattern that an event matches, or, if Err is set, one for which that is not known.
type Result[T any] struct {
	Value T
	Err   error // nil or ErrTooCostly
}

// Search has the memory that Match works in. It is for one goroutine, and its zero value is ready to use.
type Search[T any] struct {
	scratch
	keys       []uint64
	candidates []alternativeOf[T]
	results    []Result[T]
}

// Match returns the patterns that an event matches, in the order in which they were added. The event must be valid
// JSON without white space before it. The result is valid until s is used again.
func (m *Matcher[T]) Match(event []byte, s *Search[T]) []Result[T] {
	s.collect(event, &m.root, len(m.fields))
	m.findCandidates(s)

	s.results = s.results[:0]
	var last *Entry[T]
	for _, a := range s.candidates {
		if a.entry == last && s.results[len(s.results)-1].Err == nil {
			continue
		}
		isMatch, err := s.evaluate(a.entry.alternatives[a.number])
		if !isMatch && err == nil {
			continue
		}

		if a.entry == last {
			s.results = s.results[:len(s.results)-1]
		}
		s.results, last = append(s.results, Result[T]{a.entry.value, err}), a.entry
	}
	return s.results
}

func (m *Matcher[T]) findCandidates(s *Search[T]) {
	s.keys = s.keys[:0]
	for _, number := range s.foundFields {
		for _, p := range m.fields[number].probes {
			for i := s.firstValues[number]; i != 0; i = s.values[i].next {
				key := p.key(number, s.hash(p.probe, &s.values[i]))
				if len(m.index[key]) > 0 {
					s.keys = append(s.keys, key)
				}
			}
			if len(s.keys) > len(m.index) { // a long array repeats them
				slices.Sort(s.keys)
				s.keys = slices.Compact(s.keys)
			}
		}
	}

	if s.isCut { // a value that was left out may have any key
		s.keys = slices.AppendSeq(s.keys, maps.Keys(m.index))
	}

	s.candidates = append(s.candidates[:0], m.unindexed...)
	slices.Sort(s.keys)
	for _, key := range slices.Compact(s.keys) {
		s.candidates = append(s.candidates, m.index[key]...)
	}
	slices.SortFunc(s.candidates, func(a, b alternativeOf[T]) int {
		return cmp.Or(cmp.Compare(a.entry.serial, b.entry.serial), cmp.Compare(a.number, b.number))
	})
	s.candidates = slices.Compact(s.candidates)
}

// Single matches events against one pattern. It is for one goroutine.
type Single struct {
	matcher Matcher[struct{}]
	search  Search[struct{}]
	entry   *Entry[struct{}]
}

// NewSingle parses a pattern.
func NewSingle(text []byte) (*Single, error) {
	p, err := Parse(text)
	if err != nil {
		return nil, err
	}
	s := &Single{}
	s.entry = s.matcher.Add(p, struct{}{})
	return s, nil
}

// Matches reports whether an event matches; see [Matcher.Match].
func (s *Single) Matches(event []byte) (bool, error) {
	results := s.matcher.Match(event, &s.search)
	if len(results) == 0 {
		return false, nil
	}
	return results[0].Err == nil, results[0].Err
}

// FailedFields returns the paths whose conditions the last event did not meet, each taken by itself.
func (s *Single) FailedFields() (paths []string) {
	for _, conditions := range s.entry.alternatives {
		for i, c := range conditions {
			if isMet, _ := s.search.evaluate(conditions[i : i+1]); !isMet && !slices.Contains(paths, c.path) {
				paths = append(paths, c.path)
			}
		}
	}
	return paths
}
