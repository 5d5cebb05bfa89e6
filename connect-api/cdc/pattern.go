package cdc

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/penstockio/penstock/internal/javaregexp"
)

// matchTimeout limits the time to match one name against a list, and all names against the patterns of a signal.
const matchTimeout = javaregexp.MatchTimeout

// patternList is a list of Java's regular expressions. They match whole names and ignore the case of ASCII letters.
type patternList []*javaregexp.Regexp

// SplitPatterns splits a list as Debezium does: at every comma that no backslash escapes, even between brackets. The
// parts keep their escapes, so each is a list of one pattern.
func SplitPatterns(list string) []string {
	var parts []string
	add := func(part string) {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}

	start := 0
	for i := 0; i < len(list); i++ {
		switch list[i] {
		case '\\':
			i++
		case ',':
			add(list[start:i])
			start = i + 1
		}
	}

	add(list[start:])
	return parts
}

// compilePatterns compiles patterns that are separated by commas.
func compilePatterns(list string) (patternList, error) {
	texts := SplitPatterns(list)

	var patterns patternList
	for i, text := range texts {
		pattern, err := javaregexp.CompileIgnoringCase(strings.ReplaceAll(text, `\,`, ","))
		if errors.Is(err, javaregexp.ErrUnclosed) && i < len(texts)-1 {
			err = fmt.Errorf(`%w; a comma within a pattern needs a backslash, as in x{1\,3}`, err)
		}
		if err != nil {
			return nil, fmt.Errorf("reading the regular expression %.200s: %w", text, err)
		}

		patterns = append(patterns, pattern)
	}
	return patterns, nil
}

// Match reports whether one of the patterns matches a name.
func (p patternList) Match(name string) (bool, error) {
	started := time.Now()
	for _, pattern := range p {
		matches, err := pattern.Matches(name)
		if err != nil || time.Since(started) > matchTimeout {
			return false, fmt.Errorf("a pattern took more than %s for %s; make it simpler", matchTimeout, name)
		}
		if matches {
			return true, nil
		}
	}
	return false, nil
}
