package schema

import (
	"encoding/hex"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

type tokenKind int

const (
	endToken  tokenKind = iota
	wordToken           // a keyword, or a name without quotes
	nameToken           // a name in quotes
	stringToken
	numberToken
	binaryToken // x'1f', 0x1f, b'101' or 0b101; the text is hexadecimal
	symbolToken
	brokenToken // a quote that is not closed, or a malformed literal
)

type token struct {
	kind       tokenKind
	text       string // without quotes and escapes
	start, end int    // offsets in the statement
}

// is reports whether the token is the given keyword or symbol.
func (t token) is(text string) bool {
	isUnquoted := t.kind == wordToken || t.kind == symbolToken
	return isUnquoted && len(t.text) == len(text) && strings.EqualFold(t.text, text)
}

func (t token) isName() bool {
	return t.kind == wordToken || t.kind == nameToken
}

// lexer splits a statement into tokens. It skips comments, except for those that the server executes.
type lexer struct {
	dialect Dialect
	mode    uint64
	sql     string

	offset           int
	previous         token
	isAfterQualifier bool // the last tokens were a name and a dot
	isInComment      bool // within a comment that is executed
}

var (
	numberPattern  = regexp.MustCompile(`^(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?`)
	binaryPattern  = regexp.MustCompile(`^0(x[0-9a-fA-F]+|b[01]+)$`)
	commentPattern = regexp.MustCompile(`^/\*(M?)!(\d{5,6})?`)
)

func (l *lexer) next() token {
	l.skipSpace()

	t := token{start: l.offset}
	t.kind, t.text = l.scan()
	t.end = l.offset

	l.isAfterQualifier = t.is(".") && l.previous.isName()
	l.previous = t

	return t
}

func (l *lexer) scan() (tokenKind, string) {
	rest := l.sql[l.offset:]
	if rest == "" {
		return endToken, ""
	}

	switch c := rest[0]; {
	case c == '`', c == '"' && l.mode&modeANSIQuotes != 0:
		return l.scanQuoted(nameToken, c)
	case c == '[' && l.dialect.IsMariaDB && l.mode&modeMSSQL != 0:
		return l.scanQuoted(nameToken, ']')
	case c == '\'', c == '"':
		return l.scanQuoted(stringToken, c)
	case isWordByte(c):
		return l.scanWord(rest)
	case c == '.':
		isQualifier := l.previous.isName() && l.previous.end == l.offset
		if number := numberPattern.FindString(rest); number != "" && !isQualifier {
			return numberToken, l.take(len(number))
		}
	}

	return symbolToken, l.take(1)
}

// scanWord reads what begins with a letter or a digit. A name may begin with digits, too.
func (l *lexer) scanWord(rest string) (tokenKind, string) {
	length := 0
	for length < len(rest) && isWordByte(rest[length]) {
		length++
	}

	switch word := rest[:length]; {
	case l.isAfterQualifier:
		return nameToken, l.take(length)

	case word[0] == '0' && binaryPattern.MatchString(word):
		l.take(length)
		return binaryLiteral(word[1:2], word[2:])

	case word[0] >= '0' && word[0] <= '9':
		if number := numberPattern.FindString(rest); len(number) >= length {
			return numberToken, l.take(len(number))
		}

	case length == 1 && strings.HasPrefix(rest[1:], "'") && strings.Contains("nNxXbB", word):
		prefix := strings.ToLower(l.take(1))
		kind, text := l.scanQuoted(stringToken, '\'')
		if prefix == "n" || kind == brokenToken {
			return kind, text
		}

		return binaryLiteral(prefix, text)
	}

	return wordToken, l.take(length)
}

// binaryLiteral converts digits of the base x or b to whole bytes in hexadecimal.
func binaryLiteral(base, digits string) (tokenKind, string) {
	if base == "x" {
		return binaryToken, strings.Repeat("0", len(digits)%2) + strings.ToLower(digits)
	}

	number, ok := new(big.Int).SetString("0"+digits, 2)
	if !ok {
		return brokenToken, ""
	}

	return binaryToken, hex.EncodeToString(number.FillBytes(make([]byte, (len(digits)+7)/8)))
}

// escapes maps the character after a backslash to its meaning. Any other character stands for itself.
var escapes = map[byte]string{
	'0': "\x00", 'b': "\b", 'n': "\n", 'r': "\r", 't': "\t", 'Z': "\x1a", '%': `\%`, '_': `\_`,
}

func (l *lexer) scanQuoted(kind tokenKind, quote byte) (tokenKind, string) {
	hasEscapes := kind == stringToken && l.mode&modeNoBackslashEscapes == 0
	l.offset++

	var text strings.Builder
	for l.offset < len(l.sql) {
		c := l.take(1)[0]
		hasMore := l.offset < len(l.sql)

		switch {
		case c == quote && hasMore && l.sql[l.offset] == quote:
			text.WriteString(l.take(1))
		case c == quote:
			return kind, text.String()
		case c == '\\' && hasEscapes && hasMore:
			escaped := l.take(1)
			if meaning, ok := escapes[escaped[0]]; ok {
				escaped = meaning
			}
			text.WriteString(escaped)
		default:
			text.WriteByte(c)
		}
	}

	return brokenToken, ""
}

func (l *lexer) skipSpace() {
	for l.offset < len(l.sql) {
		switch rest := l.sql[l.offset:]; {
		case rest[0] <= ' ':
			l.offset++
		case rest[0] == '#', strings.HasPrefix(rest, "--") && (len(rest) == 2 || rest[2] <= ' '):
			l.skipPast("\n")
		case strings.HasPrefix(rest, "/*"):
			l.openComment(rest)
		case l.isInComment && strings.HasPrefix(rest, "*/"):
			l.offset += 2
			l.isInComment = false
		default:
			return
		}
	}
}

// openComment skips a comment, or only its opening if the server executes it.
func (l *lexer) openComment(rest string) {
	if match := commentPattern.FindStringSubmatch(rest); match != nil && l.isExecuted(match[1], match[2]) {
		l.offset += len(match[0])
		l.isInComment = true
		return
	}

	l.offset += 2
	l.skipPast("*/")
}

// isExecuted reports whether the server executes a comment such as /*!80023 or /*M!100301.
func (l *lexer) isExecuted(marker, digits string) bool {
	version, _ := strconv.Atoi(digits) // without digits, every version executes it
	if marker == "M" {
		return l.dialect.isMariaDBSince(version)
	}

	isForMySQLOnly := version >= 50700 && version <= 99999

	return l.dialect.isMySQLSince(version) || l.dialect.isMariaDBSince(version) && !isForMySQLOnly
}

func (l *lexer) skipPast(end string) {
	_, rest, _ := strings.Cut(l.sql[l.offset:], end)
	l.offset = len(l.sql) - len(rest)
}

func (l *lexer) take(length int) string {
	l.offset += length
	return l.sql[l.offset-length : l.offset]
}

func isWordByte(c byte) bool {
	isLetter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= 0x80
	return isLetter || c >= '0' && c <= '9' || c == '_' || c == '$'
}
