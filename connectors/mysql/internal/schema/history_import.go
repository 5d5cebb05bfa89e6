package schema

import (
	"cmp"
	"errors"
	"reflect"
	"slices"
	"strings"
)

// legacyIndex is a unique index in a record of Penstock's first connector.
type legacyIndex struct {
	Name    string
	Columns []string
}

// replayImported applies a record of Debezium or of Penstock's first connector.
//
// The statement says more than the table changes do: it has indexes, system versioning and the character sets of
// databases. So its result is kept wherever it has the same columns as the change.
func (c *Catalog) replayImported(r *Record) {
	// Debezium may repeat a statement for each table that it changes.
	last := c.lastImported
	isRepeated := last != nil && last.DDL == r.DDL && last.Database == r.Database &&
		reflect.DeepEqual(last.Position, r.Position)
	c.lastImported = r

	parsed := map[TableID]*Table{}
	if !isRepeated {
		// After an error the tables are unknown, unless the changes describe them.
		changes, _ := c.Apply(c.dialect.parseImported(r))
		for _, change := range changes {
			parsed[change.ID] = change.Table
		}
	}

	for _, change := range r.Changes {
		t := parsed[change.ID]
		if t == nil && r.DDL != "" {
			t = c.Table(change.ID)
		}

		switch {
		case t == nil:
		case change.IsForgotten:
			continue
		case change.Table != nil && haveSameColumns(t, change.Table):
			change.Table = t
		}
		c.commit(change)
	}
}

// parseImported reads the statement of a record, whose sql_mode is not known.
func (d Dialect) parseImported(r *Record) *Statement {
	s := d.Parse(r.DDL, Session{Database: r.Database})
	if s.err != nil {
		return d.Parse(r.DDL, Session{Database: r.Database, SQLMode: modeANSIQuotes})
	}

	return s
}

// haveSameColumns reports whether a parsed table has the columns of an imported one, with or without hidden ones.
func haveSameColumns(parsed, imported *Table) bool {
	isSame := func(a, b Column) bool {
		return isSameName(a.Name, b.Name) && dataTypes[a.Type].code == dataTypes[b.Type].code
	}

	return slices.EqualFunc(parsed.visibleColumns(), imported.Columns, isSame) ||
		slices.EqualFunc(parsed.Columns, imported.Columns, isSame)
}

// importTable converts Debezium's description of a table. It returns nil if a type or a character set is not known.
func (d Dialect) importTable(id TableID, change changeJSON) *Table {
	described := change.Table
	if described == nil || len(described.Columns) == 0 {
		return nil
	}

	t := &Table{
		ID:            id,
		Charset:       normalizeCharset(emptyIfNil(described.Charset)),
		Comment:       change.Comment,
		IsApproximate: true,
	}
	for _, column := range described.Columns {
		c, err := d.importColumn(column, t.Charset)
		if err != nil {
			return nil
		}
		t.Columns = append(t.Columns, c)
	}

	t.setKey(described.Key)
	if len(described.LegacyIndexes) > 0 {
		t.Indexes = nil
	}
	for _, legacy := range described.LegacyIndexes {
		index := Index{Name: legacy.Name, IsUnique: true}
		for _, name := range legacy.Columns {
			index.Parts = append(index.Parts, IndexPart{Column: name})
		}
		t.Indexes = append(t.Indexes, index)
	}

	return t
}

func (d Dialect) importColumn(described debeziumColumn, tableCharset string) (Column, error) {
	var c columnSpec

	p := newParser(d, described.TypeName, Session{})
	p.dataType(&c)
	for !p.isAtEnd() {
		p.columnAttribute(&c)
	}
	if p.err != nil {
		return Column{}, p.err
	}

	isLegacy := described.LegacyType != ""
	c.Name = described.Name
	c.Charset = cmp.Or(c.Charset, normalizeCharset(emptyIfNil(described.Charset)))
	c.Comment = emptyIfNil(described.Comment)
	c.Default = described.importDefault(&c.Column)
	c.IsNullable = described.IsOptional
	c.IsAutoIncrement = described.IsAutoIncrement && c.isNumber()
	c.IsGenerated = described.IsGenerated && !described.IsAutoIncrement
	c.IsZerofill = c.IsZerofill || c.isNumber() && strings.Contains(strings.ToLower(described.LegacyType), "zerofill")
	c.IsJSON = c.IsJSON || described.IsLegacyJSON

	switch {
	case described.Length == nil, c.family() == labelFamily:
	case c.family() == clockFamily:
		c.Scale = int(*described.Length)
	default:
		c.Length = int(*described.Length)
	}
	if described.Scale != nil {
		c.Scale = int(*described.Scale)
	}

	for _, text := range described.Labels {
		label := token{kind: stringToken, text: text}
		if quoted := (&lexer{sql: text}).next(); quoted.kind == stringToken && !isLegacy {
			label = quoted
		}
		c.labels = append(c.labels, label)
	}
	if c.family() == labelFamily && len(c.labels) == 0 {
		return Column{}, errors.New("the labels are missing") // as in early versions of Debezium
	}

	return c.resolve(d, tableCharset)
}

func (described *debeziumColumn) importDefault(c *Column) Default {
	if described.Default == nil {
		return Default{}
	}

	text := *described.Default
	if c.family() == clockFamily && text == epoch {
		return Default{Kind: NowDefault}
	}

	if c.Type == "bit" {
		if kind, digits := binaryLiteral("b", strings.Trim(text, "b'")); kind == binaryToken {
			return Default{BinaryDefault, digits}
		}
	}

	if c.isNumber() || c.Type == "bit" {
		return newParser(Dialect{}, text, Session{}).operand()
	}

	return Default{StringDefault, text}
}

func emptyIfNil(s *string) string {
	if s == nil {
		return ""
	}

	return *s
}
