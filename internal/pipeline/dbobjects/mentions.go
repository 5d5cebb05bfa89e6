package dbobjects

import (
	"regexp"
	"slices"
	"strings"
)

// No catalog knows what the body of a routine uses, and that of MySQL does not know it for views and triggers either. So
// their texts are searched for names. Strings are searched too, since they may be dynamic SQL.

const namePattern = "(?:`(?:[^`]|``)+`" + `|"(?:[^"\n]|"")+"|[\pL_][\pL\pN_]*)`

var dottedName = regexp.MustCompile(`(` + namePattern + `)(?:\.(` + namePattern + `))?(?:\.(` + namePattern + `))?(\s*\()?`)

// beforeTables has the keywords that the name of a table follows.
var beforeTables = []string{"from", "join", "straight_join", "into", "update", "table", "truncate", "only", "using", "call"}

// mentions has the names in some SQL, in lower case.
type mentions struct {
	words   map[string]bool
	objects map[[2]string]bool // that are called, or stand where a table does. The namespace may be empty
}

func mentionsIn(sql string) mentions {
	m := mentions{map[string]bool{}, map[[2]string]bool{}}
	previous := ""
	for _, match := range dottedName.FindAllStringSubmatch(strings.ToLower(sql), -1) {
		first, second := Unquote(match[1]), Unquote(match[2])
		m.words[first], m.words[second], m.words[Unquote(match[3])] = true, true, true

		if second != "" {
			m.objects[[2]string{first, second}] = true
		} else if match[4] != "" || slices.Contains(beforeTables, previous) {
			m.objects[[2]string{"", first}] = true
		}
		previous = match[1]
	}
	return m
}

// Unquote returns a name of SQL without its quotes, if it has any.
func Unquote(name string) string {
	if len(name) < 2 || name[0] != '`' && name[0] != '"' {
		return name
	}
	quote := name[:1]
	return strings.ReplaceAll(name[1:len(name)-1], quote+quote, quote)
}
