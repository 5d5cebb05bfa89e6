package selector

import (
	"fmt"
	"strings"
	"unicode/utf8"
)

type tokenKind int

const (
	tokenEnd    tokenKind = iota
	tokenSymbol           // an operator, or a keyword in upper case
	tokenName
	tokenString
	tokenNumber
)

type token struct {
	kind     tokenKind
	text     string // without quotes
	position int    // in bytes
}

// lexer splits a condition into tokens. After its first error, every token is the end.
type lexer struct {
	text  string
	next  int // where the token after this one begins
	token token
	err   error
}

// fail notes an error, unless there is one already.
func (l *lexer) fail(position int, format string, a ...any) {
	if l.err == nil {
		column := utf8.RuneCountInString(l.text[:position]) + 1
		l.err = fmt.Errorf("at position %d: %s", column, fmt.Sprintf(format, a...))
	}
	l.next, l.token = len(l.text), token{position: len(l.text)}
}

// advance reads the next token.
func (l *lexer) advance() {
	l.skipSpace()
	start := l.next
	rest := l.text[start:]
	l.token = token{position: start}

	switch {
	case rest == "":
	case rest[0] == '\'':
		l.readQuoted(tokenString)
	case rest[0] == '"':
		l.readQuoted(tokenName)
	case isDigit(rest[0]) || len(rest) > 1 && rest[0] == '.' && isDigit(rest[1]):
		l.readNumber()
	case isLetter(rest[0]):
		l.readWord()
	case strings.HasPrefix(rest, "<>") || strings.HasPrefix(rest, "<=") || strings.HasPrefix(rest, ">="):
		l.take(tokenSymbol, 2)
	case strings.IndexByte("=<>+-*/(),", rest[0]) >= 0:
		l.take(tokenSymbol, 1)
	default:
		c, _ := utf8.DecodeRuneInString(rest)
		l.fail(start, "%q means nothing here: the comparisons are = <> < <= > >=, and an unusual name needs double quotes", c)
	}
}

// skipSpace skips white space and comments.
func (l *lexer) skipSpace() {
	for {
		rest := strings.TrimLeft(l.text[l.next:], " \t\r\n\f")
		l.next = len(l.text) - len(rest)

		switch {
		case strings.HasPrefix(rest, "--"):
			_, rest, _ = strings.Cut(rest, "\n")
		case strings.HasPrefix(rest, "/*"):
			var isClosed bool
			if _, rest, isClosed = strings.Cut(rest[2:], "*/"); !isClosed {
				l.fail(l.next, "the comment does not end")
			}
		default:
			return
		}
		l.next = len(l.text) - len(rest)
	}
}

func (l *lexer) take(kind tokenKind, length int) {
	l.token.kind, l.token.text = kind, l.text[l.next:l.next+length]
	l.next += length
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }

func isLetter(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c == '$'
}

// isInWord reports whether a byte can go on a name or a number.
func isInWord(c byte) bool { return isLetter(c) || isDigit(c) || c == '.' }

func (l *lexer) readWord() {
	rest, n := l.text[l.next:], 0
	for n < len(rest) && isInWord(rest[n]) {
		n++
	}

	l.take(tokenName, n)
	switch keyword := strings.ToUpper(l.token.text); keyword {
	case "AND", "OR", "NOT", "IS", "NULL", "TRUE", "FALSE", "BETWEEN", "IN", "CONTAINS", "STARTSWITH", "ENDSWITH":
		l.token.kind, l.token.text = tokenSymbol, keyword
	}
}

func (l *lexer) readNumber() {
	rest, n := l.text[l.next:], 1
	isSignOfExponent := func() bool { return (rest[n] == '+' || rest[n] == '-') && rest[n-1]|0x20 == 'e' }
	for n < len(rest) && (isInWord(rest[n]) || isSignOfExponent()) {
		n++
	}
	l.take(tokenNumber, n)
}

// readQuoted reads a text in quotes, in which two quotes stand for one.
func (l *lexer) readQuoted(kind tokenKind) {
	rest := l.text[l.next:]
	quote := rest[:1]
	for n := 1; n < len(rest); n++ {
		if strings.HasPrefix(rest[n:], quote+quote) {
			n++
		} else if rest[n] == quote[0] {
			l.take(kind, n+1)
			l.token.text = strings.ReplaceAll(rest[1:n], quote+quote, quote)
			return
		}
	}
	l.fail(l.next, "the closing %s is missing", quote)
}
