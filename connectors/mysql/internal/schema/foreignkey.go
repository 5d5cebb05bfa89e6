package schema

import (
	"fmt"
	"slices"
	"strings"
)

// ForeignKey is a foreign key of a table.
type ForeignKey struct {
	Name          string   `json:"name,omitzero"` // empty if a statement has left it to the server
	Columns       []string `json:"columns"`
	Parent        TableID  `json:"parent"`
	ParentColumns []string `json:"parent_columns"` // empty if a statement has left them to the server

	// These are Cascade or SetNull, or empty if it changes no rows.
	OnDelete string `json:"on_delete,omitzero"`
	OnUpdate string `json:"on_update,omitzero"`

	IgnoresCase  bool `json:"-"` // one of its columns has texts that may be equal although their bytes differ
	MayBeIgnored bool `json:"-"` // a statement has it, but the server may not have created it
}

// These are the actions of a foreign key that change rows.
const (
	Cascade = "CASCADE"
	SetNull = "SET NULL"
)

// ChangesRows reports whether a change of a parent may change rows.
func (k ForeignKey) ChangesRows() bool { return k.OnDelete != "" || k.OnUpdate != "" }

// AddedForeignKeys returns the foreign keys in a CREATE TABLE or an ALTER TABLE.
func (s *Statement) AddedForeignKeys() []ForeignKey { return s.foreignKeys }

// DroppedConstraints returns the names of the foreign keys and checks that an ALTER TABLE drops.
func (s *Statement) DroppedConstraints() (names []string) {
	for _, drop := range s.alteration().droppedConstraints {
		names = append(names, drop.name)
	}
	return names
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
			keys = append(keys, p.shownForeignKey(id, isText))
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

func (p *parser) shownForeignKey(table TableID, isText map[string]bool) ForeignKey {
	name := p.name()
	p.expect("FOREIGN KEY")
	columns := p.columnNames()
	p.expect("REFERENCES")

	key := p.reference(table)
	key.Name, key.Columns = name, columns
	for _, name := range columns {
		key.IgnoresCase = key.IgnoresCase || isText[strings.ToLower(name)]
	}
	return key
}

func (p *parser) columnNames() (names []string) {
	p.expect("(")
	p.list(func() {
		names = append(names, p.name())
		p.skipClause() // a length or an order
	})
	p.expect(")")
	return names
}

// reference reads what follows REFERENCES in a foreign key of a table.
func (p *parser) reference(table TableID) (key ForeignKey) {
	if p.peek(1).is(".") {
		key.Parent = p.tableID()
	} else { // the database of the session does not count
		key.Parent = p.dialect.Normalize(TableID{Database: table.Database, Name: p.name()})
	}
	if p.isAt("(") {
		key.ParentColumns = p.columnNames()
	}

	for p.isAt("MATCH", "ON DELETE", "ON UPDATE") {
		var action string
		isDelete, isUpdate := p.isAt("ON DELETE"), p.isAt("ON UPDATE")
		p.accept("MATCH", "ON DELETE", "ON UPDATE")
		if i := slices.IndexFunc(changingActions, func(name string) bool { return p.isAt(name) }); i >= 0 {
			action = changingActions[i]
		}
		p.accept("SET", "NO")
		p.next()

		if isDelete {
			key.OnDelete = action
		} else if isUpdate {
			key.OnUpdate = action
		}
	}
	return key
}

var changingActions = []string{Cascade, SetNull}

// addForeignKey reads what follows REFERENCES, and notes the foreign key in the statement.
func (p *parser) addForeignKey(name string, columns []string, mayBeIgnored bool) {
	var table TableID
	if tables := p.statement.Tables; len(tables) > 0 {
		table = tables[0]
	}

	key := p.reference(table)
	key.Name, key.Columns, key.MayBeIgnored = name, columns, mayBeIgnored
	p.statement.foreignKeys = append(p.statement.foreignKeys, key)
}
