package schema

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// parser reads one statement. It asks for tokens only as it needs them, so the values of a long INSERT cost nothing.
//
// After the first error the parser behaves as if the statement had ended. So its methods return no errors, and every
// loop has to stop at the end.
type parser struct {
	dialect   Dialect
	session   Session
	lexer     lexer
	ahead     []token
	statement *Statement
	err       error
}

func newParser(d Dialect, sql string, s Session) *parser {
	return &parser{
		dialect:   d,
		session:   s,
		lexer:     lexer{dialect: d, mode: s.SQLMode, sql: sql},
		statement: &Statement{dialect: d, Database: d.normalizeName(s.Database)},
	}
}

// peek returns the token that comes after n others, without consuming it.
func (p *parser) peek(n int) token {
	if p.err != nil {
		return token{}
	}

	for len(p.ahead) <= n {
		p.ahead = append(p.ahead, p.lexer.next())
	}

	return p.ahead[n]
}

func (p *parser) next() token {
	t := p.peek(0)
	if t.kind == endToken || t.kind == brokenToken {
		p.fail("the rest of the statement")
		return token{}
	}

	p.ahead = slices.Delete(p.ahead, 0, 1)

	return t
}

// fail records an error. It does not quote the statement (I3).
func (p *parser) fail(expected string) {
	if p.err == nil {
		p.err = fmt.Errorf("expected %s at byte %d", expected, p.peek(0).start)
	}
}

// match returns the number of tokens in the first of the phrases that comes next, or 0. A phrase consists of keywords
// and symbols, separated by spaces.
func (p *parser) match(phrases []string) int {
	for _, phrase := range phrases {
		for n := 0; ; n++ {
			word, rest, hasMore := strings.Cut(phrase, " ")
			if !p.peek(n).is(word) {
				break
			}
			if !hasMore {
				return n + 1
			}
			phrase = rest
		}
	}

	return 0
}

// isAt reports whether one of the phrases comes next.
func (p *parser) isAt(phrases ...string) bool {
	return p.match(phrases) > 0
}

// accept consumes the first of the phrases that comes next, and reports whether there was one.
func (p *parser) accept(phrases ...string) bool {
	n := p.match(phrases)
	p.ahead = slices.Delete(p.ahead, 0, n)

	return n > 0
}

// acceptAll consumes the phrases in any number and order.
func (p *parser) acceptAll(phrases ...string) {
	for p.isAt(phrases...) {
		p.accept(phrases...)
	}
}

func (p *parser) expect(phrases ...string) {
	if !p.accept(phrases...) {
		p.fail(strings.Join(phrases, " or "))
	}
}

func (p *parser) isAtEnd() bool {
	return p.peek(0).kind == endToken || p.isAt(";")
}

// isAtClauseEnd reports whether an element of a table or a clause of ALTER TABLE ends here.
func (p *parser) isAtClauseEnd() bool {
	return p.isAtEnd() || p.isAt(",", ")", "PARTITION BY", "REMOVE PARTITIONING")
}

// skip consumes one token, or a pair of brackets with all that is between them.
func (p *parser) skip() {
	for depth := 0; p.err == nil; {
		switch t := p.next(); {
		case t.is("("), t.is("{"):
			depth++
		case t.is(")"), t.is("}"):
			depth--
		}

		if depth <= 0 {
			return
		}
	}
}

// skipExpression is like skip, and returns the names within the brackets that are not those of functions. If there are none, it
// returns the empty name.
func (p *parser) skipExpression() (names []string) {
	for depth := 0; p.err == nil; {
		switch t := p.next(); {
		case t.is("("), t.is("{"):
			depth++
		case t.is(")"), t.is("}"):
			depth--
		case (t.kind == wordToken || t.kind == nameToken) && !p.isAt("(") && !slices.Contains(names, t.text):
			names = append(names, t.text)
		}

		if depth <= 0 {
			break
		}
	}

	if names == nil {
		return []string{""}
	}
	return names
}

// skipUntil stops before the first of the phrases that is not within brackets, or at the end.
func (p *parser) skipUntil(phrases ...string) {
	for !p.isAtEnd() && !p.isAt(phrases...) {
		p.skip()
	}
}

func (p *parser) skipClause() {
	for !p.isAtClauseEnd() {
		p.skip()
	}
}

// skipWait skips MariaDB's time limit for locks.
func (p *parser) skipWait() {
	if p.accept("WAIT") {
		p.next()
	}
	p.accept("NOWAIT")
}

// list calls read for each element of a list with commas.
func (p *parser) list(read func()) {
	read()
	for p.accept(",") {
		read()
	}
}

func (p *parser) name() string {
	if !p.peek(0).isName() {
		p.fail("a name")
	}

	return p.next().text
}

// qualifiedName returns the parts of a name with dots. It leaves out a final asterisk.
func (p *parser) qualifiedName() []string {
	p.accept(".")

	parts := []string{p.name()}
	for p.accept(".") && !p.accept("*") {
		parts = append(parts, p.name())
	}

	return parts
}

// columnName reads the name of a column, which some servers allow to be qualified.
func (p *parser) columnName() string {
	parts := p.qualifiedName()
	return parts[len(parts)-1]
}

func (p *parser) tableID() TableID {
	parts := p.qualifiedName()
	if len(parts) == 1 {
		return p.dialect.Normalize(TableID{p.session.Database, parts[0]})
	}

	return p.dialect.Normalize(TableID{parts[0], parts[1]})
}

// target reads the name of a table that the statement may change.
func (p *parser) target() TableID {
	id := p.tableID()
	p.addTarget(id)

	return id
}

func (p *parser) addTarget(id TableID) {
	if p.err == nil && !slices.Contains(p.statement.Tables, id) {
		p.statement.Tables = append(p.statement.Tables, id)
	}
}

// integer reads a length. Like the server, it ignores a fraction.
func (p *parser) integer() int {
	digits, _, _ := strings.Cut(p.next().text, ".")

	n, err := strconv.ParseUint(digits, 10, 32)
	if err != nil {
		p.fail("a length")
	}

	return int(n)
}

// optionValue reads a value, and the equals sign that may precede it.
func (p *parser) optionValue() string {
	p.accept("=")
	return p.next().text
}

// hasMariaDBMode reports whether the server is MariaDB and the session has a bit of sql_mode set.
func (p *parser) hasMariaDBMode(mode uint64) bool {
	return p.dialect.IsMariaDB && p.session.SQLMode&mode != 0
}
