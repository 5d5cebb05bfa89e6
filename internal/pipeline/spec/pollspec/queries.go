package pollspec

import (
	"errors"
	"iter"
	"strings"
	"unicode"
)

// Syntax says how a database writes quotes and comments.
type Syntax int

// These are the databases whose queries can be polled.
const (
	SQLite Syntax = iota
	PostgreSQL
	MySQL
)

// TrimQuery removes the semicolons at the end of a query, with the comments after them, so that it can be a subquery.
func TrimQuery(text string, syntax Syntax) string {
	end := len(text)
	for at := range syntax.tokens(text) {
		if text[at] == ';' {
			end = min(end, at)
		} else {
			end = len(text)
		}
	}
	return strings.TrimRight(text[:end], "; \t\r\n")
}

// CheckSubquery returns an error if a text would end the parentheses or the statement that it is put into.
func CheckSubquery(text string, syntax Syntax) error {
	errUnbalanced := errors.New("the query has unbalanced parentheses, or an unclosed quote or comment")

	text, depth := "("+text+"\n)", 0
	for at := range syntax.tokens(text) {
		switch text[at] {
		case ';':
			return errors.New("the query has several statements, but it must be one SELECT")
		case '(':
			depth++
		case ')':
			if depth--; depth == 0 && at < len(text)-1 {
				return errUnbalanced
			}
		}
	}
	if depth != 0 {
		return errUnbalanced
	}
	return nil
}

// tokens returns where the words, the quoted texts and the signs of a query begin.
func (s Syntax) tokens(text string) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := 0; at < len(text); {
			if n := s.blankLength(text[at:]); n > 0 {
				at += n
			} else if yield(at) {
				at += s.tokenLength(text[at:])
			} else {
				return
			}
		}
	}
}

// blankLength returns the length of the space or the comment with which a text begins, or 0.
func (s Syntax) blankLength(text string) int {
	isDoubleMinus := s == MySQL && len(text) > 2 && text[2] > ' '
	switch {
	case text[0] <= ' ':
		return 1
	case strings.HasPrefix(text, "--") && !isDoubleMinus, text[0] == '#' && s == MySQL:
		return endOf(text, 1, "\n")
	case !strings.HasPrefix(text, "/*"):
		return 0
	case s != PostgreSQL:
		return endOf(text, 2, "*/")
	}

	at := 2
	for depth := 1; depth > 0 && at < len(text); at++ { // PostgreSQL's comments nest
		if strings.HasPrefix(text[at:], "/*") {
			depth, at = depth+1, at+1
		} else if strings.HasPrefix(text[at:], "*/") {
			depth, at = depth-1, at+1
		}
	}
	return at
}

// tokenLength returns the length of the first token. A text with a doubled quote may count as two tokens.
func (s Syntax) tokenLength(text string) int {
	switch first := text[0]; {
	case s == MySQL && (first == '\'' || first == '"'):
		return endOfEscaped(text, 1)
	case s == PostgreSQL && (strings.HasPrefix(text, "E'") || strings.HasPrefix(text, "e'")):
		return endOfEscaped(text, 2)
	case first == '\'', first == '"', first == '`' && s != PostgreSQL:
		return endOf(text, 1, text[:1])
	case first == '[' && s == SQLite:
		return endOf(text, 1, "]")
	}

	word := text[:len(text)-len(strings.TrimLeftFunc(text, isInWord))]
	if s == PostgreSQL && text[0] == '$' && strings.Contains(word[1:], "$") {
		tag := word[:endOf(word, 1, "$")]
		return endOf(text, len(tag), tag)
	}
	return max(len(word), 1)
}

func isInWord(r rune) bool {
	return r == '_' || r == '$' || unicode.IsLetter(r) || unicode.IsDigit(r)
}

// endOf returns the index after the first delimiter from start on, or the length of the text.
func endOf(text string, start int, delimiter string) int {
	_, rest, _ := strings.Cut(text[start:], delimiter)
	return len(text) - len(rest)
}

// endOfEscaped is endOf for a text with backslash escapes, whose opening quote is before start.
func endOfEscaped(text string, start int) int {
	quote := text[start-1 : start]
	for at := start; at < len(text); at++ {
		if text[at] == '\\' || strings.HasPrefix(text[at:], quote+quote) {
			at++
		} else if text[at] == quote[0] {
			return at + 1
		}
	}
	return len(text)
}
