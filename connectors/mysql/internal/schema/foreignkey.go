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
	IgnoresCase        bool   // one of its columns has a text, and no binary collation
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
			isText[name] = p.isAt("CHAR", "VARCHAR")
			for ; !p.isAtClauseEnd(); p.skip() {
				if p.isAt("COLLATE") && strings.HasSuffix(p.peek(1).text, "_bin") {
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
