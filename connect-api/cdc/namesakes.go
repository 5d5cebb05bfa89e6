package cdc

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// confusions are the ways in which a target may take two tables for one, if their names without namespaces differ at most in case.
var confusions = []func(a, b tablestream.Name) bool{
	func(_, _ tablestream.Name) bool { return true },                                        // it knows neither namespaces nor case
	func(a, b tablestream.Name) bool { return a.Table == b.Table },                          // it has no namespaces
	func(a, b tablestream.Name) bool { return strings.EqualFold(a.Namespace, b.Namespace) }, // it ignores case
}

// streamsByName has the streams by the names of their tables in lower case, the oldest first.
type streamsByName map[string][]*tableStream

func (m streamsByName) add(s *tableStream) {
	name := strings.ToLower(s.name.Table)
	m[name] = append(m[name], s)
}

func (m streamsByName) remove(s *tableStream) {
	name := strings.ToLower(s.name.Table)
	if m[name] = slices.DeleteFunc(m[name], func(other *tableStream) bool { return other == s }); len(m[name]) == 0 {
		delete(m, name)
	}
}

// namesakesOf returns the tables to which a new stream must leave its name: for each confusion, the one that leaves it to no other.
func (m streamsByName) namesakesOf(s *tableStream) (names []tablestream.Name) {
	others := m[strings.ToLower(s.name.Table)]
	for _, confuses := range confusions {
		isConfused := func(name tablestream.Name) bool { return confuses(name, s.name) }
		holder := slices.IndexFunc(others, func(other *tableStream) bool {
			return other != s && isConfused(other.name) && !slices.ContainsFunc(other.namesakes, isConfused)
		})
		if holder >= 0 && !slices.Contains(names, others[holder].name) {
			names = append(names, others[holder].name)
		}
	}
	return names
}
