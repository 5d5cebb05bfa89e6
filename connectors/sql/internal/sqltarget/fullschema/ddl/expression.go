package ddl

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// The translator knows only what means the same on all servers. A check that is translated wrongly could refuse an
// application's rows long after the copy was made, so it refuses the rest: division, which PostgreSQL does in integers; arithmetic
// on dates; patterns; and the order of texts, which depends on a collation.

// class is the kind of values that a term has.
type class uint8

const (
	otherClass class = iota
	nullClass
	numberClass
	textClass
	bytesClass
	timeClass
	boolClass
)

// term is a translated part of an expression.
type term struct {
	sql       string
	class     class
	literal   *string // the value of a constant
	isLoose   bool    // it has texts that the source compares by a collation
	isNow     bool
	isRounded bool   // it is a decimal that the target computes in floating point
	list      []term // of an array
}

// maxDepth bounds the recursion.
const maxDepth = 200

// translator parses an expression. After the first error, it discards the remaining tokens.
type translator struct {
	designer
	tokens []token
	value  *replica.Column // that VALUE stands for in the check of a domain
	depth  int
	err    error
}

// translate returns an expression of the source in the dialect of the target. The error is a clause that says why it can't.
func (d designer) translate(sql string, value *replica.Column) (string, error) {
	result, err := d.translateTerm(sql, value)
	return result.sql, err
}

func (d designer) translateTerm(sql string, value *replica.Column) (term, error) {
	t := &translator{designer: d, value: value}
	t.tokens, t.err = tokenize(sql, !d.isFromPostgreSQL())

	result := t.disjunction()
	if len(t.tokens) > 0 || result.list != nil {
		t.refuse(cmp.Or(t.peek().text, "an array"))
	}
	if t.err != nil {
		return term{}, t.err
	}
	return result, nil
}

func (t *translator) fail(err error) term {
	t.err, t.tokens = cmp.Or(t.err, err), nil
	return term{}
}

func (t *translator) refuse(what string) term {
	return t.fail(fmt.Errorf("%.40s in its expression has no translation for %s", cmp.Or(what, "the end"), t.Dialect))
}

func (t *translator) peek() token {
	if len(t.tokens) == 0 {
		return token{}
	}
	return t.tokens[0]
}

func (t *translator) next() token {
	next := t.peek()
	t.tokens = t.tokens[min(1, len(t.tokens)):]
	return next
}

// accept consumes the first of some keywords or symbols that comes next, and returns it, or "".
func (t *translator) accept(texts ...string) string {
	for _, text := range texts {
		if t.peek().is(text) {
			t.next()
			return text
		}
	}
	return ""
}

func (t *translator) expect(text string) {
	if t.accept(text) == "" {
		t.refuse(t.peek().text)
	}
}

func condition(format string, args ...any) term {
	return term{sql: "(" + fmt.Sprintf(format, args...) + ")", class: boolClass}
}

func (t *translator) disjunction() term {
	if t.depth++; t.depth > maxDepth {
		return t.fail(errors.New("its expression is nested too deeply"))
	}
	defer func() { t.depth-- }()

	left := t.conjunction()
	for t.accept("OR") != "" {
		left = condition("%s OR %s", left.sql, t.conjunction().sql)
	}
	return left
}

func (t *translator) conjunction() term {
	left := t.negation()
	for t.accept("AND") != "" {
		left = condition("%s AND %s", left.sql, t.negation().sql)
	}
	return left
}

func (t *translator) negation() term {
	isNegated := false
	for t.accept("NOT") != "" {
		isNegated = !isNegated
	}
	if isNegated {
		return condition("NOT %s", t.predicate().sql)
	}
	return t.predicate()
}

func (t *translator) predicate() term {
	left := t.sum()
	if operator := t.accept("=", "<>", "!=", "<=", ">=", "<", ">"); operator != "" {
		return t.comparison(left, strings.Replace(operator, "!=", "<>", 1))
	}
	if t.accept("IS") != "" {
		negation, what := t.accept("NOT"), t.accept("NULL", "TRUE", "FALSE")
		if what == "" {
			return t.refuse("IS " + t.peek().text)
		}
		return condition("%s %s", left.sql, strings.Join(strings.Fields("IS "+negation+" "+what), " "))
	}

	negation := t.accept("NOT")
	switch {
	case t.accept("IN") != "":
		t.expect("(")
		left = t.membership(left, t.terms(")"))
	case t.accept("BETWEEN") != "":
		low := t.compare(left, ">=", t.sum())
		t.expect("AND")
		left = condition("%s AND %s", low.sql, t.compare(left, "<=", t.sum()).sql)
	case negation != "":
		return t.refuse(t.peek().text)
	}

	if negation != "" {
		return condition("NOT %s", left.sql)
	}
	return left
}

// comparison reads what follows the operator. PostgreSQL prints IN as a comparison with the elements of an array.
func (t *translator) comparison(left term, operator string) term {
	quantifier := t.accept("ANY", "ALL")
	right := t.sum()

	switch {
	case quantifier == "":
		return t.compare(left, operator, right)
	case right.list != nil && quantifier == "ANY" && operator == "=":
		return t.membership(left, right.list)
	case right.list != nil && quantifier == "ALL" && operator == "<>":
		return condition("NOT %s", t.membership(left, right.list).sql)
	}
	return t.refuse(operator + " " + quantifier)
}

func (t *translator) compare(left term, operator string, right term) term {
	isEmpty := func(x term) bool { return x.literal != nil && *x.literal == "" }
	isEquality := operator == "=" || operator == "<>"
	isTimeWithText := left.class == timeClass && right.literal != nil || right.class == timeClass && left.literal != nil

	switch {
	case left.class == otherClass, left.class != right.class && !isTimeWithText:
		return t.refuse("a comparison of such values")
	case left.class == textClass && !isTimeWithText && !isEquality,
		(left.isLoose || right.isLoose) && (operator != "<>" || !isEmpty(left) && !isEmpty(right)):
		return t.fail(errors.New("it compares texts by the source's collation"))
	}
	return condition("%s %s %s", left.sql, operator, right.sql)
}

func (t *translator) membership(left term, elements []term) term {
	var list []string
	for _, element := range elements {
		t.compare(left, "=", element)
		list = append(list, element.sql)
	}
	return condition("%s IN (%s)", left.sql, strings.Join(list, ", "))
}

// terms reads a list up to the symbol that ends it.
func (t *translator) terms(end string) []term {
	list := []term{}
	for t.err == nil && t.accept(end) == "" {
		if len(list) > 0 {
			t.expect(",")
		}
		list = append(list, t.disjunction())
	}
	return list
}

func (t *translator) sum() term {
	left := t.product()
	for operator := t.accept("+", "-"); operator != ""; operator = t.accept("+", "-") {
		left = t.arithmetic(left, operator, t.product())
	}
	return left
}

func (t *translator) product() term {
	left := t.signed()
	for t.accept("*") != "" {
		left = t.arithmetic(left, "*", t.signed())
	}
	return left
}

func (t *translator) arithmetic(left term, operator string, right term) term {
	if left.class != numberClass || right.class != numberClass {
		return t.refuse(operator + " for other values than numbers")
	}
	if left.isRounded || right.isRounded {
		return t.refuse(operator + " for decimals")
	}

	if t.Dialect == sqldb.PostgreSQL { // it would overflow in the type of the operands, where MySQL computes in 64 bits
		left.sql += "::numeric"
	}
	return term{sql: "(" + left.sql + " " + operator + " " + right.sql + ")", class: numberClass}
}

func number(text string) term { return term{sql: text, class: numberClass, literal: &text} }

func (t *translator) signed() term {
	isNegative := t.accept("-") != ""
	operand := t.primary()
	for t.accept("::") != "" {
		operand = t.cast(operand, t.typeName())
	}

	switch {
	case !isNegative:
		return operand
	case operand.class == numberClass && operand.literal != nil && !strings.HasPrefix(operand.sql, "-"):
		return number("-" + operand.sql)
	}
	return t.arithmetic(number("0"), "-", operand)
}

// typeName reads the type of a cast, and returns it without its schema and its arguments.
func (t *translator) typeName() string {
	name := t.next().text
	for t.accept(".") != "" {
		name = t.next().text
	}
	for t.err == nil {
		switch word := t.accept("varying", "precision", "with", "without", "time", "zone", "(", "["); word {
		case "":
			return name
		case "(":
			t.terms(")")
			name += "()"
		case "[":
			t.expect("]")
			name += "[]"
		default:
			name += " " + word
		}
	}
	return name
}

var (
	numberTypes = []string{"smallint", "integer", "bigint", "numeric", "real", "double precision"}
	textTypes   = []string{"text", "character varying", "bpchar"}

	plainNumber = regexp.MustCompile(`^-?\d+(\.\d+)?([eE][-+]?\d+)?$`)
	plainTime   = regexp.MustCompile(`^(\d{4}-\d\d-\d\d|\d\d:\d\d:\d\d(\.\d+)?|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)?)$`)
	plainBytes  = regexp.MustCompile(`^\\x([0-9a-f]*)$`)
)

// cast accepts the casts that PostgreSQL prints for constants, and those that change no value.
func (t *translator) cast(operand term, name string) term {
	isEnum := slices.ContainsFunc(t.source.Types, func(u tablestream.UserType) bool { return u.Name.Table == name && len(u.Labels) > 0 })
	isText := slices.Contains(textTypes, name)

	switch {
	case name == "bpchar" && operand.class == textClass && operand.literal != nil: // its padding does not count
		trimmed := strings.TrimRight(*operand.literal, " ")
		return term{sql: QuoteText(t.Dialect, trimmed), class: textClass, literal: &trimmed}
	case operand.class == nullClass, operand.class == textClass && isText:
		return operand
	case operand.list != nil && slices.Contains(textTypes, strings.TrimSuffix(name, "[]")):
		return operand
	case operand.class == numberClass && (name == "numeric" || name == "double precision"):
		return operand
	case operand.class == numberClass && operand.literal != nil && slices.Contains(numberTypes, name) && !strings.ContainsAny(operand.sql, ".eE"):
		return operand
	case operand.class != textClass || operand.literal == nil:
		return t.refuse("a cast to " + name)
	}

	text := *operand.literal
	switch inUTC := strings.TrimSuffix(text, "+00"); {
	case slices.Contains(numberTypes, name) && plainNumber.MatchString(text):
		return number(text)
	case isEnum, name == "uuid", name == "json", name == "jsonb":
		return operand
	case (name == "date" || strings.HasPrefix(name, "timestamp") || name == "time without time zone") && plainTime.MatchString(inUTC):
		return term{sql: QuoteText(t.Dialect, inUTC), class: timeClass, literal: &inUTC}
	case name == "bytea" && plainBytes.MatchString(text):
		return t.bytes(text[2:])
	case strings.HasSuffix(name, "[]") && text == "{}": // arrays become JSON
		return term{sql: "'[]'", literal: new("[]")}
	}
	return t.refuse("a cast to " + name)
}

func (t *translator) bytes(digits string) term {
	if t.Dialect == sqldb.PostgreSQL {
		return term{sql: `E'\\x` + digits + "'", class: bytesClass, literal: &digits}
	}
	return term{sql: "x'" + digits + "'", class: bytesClass, literal: &digits}
}

func (t *translator) primary() term {
	next := t.next()
	word := strings.ToLower(next.text)
	switch {
	case next.kind == numberToken:
		return number(next.text)
	case next.kind == textToken && !strings.Contains(next.text, "\x00"):
		return term{sql: QuoteText(t.Dialect, next.text), class: textClass, literal: &next.text}
	case next.kind == bytesToken:
		return t.bytes(next.text)
	case next.kind == nameToken:
		return t.columnTerm(t.column(next.text), next.text)
	case next.is("("):
		inner := t.disjunction()
		t.expect(")")
		return inner
	case next.kind != wordToken:
		return t.refuse(next.text)

	case word == "null":
		return term{sql: "NULL", class: nullClass}
	case word == "true", word == "false":
		return term{sql: strings.ToUpper(word), class: boolClass, literal: &word}
	case word == "array" && t.accept("[") != "":
		return term{list: t.terms("]")}
	case next.text == "VALUE" && t.value != nil:
		return t.columnTerm(t.value, next.text)
	case t.accept(".") != "": // the schema of a function
		name := t.next().text
		t.expect("(")
		if name != "uuid_generate_v4" && name != "gen_random_uuid" {
			return t.refuse(name + "()")
		}
		return t.call(name, t.terms(")"))
	case t.accept("(") != "":
		return t.call(word, t.terms(")"))
	case t.column(next.text) != nil:
		return t.columnTerm(t.column(next.text), next.text)
	}
	return t.call(word, nil)
}

// columnTerm returns the term for a column, which is nil if the table has none with that name.
func (t *translator) columnTerm(c *replica.Column, name string) term {
	if c == nil {
		return t.refuse(name)
	}

	details := t.details(c)
	result := term{sql: t.Dialect.Quote(c.Name), isLoose: details.IsLoose}
	result.isRounded = t.Dialect == sqldb.SQLite && c.Type.Kind == table.Decimal
	switch kind := c.Type.Kind; {
	case t.isFromPostgreSQL() && strings.HasPrefix(details.Type, "character("): // PostgreSQL ignores its padding
		result.sql, result.class = "rtrim("+result.sql+")", textClass
	case t.Dialect == sqldb.PostgreSQL && t.isBoolean(c, details):
		result.sql, result.class = result.sql+"::integer", numberClass
	case t.Dialect == sqldb.SQLite && kind.IsNumber() && c.Native == "TEXT":
		result.sql, result.class = "CAST("+result.sql+" AS NUMERIC)", numberClass
	case kind.IsNumber():
		result.class = numberClass
	case kind == table.Bool:
		result.class = boolClass
	case kind == table.String, kind == table.Enum, kind == table.UUID:
		result.class = textClass
	case kind == table.Bytes:
		result.class = bytesClass
	case kind.HasDate(), kind == table.Time:
		result.class = timeClass
	}
	return result
}

// randomUUIDs has an expression for a new UUID in each dialect.
var randomUUIDs = map[sqldb.Dialect]string{
	sqldb.PostgreSQL: "gen_random_uuid()",
	sqldb.MySQL:      "uuid()",
	sqldb.MariaDB:    "uuid()",
	sqldb.SQLite: "lower(hex(randomblob(4)) || '-' || hex(randomblob(2)) || '-4' || substr(hex(randomblob(2)), 2) || '-' || " +
		"substr('89ab', 1 + (random() & 3), 1) || substr(hex(randomblob(2)), 2) || '-' || hex(randomblob(6)))",
}

func (t *translator) call(name string, args []term) term {
	var sqls []string
	var first term
	for _, arg := range args {
		sqls, first.isLoose = append(sqls, arg.sql), first.isLoose || arg.isLoose
		first.class, first.isRounded = args[0].class, first.isRounded || arg.isRounded
	}
	with := func(function string, result class) term {
		sql := function + "(" + strings.Join(sqls, ", ") + ")"
		return term{sql: sql, class: result, isLoose: first.isLoose && result == textClass, isRounded: first.isRounded}
	}
	hasOneText := len(args) == 1 && first.class == textClass
	is := func(names ...string) bool { return slices.Contains(names, name) }

	switch countsCharacters := is("char_length", "character_length") || is("length") && t.isFromPostgreSQL(); {
	case is("now", "current_timestamp", "localtimestamp", "transaction_timestamp", "statement_timestamp", "clock_timestamp"):
		return term{sql: "CURRENT_TIMESTAMP", class: timeClass, isNow: true}
	case is("current_date", "curdate"):
		return term{sql: "CURRENT_DATE", class: timeClass}
	case is("uuid", "gen_random_uuid", "uuid_generate_v4", "uuidv4") && len(args) == 0:
		return term{sql: randomUUIDs[t.Dialect], class: textClass}
	case countsCharacters && hasOneText && t.Dialect == sqldb.SQLite:
		return with("length", numberClass)
	case countsCharacters && hasOneText:
		return with("char_length", numberClass)
	case is("lower", "lcase") && hasOneText:
		return with("lower", textClass)
	case is("upper", "ucase") && hasOneText:
		return with("upper", textClass)
	case is("trim", "btrim") && hasOneText:
		return with("trim", textClass)
	case is("abs") && first.class == numberClass:
		return with("abs", numberClass)
	case is("coalesce", "ifnull") && len(args) > 1 && !slices.ContainsFunc(args, func(arg term) bool { return arg.class != first.class }):
		return with("coalesce", first.class)
	case is("json_valid") && len(args) == 1 && t.Dialect == sqldb.SQLite:
		// Older versions of SQLite, such as 3.40, return false for null. Programs that use one would refuse such rows.
		valid := with("json_valid", boolClass)
		valid.sql = "(CASE WHEN " + sqls[0] + " IS NOT NULL THEN " + valid.sql + " END)"
		return valid
	}
	return t.refuse(name + "()")
}
