package schema

import (
	"fmt"
	"strings"
)

// ForeignKey is a foreign key of a table.
type ForeignKey struct {
	Columns       []string
	Parent        TableID
	ParentColumns []string

	OnDelete, OnUpdate string // CASCADE or SET NULL; empty if it changes no rows
	IgnoresCase        bool   // one of its columns has texts that may be equal although their bytes differ
}

// ParseForeignKeys returns those in the result of SHOW CREATE TABLE.
func (d Dialect) ParseForeignKeys(id TableID, showCreateTable string) (keys []ForeignKey, _ error) {
	if !strings.Contains(showCreateTable, "FOREIGN KEY") {
		return nil, nil
	}

	p := newParser(d, showCreateTable, Session{Database: id.Database})
	p.expect("CREATE TABLE")
	p.tableID()
	p.expect("(")
	isText := map[string]bool{}
	p.list(func() {
		switch isConstraint := p.accept("CONSTRAINT"); {
		case isConstraint && p.peek(1).is("FOREIGN"):
			p.name()
			keys = append(keys, p.foreignKey(isText))
		case !isConstraint && !p.isAtIndex():
			name := strings.ToLower(p.next().text)
			keepsSpaces := p.isAt("VARCHAR")
			isText[name] = keepsSpaces || p.isAt("CHAR")
			for ; !p.isAtClauseEnd(); p.skip() {
				if p.isAt("COLLATE") && isExact(p.peek(1).text, keepsSpaces) {
					isText[name] = false
				}
			}
		}
		p.skipClause()
	})

	if p.err != nil {
		return nil, fmt.Errorf("reading the foreign keys of table %s: %w", id, p.err)
	}
	return keys, nil
}

// isExact reports whether a collation compares the texts of a column by their bytes. Most ignore the spaces at their ends.
func isExact(collation string, keepsSpaces bool) bool {
	mindsSpaces := strings.HasSuffix(collation, "_0900_bin") || strings.HasSuffix(collation, "_nopad_bin")
	return strings.HasSuffix(collation, "_bin") && (mindsSpaces || !keepsSpaces)
}

func (p *parser) foreignKey(isText map[string]bool) (key ForeignKey) {
	names := func() (all []string) {
		p.expect("(")
		p.list(func() { all = append(all, p.name()) })
		p.expect(")")
		return all
	}

	p.expect("FOREIGN KEY")
	key.Columns = names()
	p.expect("REFERENCES")
	key.Parent, key.ParentColumns = p.tableID(), names()
	for _, name := range key.Columns {
		key.IgnoresCase = key.IgnoresCase || isText[strings.ToLower(name)]
	}

	for !p.isAtClauseEnd() {
		action := &key.OnUpdate
		if p.accept("ON DELETE") {
			action = &key.OnDelete
		} else if !p.accept("ON UPDATE") {
			p.skip()
			continue
		}

		for _, name := range []string{"CASCADE", "SET NULL"} {
			if p.accept(name) {
				*action = name
			}
		}
	}
	return key
}
