package tablestream

import (
	"fmt"
	"hash/fnv"
	"strings"
)

// Name names a table. Its namespace is a database in MySQL, and a schema in PostgreSQL.
type Name struct {
	Namespace string `json:"namespace,omitempty"`
	Table     string `json:"table"`
}

// String returns the name with a dot after its namespace, if it has one.
func (n Name) String() string {
	if n.Namespace == "" {
		return n.Table
	}
	return n.Namespace + "." + n.Table
}

// Matches reports whether a pattern matches a table. In it, * stands for any text and ? for one character. It is compared with the
// table's own name, and if it has a dot also with NAMESPACE.TABLE.
func Matches(pattern string, name Name) bool {
	return matchesGlob([]rune(pattern), []rune(name.Table)) ||
		strings.Contains(pattern, ".") && matchesGlob([]rune(pattern), []rune(name.String()))
}

// matchesGlob takes at most the product of the lengths, since it only goes back to the last star.
func matchesGlob(pattern, text []rune) bool {
	p, t, star, resume := 0, 0, -1, 0
	for t < len(text) {
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star, resume, p = p, t, p+1
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == text[t]):
			p, t = p+1, t+1
		case star >= 0:
			resume++
			p, t = star+1, resume
		default:
			return false
		}
	}
	return strings.Trim(string(pattern[p:]), "*") == ""
}

// Hash returns eight hexadecimal digits that tell the name from similar ones.
func (n Name) Hash() string {
	h := fnv.New32a()
	h.Write([]byte(n.Namespace + "\x00" + n.Table))
	return fmt.Sprintf("%08x", h.Sum32())
}
