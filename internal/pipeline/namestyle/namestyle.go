// Package namestyle spells the names of tables and columns as the key names of a target asks.
//
// Existing tables are found by these names, so the result for a name must never change.
package namestyle

import (
	"cmp"
	"strings"
	"unicode"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Key is the setting of a sink that has its [Style].
const Key = "replica.names"

// Style is a way to spell names. The zero value leaves them as they are.
type Style string

// The styles.
const (
	SnakeCase Style = "snake_case"
	Lower     Style = "lower"
)

// Apply returns a name in the style. Different names may have the same result.
func (s Style) Apply(name string) string {
	switch s {
	case SnakeCase:
		return cmp.Or(snakeCase([]rune(name)), name)
	case Lower:
		return strings.ToLower(name)
	}
	return name
}

// ApplyToTable returns the name of a table and of its namespace in the style.
func (s Style) ApplyToTable(name tablestream.Name) tablestream.Name {
	return tablestream.Name{Namespace: s.Apply(name.Namespace), Table: s.Apply(name.Table)}
}

// snakeCase joins the words of a name with underscores. It keeps the underscores that the name has.
func snakeCase(name []rune) string {
	var result []rune
	for i, r := range name {
		if r != '_' && !isInWord(r) {
			continue
		}
		if followsWord := len(result) > 0 && result[len(result)-1] != '_'; followsWord && r != '_' && beginsWord(name, i) {
			result = append(result, '_')
		}
		result = append(result, unicode.ToLower(r))
	}
	return string(result)
}

func isInWord(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Number, unicode.Mark) }

// beginsWord reports whether a word begins at an index above 0. In a run of capitals the last one does, as in HTTPServer,
// unless only the s of a plural follows, as in userIDs.
func beginsWord(name []rune, i int) bool {
	isLowerAt := func(at int) bool { return at < len(name) && unicode.IsLower(name[at]) }

	switch {
	case !isInWord(name[i-1]):
		return true
	case !unicode.IsUpper(name[i]):
		return false
	case !unicode.IsUpper(name[i-1]):
		return true
	}
	return isLowerAt(i+1) && (name[i+1] != 's' || isLowerAt(i+2))
}
