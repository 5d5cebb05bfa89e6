package smt

import (
	"fmt"

	"github.com/penstockio/penstock/internal/format/javaregexp"
	"github.com/penstockio/penstock/runtime/budget"
)

// Setting is a key of a configuration with its value.
type Setting struct{ Key, Value string }

// NewMatcher returns a cache that reports whether a regular expression matches a whole name.
func NewMatcher(account *budget.Account, regex Setting) (*Cache[string, bool], error) {
	pattern, err := compile(regex)
	if err != nil {
		return nil, err
	}
	return NewCache(account, pattern.Matches), nil
}

// Renamed is the result of renaming.
type Renamed struct {
	Name    string // the old one if it did not match
	IsMatch bool
}

// MemorySize implements [Sized].
func (r Renamed) MemorySize() int { return len(r.Name) }

// NewRenamer returns a cache that replaces the names which a regular expression matches as a whole.
func NewRenamer(account *budget.Account, regex, replacement Setting) (*Cache[string, Renamed], error) {
	pattern, err := compile(regex)
	if err != nil {
		return nil, err
	}
	replacer, err := pattern.Replacer(replacement.Value)
	if err != nil {
		return nil, Invalid(replacement.Key, replacement.Value, err.Error())
	}

	return NewCache(account, func(name string) (Renamed, error) {
		isMatch, err := pattern.Matches(name)
		if isMatch {
			name, err = replacer.ReplaceFirst(name)
		}
		return Renamed{Name: name, IsMatch: isMatch}, err
	}), nil
}

func compile(regex Setting) (*javaregexp.Regexp, error) {
	pattern, err := javaregexp.Compile(regex.Value)
	if err != nil {
		return nil, Invalid(regex.Key, regex.Value, "Invalid regex: "+err.Error())
	}
	return pattern, nil
}

// SetTopic sends a record to another topic.
func (r *Record) SetTopic(topic string) error {
	if topic == "" {
		return fmt.Errorf("the new name of topic %s is empty", r.Topic)
	}
	r.Topic = topic
	return nil
}
