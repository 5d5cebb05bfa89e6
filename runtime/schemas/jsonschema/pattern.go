package jsonschema

import (
	"regexp"
	"sync"

	"github.com/penstockio/penstock/internal/regexpsize"
)

// pattern is a regular expression. JSON Schema uses JavaScript's syntax, which Go supports only in part. A pattern is
// compiled when it is first used, which is seldom: only the names of properties are compared with patterns.
type pattern struct {
	text    string
	compile func() *regexp.Regexp // returns nil if it is too long or Go does not know it; then nothing matches
}

// maxPatternSize bounds the patterns that are compiled: repetitions make them much larger.
const maxPatternSize = 200

func newPattern(text string) *pattern {
	return &pattern{text, sync.OnceValue(func() *regexp.Regexp {
		if len(text) > maxPatternSize {
			return nil
		}
		compiled, err := regexp.Compile(text)
		if err != nil {
			return nil
		}
		return compiled
	})}
}

func (p *pattern) String() string { return p.text }

// MatchString reports whether a part of the string matches.
func (p *pattern) MatchString(s string) bool {
	compiled := p.compile()
	return compiled != nil && compiled.MatchString(s)
}

// compiledSize estimates the number of instructions of a pattern without compiling it.
func compiledSize(text string) int {
	if len(text) > maxPatternSize {
		return 0
	}
	return regexpsize.Instructions(text)
}
