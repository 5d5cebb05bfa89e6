package selector

import (
	"errors"
	"fmt"
	"unicode/utf8"
)

// pattern is that of LIKE: characters, and these two wildcards.
type pattern []rune

const (
	anyCharacter rune = -1 // _
	anyText      rune = -2 // %
)

func compilePattern(text, escape string) (p pattern, err error) {
	if len(text) > maxPatternBytes {
		return nil, fmt.Errorf("a pattern may have %d bytes", maxPatternBytes)
	}
	if utf8.RuneCountInString(escape) > 1 {
		return nil, errors.New("ESCAPE takes one character")
	}

	isEscaped := false
	for _, c := range text {
		switch {
		case isEscaped:
			isEscaped = false
		case string(c) == escape:
			isEscaped = true
			continue
		case c == '_':
			c = anyCharacter
		case c == '%':
			c = anyText
		}
		p = append(p, c)
	}
	if isEscaped {
		return nil, errors.New("the pattern ends with its escape character")
	}
	return p, nil
}

// matches reports whether the pattern matches all of a text. After a mismatch it lets the last % take one more character.
func (p pattern) matches(text []byte) bool {
	var afterWildcard pattern
	var retryAt []byte
	hasWildcard := false
	for len(text) > 0 || len(p) > 0 {
		c, size := utf8.DecodeRune(text)
		switch {
		case len(p) > 0 && p[0] == anyText:
			p = p[1:]
			afterWildcard, retryAt, hasWildcard = p, text, true
		case len(p) > 0 && size > 0 && (p[0] == c || p[0] == anyCharacter):
			p, text = p[1:], text[size:]
		case hasWildcard && len(retryAt) > 0:
			_, size = utf8.DecodeRune(retryAt)
			retryAt = retryAt[size:]
			p, text = afterWildcard, retryAt
		default:
			return false
		}
	}
	return true
}
