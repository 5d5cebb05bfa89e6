package jsonschema

import (
	"regexp"
	"sync"

	compiler "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/penstockio/penstock/internal/limits/regexpsize"
)

// pattern is a regular expression. JSON Schema uses JavaScript's syntax, which Go supports only in part. A pattern is
// compiled when it is first used, which is seldom: only the names of properties are compared with patterns.
type pattern struct {
	text    string
	compile func() *regexp.Regexp // returns nil if it is too long or Go does not know it; then nothing matches
	size    func() int            // see compiledSize
}

// maxPatternSize bounds the patterns that are compiled: repetitions make them much larger.
const maxPatternSize = 200

func newPattern(text string) *pattern {
	compile := sync.OnceValue(func() *regexp.Regexp {
		if len(text) > maxPatternSize {
			return nil
		}
		compiled, err := regexp.Compile(text)
		if err != nil {
			return nil
		}
		return compiled
	})
	return &pattern{text, compile, sync.OnceValue(func() int { return compiledSize(text) })}
}

func (p *pattern) String() string { return p.text }

// MatchString reports whether a part of the string matches.
func (p *pattern) MatchString(s string) bool {
	compiled := p.compile()
	return compiled != nil && compiled.MatchString(s)
}

// matchWork returns the work of matching a name, in the parts that a comparison counts. At worst, each instruction of
// the pattern runs for each byte.
func matchWork(p compiler.Regexp, name string) int {
	const instructionsPerPart = 64
	return 1 + p.(*pattern).size()*(1+len(name))/instructionsPerPart
}

// compiledSize estimates the number of instructions of a pattern without compiling it.
func compiledSize(text string) int {
	if len(text) > maxPatternSize {
		return 0
	}
	return regexpsize.Instructions(text)
}
