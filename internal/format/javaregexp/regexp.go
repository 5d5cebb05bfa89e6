package javaregexp

import (
	"errors"
	"fmt"
	"time"

	"github.com/dlclark/regexp2/v2"
)

// MatchTimeout limits the time to match one text. Patterns are matched by backtracking, as in Java.
const MatchTimeout = 5 * time.Second

// BytesPerPatternByte is about the most memory that a compiled pattern takes for each of its bytes. One character of Java's,
// such as $, can stand for many in the translation.
const BytesPerPatternByte = 1300

// Regexp is a compiled pattern. It is safe for concurrent use.
type Regexp struct {
	pattern string
	whole   *regexp2.Regexp // matches whole texts
	part    *regexp2.Regexp // matches anywhere in a text
	groups  []capture       // by their numbers in Java
}

// capture is a capturing group of a pattern.
type capture struct {
	name   string // may be empty
	number int    // in the translation, which has more groups than the pattern
}

// Compile compiles a pattern as Java's Pattern.compile does.
func Compile(pattern string) (*Regexp, error) {
	return compile(pattern, scope{})
}

// CompileIgnoringCase compiles a pattern as Java does with Pattern.CASE_INSENSITIVE.
func CompileIgnoringCase(pattern string) (*Regexp, error) {
	return compile(pattern, scope{ignoresCase: true})
}

func compile(pattern string, flags scope) (*Regexp, error) {
	const maxBytes, maxTranslatedBytes = 64 << 10, 1 << 20 // a longer one can take seconds and gigabytes
	if len(pattern) > maxBytes {
		return nil, errors.New("it is longer than 64 KiB")
	}

	t := &translator{rest: expandQuotes(pattern), scope: flags, captures: []capture{{number: 0}}}
	translated := t.alternatives()
	if t.rest != "" {
		t.fail(errors.New("a ) has no ( before it"))
	}
	if t.err != nil {
		return nil, t.err
	}
	if len(translated) > maxTranslatedBytes {
		return nil, errors.New("it is too complex: split it, or make it shorter")
	}

	whole, err := regexp2.Compile(`\A(?:` + translated + `)\z`)
	if err != nil {
		return nil, err
	}
	part, err := regexp2.Compile(translated)
	if err != nil {
		return nil, err
	}

	r := &Regexp{pattern: pattern, whole: whole, part: part, groups: t.captures}
	r.SetTimeout(MatchTimeout)
	return r, nil
}

// SetTimeout sets another limit than [MatchTimeout]. It must be called before the first match.
func (r *Regexp) SetTimeout(limit time.Duration) {
	r.whole.MatchTimeout, r.part.MatchTimeout = limit, limit
}

// String returns the pattern.
func (r *Regexp) String() string { return r.pattern }

// Matches reports whether the pattern matches the whole text. It only fails if that takes longer than [MatchTimeout].
func (r *Regexp) Matches(text string) (bool, error) {
	matches, err := r.whole.MatchString(text)
	if err != nil {
		return false, r.matchError(text, err)
	}
	return matches, nil
}

func (r *Regexp) matchError(text string, cause error) error {
	if errors.Is(cause, regexp2.ErrBacktrackingStackLimit) {
		return fmt.Errorf("the regular expression %.200s took too much memory for %.250s; make it simpler", r.pattern, text)
	}
	return fmt.Errorf("the regular expression %.200s took more than %s for %.250s; make it simpler",
		r.pattern, r.whole.MatchTimeout, text)
}
