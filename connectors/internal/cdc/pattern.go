package cdc

import (
	"fmt"
	"strings"
	"time"

	"github.com/dlclark/regexp2/v2"
)

// matchTimeout limits the time for one pattern and one name. Patterns are matched by backtracking, as in Java.
const matchTimeout = 5 * time.Second

// Patterns is a list of Java's regular expressions. They match whole names and ignore case.
type Patterns []*regexp2.Regexp

// SplitPatterns splits a list at its commas.
func SplitPatterns(list string) []string {
	return strings.FieldsFunc(strings.TrimSpace(list), func(r rune) bool { return r == ',' })
}

// CompilePatterns compiles patterns that are separated by commas.
func CompilePatterns(list string) (Patterns, error) {
	var patterns Patterns
	for _, text := range SplitPatterns(list) {
		pattern, err := regexp2.Compile(`\A(?:`+strings.TrimSpace(text)+`)\z`, regexp2.IgnoreCase)
		if err != nil {
			return nil, err
		}

		pattern.MatchTimeout = matchTimeout
		patterns = append(patterns, pattern)
	}
	return patterns, nil
}

// Match reports whether one of the patterns matches a name.
func (p Patterns) Match(name string) (bool, error) {
	for _, pattern := range p {
		matches, err := pattern.MatchString(name)
		if err != nil {
			return false, fmt.Errorf("a pattern took more than %s for %s; make it simpler", matchTimeout, name)
		}
		if matches {
			return true, nil
		}
	}
	return false, nil
}
