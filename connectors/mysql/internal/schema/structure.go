package schema

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/tablestream"
)

// Structure is the full schema of a table.
type Structure struct {
	tablestream.Structure
	AutoIncrement string // the next value of its counter
}

// ParseStructure reads the result of SHOW CREATE TABLE. table is what [Dialect.ParseTable] makes of that, and collations has those
// of its columns, which the statement only names if they are not the default.
func (d Dialect) ParseStructure(table *Table, showCreateTable string, collations map[string]string) (*Structure, error) {
	p := structureParser{newParser(d, showCreateTable, Session{Database: table.ID.Database}), table, collations, &Structure{}}
	if p.result.Dialect = tablestream.MySQL; d.IsMariaDB {
		p.result.Dialect = tablestream.MariaDB
	}
	p.result.Comment, p.result.AutoIncrement = table.Comment, "1"

	p.expect("CREATE TABLE")
	p.tableID()
	p.expect("(")
	p.list(p.element)
	p.expect(")")
	p.options()

	if p.err != nil {
		return nil, fmt.Errorf("reading the indexes and constraints of table %s: %w", table.ID, p.err)
	}
	return p.result, nil
}

type structureParser struct {
	*parser
	table      *Table
	collations map[string]string
	result     *Structure
}

// capture returns the SQL that read consumes, without the marks of the comments that the server executes.
func (p structureParser) capture(read func()) (e tablestream.Expression) {
	tokens := p.lexer
	tokens.offset, tokens.previous, tokens.isAfterQualifier = p.peek(0).start, token{}, false
	tokens.isInComment = true
	read()

	var sql strings.Builder
	end, previousEnd := p.peek(0).start, tokens.offset
	for t := tokens.next(); t.kind != endToken && t.start < end; t = tokens.next() {
		if t.start > previousEnd {
			sql.WriteByte(' ')
		}
		sql.WriteString(tokens.sql[t.start:t.end])
		previousEnd, tokens.isInComment = t.end, true

		if i := p.table.Column(t.text); t.isName() && i >= 0 && !slices.Contains(e.Columns, p.table.Columns[i].Name) {
			if isKeyword := t.kind == wordToken && !p.isAtEnd(); !isKeyword { // only the partitions may have names without quotes
				e.Columns = append(e.Columns, p.table.Columns[i].Name)
			}
		}
	}
	e.SQL = sql.String()
	return e
}

func (p structureParser) element() {
	switch {
	case p.accept("CONSTRAINT"):
		if name := p.name(); p.accept("FOREIGN KEY") {
			p.fullForeignKey(name)
		} else {
			p.check(name)
		}
	case p.isAtIndex():
		p.index()
	case p.isAt("PERIOD FOR"):
		p.result.Omit("the period", "pipelines copy no periods")
	default:
		p.column()
	}
	p.skipClause()
}

func (p structureParser) check(name string) {
	p.expect("CHECK")
	check := tablestream.Check{Name: name, Expression: p.capture(p.skip)}
	if p.accept("NOT ENFORCED") {
		p.result.Omit("check "+name, "pipelines copy no constraints that are not enforced")
		return
	}
	p.result.Checks = append(p.result.Checks, check)
}

func (p structureParser) names() (all []string) {
	p.expect("(")
	p.list(func() { all = append(all, p.name()) })
	p.expect(")")
	return all
}

func (p structureParser) fullForeignKey(name string) {
	key := tablestream.ForeignKey{Name: name, Columns: p.names()}
	p.expect("REFERENCES")
	parent := p.tableID()
	key.Parent, key.ParentColumns = tablestream.Name{Namespace: parent.Database, Table: parent.Name}, p.names()

	action := func() string {
		return strings.TrimPrefix(p.capture(func() { p.expect("CASCADE", "RESTRICT", "SET NULL", "SET DEFAULT", "NO ACTION") }).SQL, "NO ACTION")
	}
	if p.accept("ON DELETE") {
		key.OnDelete = action()
	}
	if p.accept("ON UPDATE") {
		key.OnUpdate = action()
	}
	p.result.ForeignKeys = append(p.result.ForeignKeys, key)
}

func (p structureParser) index() {
	index := tablestream.Index{Name: "PRIMARY", IsPrimary: p.isAt("PRIMARY"), IsUnique: p.isAt("PRIMARY", "UNIQUE")}
	if p.isAt("FULLTEXT", "SPATIAL", "VECTOR") {
		index.Method = strings.ToLower(p.peek(0).text)
	}

	index.Expression = p.capture(func() {
		if p.next(); p.isAt("KEY", "INDEX") {
			p.next()
		}
		if p.peek(0).kind == nameToken {
			index.Name = p.name()
		}
		p.skipUntil("(")
		p.expect("(")
		p.list(func() { index.Parts = append(index.Parts, p.indexPart()) })
		p.expect(")")

		for !p.isAtClauseEnd() {
			if p.accept("COMMENT") {
				index.Comment = p.next().text
			} else {
				p.skip()
			}
		}
	})

	// An index is often named after a column, which it need not have.
	index.Columns = slices.DeleteFunc(index.Columns, func(column string) bool {
		return !slices.ContainsFunc(index.Parts, func(part tablestream.IndexPart) bool { return part.SQL != "" || isSameName(part.Column, column) })
	})
	p.result.Indexes = append(p.result.Indexes, index)
}

func (p structureParser) indexPart() (part tablestream.IndexPart) {
	if p.isAt("(") {
		part.SQL = p.capture(p.skip).SQL
	} else if part.Column = p.name(); p.accept("(") {
		part.Prefix = p.integer()
		p.expect(")")
	}
	part.IsDescending = p.accept("DESC")
	p.skipClause()
	return part
}

func (p structureParser) column() {
	name := p.name()
	at := p.table.Column(name)
	if at < 0 {
		return
	}
	parsed := &p.table.Columns[at]

	c := tablestream.ColumnDetails{
		Name:      parsed.Name,
		Labels:    parsed.Labels,
		Collation: p.collations[name],
		IsNotNull: !parsed.IsNullable,
		IsHidden:  parsed.IsInvisible,
		Comment:   parsed.Comment,
	}
	c.IsLoose = c.Collation != "" && len(c.Labels) == 0 && !isExact(c.Collation, parsed.Type != "char")
	c.Type = p.capture(func() {
		if p.next(); p.isAt("(") {
			p.skip()
		}
		p.acceptAll("UNSIGNED", "ZEROFILL")
	}).SQL
	if len(c.Labels) > 0 { // the statement has question marks for some characters
		c.Type = parsed.Type
	}
	if len(c.Labels) > 0 && parsed.Charset == "binary" { // MySQL lists no collation for it
		c.Collation = parsed.Charset
	}

	for !p.isAtClauseEnd() {
		p.attribute(&c, parsed)
	}
	p.result.Columns = append(p.result.Columns, c)
}

func (p structureParser) attribute(c *tablestream.ColumnDetails, parsed *Column) {
	switch {
	case p.accept("AUTO_INCREMENT"):
		c.Identity = tablestream.ByDefault
	case p.accept("SRID"), p.accept("REF_SYSTEM_ID"):
		c.SRID = p.optionValue()
	case p.accept("DEFAULT"):
		c.Default = defaultOf(parsed, p.capture(p.skipValue))
	case p.accept("ON UPDATE"):
		c.OnUpdate = p.capture(p.skipValue).SQL
	case p.accept("GENERATED ALWAYS AS") && p.isAt("("):
		c.Generated = new(p.capture(p.skip))
		c.IsVirtual = p.accept("VIRTUAL")
	case p.isAt("CHECK"): // MariaDB names it after its column
		p.check(c.Name)
	case !p.isAtClauseEnd():
		p.skip()
	}
}

// skipValue consumes a literal, a call, or an expression in brackets.
func (p structureParser) skipValue() {
	p.accept("-", "+")
	isWord := p.peek(0).kind == wordToken
	if p.skip(); isWord && (p.isAt("(") || p.peek(0).kind == stringToken || p.peek(0).kind == binaryToken) {
		p.skip()
	}
}

// defaultOf returns the default of a column, or nil if that is null. Bytes that are no text become a hexadecimal literal.
func defaultOf(c *Column, printed tablestream.Expression) *tablestream.Expression {
	holdsBytes := strings.HasSuffix(c.Type, "binary") || strings.HasSuffix(c.Type, "blob")
	switch {
	case c.Default.Kind == NoDefault:
		return nil
	case c.Default.Kind == BinaryDefault:
		printed.SQL = "x'" + c.Default.Text + "'"
	case c.Default.Kind == StringDefault && holdsBytes:
		printed.SQL = "x'" + hex.EncodeToString([]byte(c.Default.Text)) + "'"
	}
	return &printed
}

func (p structureParser) options() {
	for !p.isAtEnd() {
		switch {
		case p.accept("AUTO_INCREMENT"):
			p.result.AutoIncrement = p.optionValue()
		case p.accept("COLLATE"):
			p.result.Collation = p.optionValue()
		case p.accept("ENGINE"):
			if engine := p.optionValue(); !strings.EqualFold(engine, "InnoDB") {
				p.result.Omit("the engine "+engine, "replicas need transactions")
			}
		case p.accept("WITH SYSTEM VERSIONING"):
			p.result.Omit("the system versioning", "pipelines copy only current rows")
		case p.accept("PARTITION BY"):
			p.result.Partitioning = &tablestream.Partitioning{Expression: p.capture(func() { p.skipUntil() })}
		default:
			p.skip()
		}
	}
}
