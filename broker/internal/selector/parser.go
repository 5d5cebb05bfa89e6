package selector

import (
	"bytes"
	"slices"
	"strings"

	"github.com/penstockio/penstock/broker/batch"
)

// evaluator computes a part of a condition for a record.
type evaluator func(*batch.Raw) value

// expression is a part of a condition that has been parsed.
type expression struct {
	evaluate evaluator
	kind     valueKind // that it has unless it is unknown
}

func constant(v value) expression {
	return expression{func(*batch.Raw) value { return v }, v.kind}
}

// parser has one method for each rule of the grammar. After an error they return expressions that are never evaluated.
type parser struct {
	lexer
	depth int
}

// accept reads the token if it is one of some symbols, and returns it. Otherwise it returns "".
func (p *parser) accept(symbols ...string) string {
	t := p.token
	if t.kind != tokenSymbol || !slices.Contains(symbols, t.text) {
		return ""
	}
	p.advance()
	return t.text
}

// acceptWord is accept for a keyword that RocketMQ lacks, and that can therefore be a name elsewhere.
func (p *parser) acceptWord(word string) bool {
	if p.token.kind != tokenName || !strings.EqualFold(p.token.text, word) {
		return false
	}
	p.advance()
	return true
}

func (p *parser) expect(symbol string) {
	if p.accept(symbol) == "" {
		p.want(symbol)
	}
}

// want fails because the token is not what the grammar wants.
func (p *parser) want(what string) {
	if p.token.kind == tokenEnd {
		p.fail(p.token.position, "want %s, but the condition ends", what)
	} else {
		p.fail(p.token.position, "want %s, not %.50q", what, p.token.text)
	}
}

// nested parses a rule within another one.
func (p *parser) nested(rule func() expression) expression {
	if p.depth == maxDepth {
		p.fail(p.token.position, "the condition is nested more than %d levels deep", maxDepth)
		return constant(unknown)
	}
	p.depth++
	defer func() { p.depth-- }()
	return rule()
}

// asCondition returns the evaluator of an expression that must be true, false or unknown.
func (p *parser) asCondition(position int, e expression) evaluator {
	switch e.kind {
	case kindProperty:
		return func(r *batch.Raw) value { return e.evaluate(r).asBoolean() }
	case kindString, kindInteger, kindFloat:
		p.fail(position, "want a condition, not a string or a number")
	}
	return e.evaluate
}

func (p *parser) or() expression  { return p.junction("OR", p.and) }
func (p *parser) and() expression { return p.junction("AND", p.not) }

func (p *parser) junction(keyword string, operand func() expression) expression {
	position := p.token.position
	e := operand()
	for p.accept(keyword) != "" {
		left := p.asCondition(position, e)
		position = p.token.position
		e = join(keyword == "OR", left, p.asCondition(position, operand()))
	}
	return e
}

// join returns OR if the value that decides is true, and AND if it is false.
func join(deciding bool, left, right evaluator) expression {
	return expression{func(r *batch.Raw) value {
		a := left(r)
		if a.is(deciding) {
			return a
		}
		if b := right(r); b.is(deciding) || a.kind != kindUnknown {
			return b
		}
		return unknown
	}, kindBoolean}
}

func negate(operand evaluator) expression {
	return expression{func(r *batch.Raw) value {
		if v := operand(r); v.kind == kindBoolean {
			return boolean(!v.isTrue())
		}
		return unknown
	}, kindBoolean}
}

func (p *parser) not() expression {
	if p.accept("NOT") == "" {
		return p.predicate()
	}
	position := p.token.position
	return negate(p.asCondition(position, p.nested(p.not)))
}

func (p *parser) predicate() expression {
	left := p.sum()
	if operator := p.accept("=", "<>", "<", "<=", ">", ">="); operator != "" {
		if (operator == "=" || operator == "<>") && p.accept("NULL") != "" { // as in RocketMQ, though not in SQL
			return isNull(left, operator == "=")
		}
		return comparison(operator, left, p.sum())
	}

	if p.accept("IS") != "" {
		wanted := p.accept("NOT") == ""
		p.expect("NULL")
		return isNull(left, wanted)
	}

	isNegated := p.accept("NOT") != ""
	test, exists := p.test(left)
	switch {
	case exists && isNegated:
		return negate(test.evaluate)
	case exists:
		return test
	case isNegated:
		p.want("BETWEEN, IN, LIKE, CONTAINS, STARTSWITH or ENDSWITH")
	}
	return left
}

func isNull(e expression, wanted bool) expression {
	return expression{func(r *batch.Raw) value { return boolean(e.evaluate(r).kind == kindUnknown == wanted) }, kindBoolean}
}

func comparison(operator string, left, right expression) expression {
	// What the comparison is if the left side is less, equal or greater.
	results := [3]bool{strings.Contains(operator, "<"), strings.Contains(operator, "="), strings.Contains(operator, ">")}
	needsOrder := results[0] != results[2]

	return expression{func(r *batch.Raw) value {
		if order, ok := compare(left.evaluate(r), right.evaluate(r), needsOrder); ok {
			return boolean(results[order+1])
		}
		return unknown
	}, kindBoolean}
}

// test parses what can follow an expression with or without NOT. It reports false if there is no such thing.
func (p *parser) test(left expression) (expression, bool) {
	var matches func([]byte) bool
	switch keyword := p.accept("BETWEEN", "IN", "CONTAINS", "STARTSWITH", "ENDSWITH"); {
	case keyword == "BETWEEN":
		low := p.sum()
		p.expect("AND")
		return join(false, comparison(">=", left, low).evaluate, comparison("<=", left, p.sum()).evaluate), true
	case keyword == "IN":
		matches = p.list()
	case keyword != "":
		part := []byte(p.string())
		has := map[string]func(s, part []byte) bool{
			"CONTAINS": bytes.Contains, "STARTSWITH": bytes.HasPrefix, "ENDSWITH": bytes.HasSuffix,
		}[keyword]
		matches = func(text []byte) bool { return has(text, part) }
	case p.acceptWord("LIKE"):
		matches = p.pattern().matches
	default:
		return left, false
	}

	return expression{func(r *batch.Raw) value {
		if v := left.evaluate(r); v.isText() {
			return boolean(matches(v.text))
		}
		return unknown
	}, kindBoolean}, true
}

func (p *parser) string() string {
	t := p.token
	if t.kind != tokenString {
		p.want("a string in single quotes")
	}
	p.advance()
	return t.text
}

func (p *parser) list() func([]byte) bool {
	p.expect("(")
	items := map[string]bool{p.string(): true}
	for p.accept(",") != "" {
		items[p.string()] = true
	}
	p.expect(")")
	return func(text []byte) bool { return items[string(text)] }
}

func (p *parser) pattern() pattern {
	position := p.token.position
	text, escape := p.string(), ""
	if p.acceptWord("ESCAPE") {
		escape = p.string()
	}

	compiled, err := compilePattern(text, escape)
	if err != nil {
		p.fail(position, "%v", err)
	}
	return compiled
}

func (p *parser) sum() expression     { return p.arithmetic(p.product, "+", "-") }
func (p *parser) product() expression { return p.arithmetic(p.factor, "*", "/") }

func (p *parser) arithmetic(operand func() expression, operators ...string) expression {
	e := operand()
	for operator := p.accept(operators...); operator != ""; operator = p.accept(operators...) {
		e = calculation(operator[0], e, operand())
	}
	return e
}

func calculation(operator byte, left, right expression) expression {
	return expression{func(r *batch.Raw) value { return calculate(operator, left.evaluate(r), right.evaluate(r)) }, kindFloat}
}

func (p *parser) factor() expression {
	switch symbol := p.accept("+", "-", "(", "TRUE", "FALSE", "NULL"); symbol {
	case "+", "-":
		return calculation(symbol[0], constant(value{kind: kindInteger}), p.nested(p.factor))
	case "(":
		e := p.nested(p.or)
		p.expect(")")
		return e
	case "TRUE", "FALSE":
		return constant(boolean(symbol == "TRUE"))
	case "NULL":
		return constant(unknown)
	}

	t, e := p.token, constant(unknown)
	switch t.kind {
	case tokenName:
		e = expression{func(r *batch.Raw) value { return property(r, t.text) }, kindProperty}
	case tokenString:
		e = constant(value{kind: kindString, text: []byte(t.text)})
	case tokenNumber:
		if e = constant(parseNumber([]byte(strings.TrimRight(t.text, "lL")))); e.kind == kindUnknown {
			p.want("a decimal number")
		}
	default:
		p.want("a name, a string or a number")
	}
	p.advance()
	return e
}
