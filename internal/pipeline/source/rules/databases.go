package rules

import (
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// NamesDatabase reports whether the first rule for a table has the form DATABASE.SCHEMA.TABLE. long is the table's name
// with the database in its namespace.
func (s *Set) NamesDatabase(short, long tablestream.Name) bool {
	for _, r := range s.rules {
		switch {
		case tablestream.Matches(r.Match, short):
			return false
		case tablestream.Matches(r.Match, long):
			return strings.Count(r.Match, ".") >= 2
		}
	}
	return false
}
