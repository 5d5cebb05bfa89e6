package datagen

import (
	"fmt"
	"regexp/syntax"
	"unicode/utf8"
)

// openRepetitions is how many repetitions *, + and {n,} add at most to those that they need.
const openRepetitions = 8

// newMatches returns a generator that appends texts which match a regular expression.
func newMatches(pattern string) (generator, error) {
	expression, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return generator{}, fmt.Errorf("reading regex: %w", err)
	}
	return generator{
		size:   longestMatch(expression),
		append: func(dst []byte, r *random) []byte { return appendMatch(dst, expression, r) },
	}, nil
}

// repetitions returns how often the parts of an expression occur.
func repetitions(e *syntax.Regexp) (least, most int) {
	switch {
	case e.Op == syntax.OpQuest:
		return 0, 1
	case e.Op == syntax.OpStar:
		return 0, openRepetitions
	case e.Op == syntax.OpPlus:
		return 1, 1 + openRepetitions
	case e.Op != syntax.OpRepeat:
		return 1, 1
	case e.Max < 0:
		return e.Min, e.Min + openRepetitions
	}
	return e.Min, e.Max
}

// longestMatch returns a bound for the characters of a match, or any number above maxSize.
func longestMatch(e *syntax.Regexp) int {
	size := 0
	for _, part := range e.Sub {
		size += longestMatch(part)
	}
	if e.Op == syntax.OpLiteral {
		size = len(e.Rune)
	}

	_, most := repetitions(e)
	return min(max(size, 1)*most, maxSize+1)
}

func appendMatch(dst []byte, e *syntax.Regexp, r *random) []byte {
	switch e.Op {
	case syntax.OpLiteral:
		for _, character := range e.Rune {
			dst = utf8.AppendRune(dst, character)
		}
		return dst
	case syntax.OpCharClass:
		return appendOfClass(dst, e.Rune, r)
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return append(dst, 'a'+byte(r.IntN(26)))
	case syntax.OpAlternate:
		return appendMatch(dst, e.Sub[r.IntN(len(e.Sub))], r)
	}

	least, most := repetitions(e)
	for range least + r.IntN(most-least+1) {
		for _, part := range e.Sub {
			dst = appendMatch(dst, part, r)
		}
	}
	return dst
}

// appendOfClass appends a character of a class, which is given as pairs of a first and a last character.
func appendOfClass(dst []byte, pairs []rune, r *random) []byte {
	var count int32
	for i := 0; i < len(pairs); i += 2 {
		count += pairs[i+1] - pairs[i] + 1
	}

	index := r.Int32N(max(count, 1))
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i]+index <= pairs[i+1] {
			return utf8.AppendRune(dst, pairs[i]+index)
		}
		index -= pairs[i+1] - pairs[i] + 1
	}
	return dst
}
