package ddl

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

type tokenKind uint8

const (
	endToken  tokenKind = iota
	wordToken           // a keyword, or a name without quotes
	nameToken           // a name in quotes
	textToken
	numberToken
	bytesToken // its text is hexadecimal
	symbolToken
)

type token struct {
	kind tokenKind
	text string // without quotes and escapes
}

// is reports whether the token is a keyword or a symbol.
func (t token) is(text string) bool {
	return (t.kind == wordToken || t.kind == symbolToken) && strings.EqualFold(t.text, text)
}

// tokenPatterns are tried in their order. The first group of each is the token's text.
var tokenPatterns = []struct {
	kind    tokenKind
	pattern *regexp.Regexp
}{
	{bytesToken, regexp.MustCompile(`^[xX]'([0-9a-fA-F]*)'`)},
	{numberToken, regexp.MustCompile(`^((?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)`)},
	{wordToken, regexp.MustCompile(`^([\pL_][\pL\d_$]*)`)},
	{symbolToken, regexp.MustCompile(`^(::|<=>|<=|>=|<>|!=|[-+*=<>(),.\[\]]|[/%|&~!^@#?]+)`)},
}

// introducer is the character set with which MySQL prints the texts in an expression.
var introducer = regexp.MustCompile(`^_[a-z0-9]+'`)

// tokenize splits an expression as PostgreSQL or MySQL prints it.
func tokenize(sql string, isOfMySQL bool) (tokens []token, err error) {
	for sql = strings.TrimSpace(sql); sql != ""; sql = strings.TrimSpace(sql) {
		if prefix := introducer.FindString(sql); isOfMySQL && prefix != "" {
			sql = sql[len(prefix)-1:]
		}

		var t token
		switch sql[0] {
		case '\'':
			t.kind = textToken
			t.text, sql, err = cutQuoted(sql, isOfMySQL)
		case '"', '`':
			t.kind = nameToken
			t.text, sql, err = cutQuoted(sql, false)
		default:
			t, sql, err = cutUnquoted(sql)
		}
		if err != nil {
			return nil, err
		}
		tokens = append(tokens, t)
	}
	return tokens, nil
}

func cutUnquoted(sql string) (_ token, rest string, _ error) {
	for _, p := range tokenPatterns {
		if match := p.pattern.FindStringSubmatch(sql); match != nil {
			return token{p.kind, match[1]}, sql[len(match[0]):], nil
		}
	}
	return token{}, "", fmt.Errorf("%.10q in its expression has no translation", sql)
}

var escapes = map[byte]byte{'0': 0, 'b': '\b', 'n': '\n', 'r': '\r', 't': '\t', 'Z': 0x1a}

// cutQuoted returns the text within the quotes that sql begins with.
func cutQuoted(sql string, hasEscapes bool) (text, rest string, _ error) {
	var unquoted strings.Builder
	for i, quote := 1, sql[0]; i < len(sql); i++ {
		c, hasNext := sql[i], i+1 < len(sql)
		switch {
		case c == quote && hasNext && sql[i+1] == quote:
			i++
		case c == quote:
			return unquoted.String(), sql[i+1:], nil
		case c == '\\' && hasEscapes && hasNext:
			i++
			var isSpecial bool
			if c, isSpecial = escapes[sql[i]]; !isSpecial {
				c = sql[i]
			}
		}
		unquoted.WriteByte(c)
	}
	return "", "", errors.New("a quote in its expression is not closed")
}
