package schema

import (
	"cmp"
	"encoding/hex"
	"regexp"
	"strings"
	"unicode/utf8"
)

// column reads what follows the name of a column, and adds the column and its indexes to an alteration.
func (p *parser) column(a *alteration, c columnSpec) {
	c.IsNullable = true
	p.dataType(&c)
	for !p.isAtClauseEnd() {
		p.columnAttribute(&c)
	}

	if c.IsAutoIncrement {
		c.IsNullable = false
	}
	if c.Type == "timestamp" && p.session.LegacyTimestamps && !c.saysNull && !c.IsGenerated {
		c.IsNullable, c.isLegacyTimestamp = false, true
	}

	a.columns = append(a.columns, c)
	a.addsVersioning = a.addsVersioning || c.isVersioned

	addIndex := func(index Index) {
		index.Parts = []IndexPart{{Column: c.Name}}
		a.addedIndexes = append(a.addedIndexes, indexSpec{Index: index, ifNotExists: c.isConditional})
	}
	if c.isPrimary {
		addIndex(Index{Name: primaryName, IsUnique: true})
	}
	if c.isUnique && (!c.isPrimary || !p.dialect.IsMariaDB) {
		addIndex(Index{IsUnique: true})
	}
	if c.hasReference && (p.dialect.IsMariaDB || p.dialect.isMySQLSince(90000)) {
		addIndex(Index{Name: c.constraint, IsImplicit: true})
	}
}

// dataType reads a type with its length or labels.
func (p *parser) dataType(c *columnSpec) {
	c.Length, c.Scale = NoLength, NoLength
	c.Type = p.typeName(c)

	if p.accept("(") {
		p.typeArguments(c)
		p.expect(")")
	}

	switch {
	case c.Type == "bool":
		c.Type, c.Length = "tinyint", 1
	case c.Type == "serial":
		c.Type, c.IsUnsigned = "bigint", true
		c.makeSerial()
	case c.Type == "json" && p.dialect.IsMariaDB:
		c.Type, c.Charset, c.IsJSON = "longtext", "utf8mb4", true
	case c.Type == "number" && c.Length == NoLength:
		c.Type = "double"
	case c.Type == "number":
		c.Type = "decimal"
	case c.Type == "blob" && c.Length == NoLength && p.hasMariaDBMode(modeOracle):
		c.Type = "longblob"
	}

	if _, ok := dataTypes[c.Type]; !ok {
		p.fail("a known data type")
	}
}

// typeName reads the words of a type, and resolves synonyms.
func (p *parser) typeName(c *columnSpec) string {
	isOracle, isMaxDB := p.hasMariaDBMode(modeOracle), p.session.SQLMode&modeMaxDB != 0
	if p.peek(1).is(".") {
		schema := p.name()
		isOracle, isMaxDB = isSameName(schema, "oracle_schema"), isSameName(schema, "maxdb_schema")
		p.next()
	}

	if p.accept("NATIONAL") || p.isAt("NCHAR", "NVARCHAR") {
		c.Charset = "utf8mb3"
	}

	switch {
	case p.accept("CHAR VARYING", "CHARACTER VARYING", "NCHAR VARYING", "NCHAR VARCHAR", "NCHAR VARCHARACTER"):
		return "varchar"
	case p.accept("LONG VARBINARY"):
		return "mediumblob"
	case p.accept("LONG VARCHAR", "LONG VARCHARACTER", "LONG CHAR VARYING", "LONG CHARACTER VARYING", "LONG"):
		return "mediumtext"
	case p.accept("DOUBLE PRECISION"):
		return "double"
	}

	switch name := strings.ToLower(p.name()); {
	case name == "real" && p.session.SQLMode&modeRealAsFloat != 0:
		return "float"
	case name == "date" && isOracle, name == "timestamp" && isMaxDB:
		return "datetime"
	default:
		return cmp.Or(typeSynonyms[name], name)
	}
}

func (p *parser) typeArguments(c *columnSpec) {
	switch c.family() {
	case labelFamily:
		p.list(func() { c.labels = append(c.labels, p.next()) })
	case clockFamily:
		c.Scale = p.integer()
	default:
		c.Length = p.integer()
		if p.accept(",") {
			c.Scale = p.integer()
		}
	}
}

func (p *parser) columnAttribute(c *columnSpec) {
	switch {
	case p.accept("NOT NULL ENABLE", "NOT NULL"):
		c.IsNullable, c.saysNull = false, false
	case p.accept("NULL"):
		c.IsNullable, c.saysNull = true, true
	case p.accept("UNSIGNED"):
		c.IsUnsigned = true
	case p.accept("ZEROFILL"):
		c.IsUnsigned, c.IsZerofill = true, true
	case p.isAt("VISIBLE", "INVISIBLE"):
		c.IsInvisible = p.next().is("INVISIBLE")
	case p.accept("COMMENT"):
		c.Comment = p.next().text

	case p.acceptCharset(&c.Charset):
	case p.accept("ASCII"):
		c.Charset = "latin1"
	case p.accept("UNICODE"):
		c.Charset = "ucs2"
	case p.accept("BYTE"):
		c.Charset = binaryCharset

	case p.accept("DEFAULT"):
		c.Default = p.defaultValue()
	case p.accept("ON UPDATE"):
		p.defaultValue()
		c.hasOnUpdate = true
	case p.accept("AUTO_INCREMENT"):
		c.IsAutoIncrement = true
	case p.accept("SERIAL DEFAULT VALUE"):
		c.makeSerial()

	case p.accept("AS ROW"):
		c.IsGenerated, c.IsNullable, c.Inputs = true, false, []string{c.Name} // no other column
		c.IsRowEnd = p.next().is("END")
	case p.accept("AS"):
		start := p.peek(0).start
		c.Inputs = p.skipExpression()
		c.IsGenerated, c.ReadsDefaults = true, callsDefault.MatchString(p.lexer.sql[start:max(start, p.peek(0).start)])
	case p.accept("WITH SYSTEM VERSIONING"):
		c.isVersioned = true

	case p.accept("FIRST"):
		c.isFirst = true
	case p.accept("AFTER"):
		c.after = p.name()

	case p.acceptColumnConstraint(c), p.acceptEngineOption():
	case p.accept("COLUMN_FORMAT", "STORAGE", "SRID", "ENGINE_ATTRIBUTE", "SECONDARY_ENGINE_ATTRIBUTE",
		"WITH COMPRESSION_DICTIONARY", "MASKING POLICY"):
		p.next()
	case p.accept("SIGNED", "BINARY", "GENERATED ALWAYS", "VIRTUAL", "STORED", "PERSISTENT",
		"COMPRESSED", "ENFORCED", "NOT ENFORCED", "NOT SECONDARY", "WITHOUT SYSTEM VERSIONING"):
	default:
		p.fail("an attribute of a column")
	}
}

func (p *parser) acceptColumnConstraint(c *columnSpec) bool {
	switch {
	case p.accept("PRIMARY KEY", "KEY"):
		c.isPrimary, c.IsNullable = true, false
	case p.accept("UNIQUE KEY", "UNIQUE"):
		c.isUnique = true

	case p.accept("CONSTRAINT"):
		if !p.isAt("CHECK", "REFERENCES") {
			c.constraint = p.name()
		}

	case p.accept("CHECK"):
		// A check replaces the one that MariaDB would add to a JSON column.
		c.IsJSON = p.dialect.IsMariaDB && p.isAt("( JSON_VALID (") && p.peek(4).is(")") && !p.peek(5).is("OR")
		p.skip()

	case p.accept("REFERENCES"):
		c.hasReference = true
		if p.dialect.IsMariaDB || p.dialect.isMySQLSince(90000) {
			p.addForeignKey(c.constraint, []string{c.Name}, false)
		} else { // the server ignores the clause
			p.reference(TableID{})
		}

	default:
		return false
	}

	return true
}

// defaultValue reads what follows DEFAULT.
func (p *parser) defaultValue() Default {
	depth := 0
	for p.accept("(") {
		depth++
	}

	value := p.operand()

	// MariaDB drops the parentheses around a literal. For MySQL they make it an expression.
	if depth > 0 && !p.dialect.IsMariaDB && value.Kind != NowDefault {
		value = Default{Kind: ExpressionDefault}
	}

	for range depth {
		if !p.isAt(")") {
			value = Default{Kind: ExpressionDefault}
		}
		p.skipUntil(")")
		p.expect(")")
	}

	return value
}

// operand reads a literal, or an expression that needs no parentheses after DEFAULT.
func (p *parser) operand() Default {
	sign := ""
	if p.accept("-") {
		sign = "-"
	}
	p.accept("+")

	first, second := p.peek(0), p.peek(1)
	hasPrefix := first.kind == wordToken && (second.kind == stringToken || second.kind == binaryToken)

	switch {
	case first.kind == numberToken:
		return Default{NumberDefault, sign + p.next().text}
	case first.kind == stringToken, first.kind == binaryToken:
		return p.stringLiteral("")
	case hasPrefix && (first.text[0] == '_' || p.isAt("DATE", "TIME", "TIMESTAMP")):
		return p.stringLiteral(normalizeCharset(strings.TrimPrefix(p.next().text, "_")))
	case p.accept("NULL"):
		return Default{}
	case p.accept("TRUE"):
		return Default{NumberDefault, "1"}
	case p.accept("FALSE"):
		return Default{NumberDefault, "0"}
	case p.isAt("CURRENT_TIMESTAMP", "NOW (", "LOCALTIME", "LOCALTIMESTAMP"):
		p.skipOperand()
		return Default{Kind: NowDefault}
	default:
		p.skipOperand()
		return Default{Kind: ExpressionDefault}
	}
}

// stringLiteral reads a binary literal, or adjacent strings. The prefix may be the name of their character set.
func (p *parser) stringLiteral(prefix string) Default {
	if p.peek(0).kind == binaryToken {
		digits := p.next().text
		if _, isCharset := charsetWidths[prefix]; isCharset && prefix != binaryCharset {
			if text, ok := decodeHex(digits, prefix); ok {
				return Default{StringDefault, text}
			}
		}

		return Default{BinaryDefault, digits}
	}

	var text []byte
	for p.peek(0).kind == stringToken {
		text = append(text, p.next().text...)
	}

	switch {
	case len(text) == 0 && p.hasMariaDBMode(modeEmptyStringIsNull):
		return Default{}
	case !utf8.Valid(text):
		return Default{BinaryDefault, hex.EncodeToString(text)}
	default:
		return Default{StringDefault, string(text)}
	}
}

// skipOperand skips a column, a variable, a call, a value of a sequence or a CASE expression.
func (p *parser) skipOperand() {
	if p.accept("CASE") {
		for depth := 1; depth > 0 && !p.isAtEnd() && !p.isAt(")"); p.skip() {
			if p.isAt("CASE") {
				depth++
			} else if p.isAt("END") {
				depth--
			}
		}
		return
	}

	p.acceptAll("NEXT VALUE FOR", "PREVIOUS VALUE FOR", "@")
	p.skip()
	for p.accept(".") {
		p.next()
	}

	if p.isAt("(") {
		p.skip()
	}
}

var callsDefault = regexp.MustCompile(`(?i)\bdefault\s*\(`)
