package source

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/internal/pipeline/namestyle"
)

// collisions has a function for each kind of target, which reports whether that would give two tables the same name. They are
// only asked about tables whose names are equal but for namespace, case and separators.
var collisions = []func(a, b *nameForms) bool{
	// The target has no namespaces, and ignores case.
	func(a, b *nameForms) bool { return strings.EqualFold(a.Table, b.Table) },

	// It has no namespaces.
	func(a, b *nameForms) bool { return a.Table == b.Table },

	// It ignores case.
	func(a, b *nameForms) bool { return strings.EqualFold(a.text, b.text) },

	// It has names in snake case, without and with namespaces.
	func(a, b *nameForms) bool { return a.snake.Table == b.snake.Table },
	func(a, b *nameForms) bool { return a.snake == b.snake },
}

var inSnakeCase = namestyle.SnakeCase.ApplyToTable

// nameForms is a name with the forms in which it is compared. With a schema for each tenant, it is compared with hundreds.
type nameForms struct {
	tablestream.Name
	snake tablestream.Name
	text  string
}

func formsOf(name tablestream.Name) *nameForms {
	return &nameForms{name, inSnakeCase(name), name.String()}
}

// lettersOf returns the name of a table in lower case, without its namespace and its separators.
func lettersOf(name tablestream.Name) string {
	return strings.ReplaceAll(inSnakeCase(name).Table, "_", "")
}

// streamsByName has the streams by the letters of their names, the oldest first.
type streamsByName map[string][]*tableStream

func (m streamsByName) add(s *tableStream) {
	name := lettersOf(s.name)
	m[name], s.forms = append(m[name], s), formsOf(s.name)
}

func (m streamsByName) remove(s *tableStream) {
	name := lettersOf(s.name)
	if m[name] = slices.DeleteFunc(m[name], func(other *tableStream) bool { return other == s }); len(m[name]) == 0 {
		delete(m, name)
	}
}

// namesakesOf returns the older tables that have the plain name of a new stream, at most one for each kind of target. A table
// that has such a namesake itself does not count, since it got a name with a hash.
func (m streamsByName) namesakesOf(s *tableStream) (names []tablestream.Name) {
	others, own := m[lettersOf(s.name)], formsOf(s.name)
	for _, collides := range collisions {
		isRival := func(name tablestream.Name) bool { return collides(formsOf(name), own) }
		holder := slices.IndexFunc(others, func(other *tableStream) bool {
			return other != s && collides(other.forms, own) && !slices.ContainsFunc(other.namesakes, isRival)
		})
		if holder >= 0 && !slices.Contains(names, others[holder].name) {
			names = append(names, others[holder].name)
		}
	}
	return names
}

// formerSpellingOf returns the stream that has just lost its table, if that had the name of a new stream in another spelling.
// Otherwise it returns nil. A source without a log sees such a rename as a drop and a new table, which would then collide.
func (m streamsByName) formerSpellingOf(s *tableStream) *tableStream {
	for _, other := range m[lettersOf(s.name)] {
		isJustDropped := other.isDropped() && other.hasOtherMembers && other.movedTo == ""
		if isJustDropped && other.name.Namespace == s.name.Namespace && !s.isSent {
			return other
		}
	}
	return nil
}
