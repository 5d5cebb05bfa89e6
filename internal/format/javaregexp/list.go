package javaregexp

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// List is a list of Java's regular expressions. They match whole names and ignore the case of ASCII letters.
type List []*Regexp

// SplitList splits a list as Debezium does: at every comma that no backslash escapes, even between brackets. The
// parts keep their escapes, so each is a list of one pattern.
func SplitList(list string) []string {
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

// CompileList compiles patterns that are separated by commas.
func CompileList(list string) (List, error) {
	texts := SplitList(list)

	var patterns List
	for i, text := range texts {
		pattern, err := CompileIgnoringCase(strings.ReplaceAll(text, `\,`, ","))
		if errors.Is(err, ErrUnclosed) && i < len(texts)-1 {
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
func (p List) Match(name string) (bool, error) {
	started := time.Now()
	for _, pattern := range p {
		matches, err := pattern.Matches(name)
		if err != nil || time.Since(started) > MatchTimeout {
			return false, fmt.Errorf("a pattern took more than %s for %s; make it simpler", MatchTimeout, name)
		}
		if matches {
			return true, nil
		}
	}
	return false, nil
}
