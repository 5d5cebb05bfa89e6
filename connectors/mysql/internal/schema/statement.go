package schema

import (
	"fmt"
	"slices"
	"strings"
)

// Kind says what a statement does.
type Kind int

// These are the kinds of statements.
const (
	Other Kind = iota // about users, routines, triggers, views, temporary tables and so on
	Begin
	Commit
	Rollback
	Savepoint
	RollbackToSavepoint
	XAStart
	XAEnd
	XACommit
	XARollback
	Definition // about tables, indexes, sequences or databases
	Truncate
	RowChange // DML that was logged as a statement
)

// Statement is a statement of the binary log.
type Statement struct {
	Kind Kind

	// Text is the statement without the passwords in table options. It is empty for Other and RowChange.
	Text string

	// Database is the one that the statement names, or that of its first table, or else that of the session.
	Database string

	// Tables contains all tables that the statement may change or write to. It is empty if they cannot be told.
	Tables []TableID

	Savepoint string
	XID       string // X'…',X'…',n

	DropsRows  bool // rows may change without row events, as with DROP PARTITION
	CopiesRows bool // CREATE TABLE … SELECT that was logged as a statement

	createdTemporary []TableID
	droppedTemporary []TableID

	dialect        Dialect
	session        Session
	operations     []operation
	foreignKeys    []ForeignKey // that it adds
	dropsDatabase  bool
	hasOwnSettings bool             // it begins with SET STATEMENT, so it may not have run with the settings of its session
	partitions     *partitionClause // nil if it has none
	keepsColumns   bool             // ALTER TABLE that is only about partitions or storage
	err            error            // why a Definition is unreadable
	mentions       map[string]bool  // all names in an unreadable Definition whose Tables may be incomplete
}

// Parse reads a statement in UTF-8. If it is a Definition that cannot be read, [Catalog.Apply] returns the error.
func (d Dialect) Parse(sql string, session Session) *Statement {
	p := newParser(d, sql, session)
	s := p.statement
	s.session = session
	s.Kind = p.anyStatement()

	switch s.Kind {
	case Other:
	case RowChange:
		if p.err != nil {
			s.Tables = nil
		}
	case Definition:
		if !p.isAtEnd() {
			p.fail("the end of the statement")
		}

		start := lexer{dialect: d, mode: session.SQLMode, sql: sql}
		s.Text = redact(start)
		if s.err = p.err; s.err != nil {
			s.findMentions(start)
		}
	default:
		s.Text = sql
	}

	if len(s.Tables) > 0 {
		s.Database = s.Tables[0].Database
	}

	return s
}

// ParseTable reads the result of SHOW CREATE TABLE, from a session with an empty sql_mode.
func (d Dialect) ParseTable(id TableID, showCreateTable string) (*Table, error) {
	p := newParser(d, showCreateTable, Session{Database: id.Database})
	p.expect("CREATE TABLE")
	p.tableID()

	definition := p.tableDefinition()
	if p.err != nil {
		return nil, fmt.Errorf("reading the definition of table %s: %w", id, p.err)
	}

	definition.isFromServer = true
	definition.markImplicitIndexes()

	t, err := definition.apply(&Table{ID: d.Normalize(id)}, "")
	if err != nil {
		return nil, fmt.Errorf("reading the definition of table %s: %w", id, err)
	}

	t.Partitioning = t.Partitioning.after(p.statement.partitions)
	return t, nil
}

// MayChange reports whether the statement may change the definition of a table.
func (s *Statement) MayChange(id TableID) bool {
	if s.Kind != Definition || s.keepsColumns && s.err == nil {
		return false
	}

	id = s.dialect.fold(id)
	if s.dropsDatabase {
		return id.Database == s.dialect.foldName(s.Database)
	}

	if s.mentions[id.Name] && s.mentions[id.Database] {
		return true
	}

	return slices.ContainsFunc(s.Tables, func(other TableID) bool { return s.dialect.fold(other) == id })
}

// MayReplaceRows reports whether a table may have other rows or values after the statement, or be another table.
func (s *Statement) MayReplaceRows(id TableID) bool {
	if s.DropsRows {
		return slices.Contains(s.Tables, id) || s.MayChange(id)
	}

	return s.MayChange(id) && !s.KeepsRowFormat()
}

// IsConditionalCreate reports whether the statement is a CREATE TABLE IF NOT EXISTS.
func (s *Statement) IsConditionalCreate() bool {
	if len(s.operations) != 1 {
		return false
	}

	create, ok := s.operations[0].(createTable)

	return ok && create.ifNotExists
}

// ConditionalCharset returns the character set that a CREATE DATABASE IF NOT EXISTS gives to a database that did not
// exist. It returns "" for other statements.
func (s *Statement) ConditionalCharset() string {
	for _, o := range s.operations {
		if set, ok := o.(setDatabase); ok && set.ifNotExists {
			return set.charset
		}
	}

	return ""
}

// TimestampDefaults returns the defaults that the statement gives to TIMESTAMP columns. The caller may change them
// before the statement is applied to the catalog.
func (s *Statement) TimestampDefaults(c *Catalog) []*Default {
	var defaults []*Default
	for _, o := range s.operations {
		switch o := o.(type) {
		case createTable:
			if o.definition != nil {
				defaults = append(defaults, o.definition.timestampDefaults(&Table{})...)
			}
		case alterTable:
			if old := c.Table(o.id); old != nil {
				defaults = append(defaults, o.alteration.timestampDefaults(old)...)
			}
		}
	}

	return defaults
}

// KeepsRowFormat reports whether the rows of all existing tables are read in the same way after the statement.
func (s *Statement) KeepsRowFormat() bool {
	if s.err != nil || len(s.operations) != 1 {
		return false
	}

	if alter, ok := s.operations[0].(alterTable); ok {
		return alter.alteration.onlyAddsPlainIndexes()
	}

	return s.IsConditionalCreate()
}

// Scope stands for a table, for all tables of a database, or for the tables of one name in all databases.
type Scope struct {
	database, name string // folded; empty for all
	isCharset      bool   // it stands for the database's default character set instead
}

// CharsetScopes returns the scopes that contain the default character set of a database.
func (d Dialect) CharsetScopes(database string) []Scope {
	database = d.foldName(database)
	return []Scope{{database: database, isCharset: true}, {database: database}}
}

// ScopesOf returns the scopes that contain a table.
func (d Dialect) ScopesOf(id TableID) []Scope {
	id = d.fold(id)
	return []Scope{{database: id.Database, name: id.Name}, {database: id.Database}, {name: id.Name}}
}

// Scopes returns scopes that contain all tables which the statement may change.
func (s *Statement) Scopes() []Scope {
	if s.dropsDatabase {
		return []Scope{{database: s.dialect.foldName(s.Database)}}
	}

	var scopes []Scope
	for _, o := range s.operations {
		if set, ok := o.(setDatabase); ok && !set.ifNotExists {
			scopes = append(scopes, Scope{database: s.dialect.foldName(set.name), isCharset: true})
		}
	}
	for _, id := range s.Tables {
		id = s.dialect.fold(id)
		scopes = append(scopes, Scope{database: id.Database, name: id.Name})
	}
	for name := range s.mentions {
		scopes = append(scopes, Scope{name: name})
	}

	return scopes
}

// findMentions collects the names in an unreadable statement, if it may change more tables than the parser has found.
func (s *Statement) findMentions(l lexer) {
	names := map[string]bool{s.dialect.foldName(s.Database): true}
	mayHaveMore := len(s.Tables) == 0

	for t := l.next(); t.kind != endToken; {
		names[s.dialect.foldName(t.text)] = true

		next := l.next()
		dropsTables := t.is("DROP") && (next.is("TABLE") || next.is("TABLES"))
		mayHaveMore = mayHaveMore || dropsTables || t.is("RENAME")
		t = next
	}

	if mayHaveMore {
		s.mentions = names
	}
}

// secretOptions are the table options that may contain a password.
var secretOptions = []string{"CONNECTION", "PASSWORD", "REMOTE_PASSWORD", "OPTION_LIST"}

// redact returns the lexer's statement without the values of secret options.
func redact(l lexer) string {
	var text strings.Builder
	var option token
	copied := 0

	for t := l.next(); t.kind != endToken; t = l.next() {
		if t.is("=") {
			continue
		}

		isValue := option.isName() && (t.kind == stringToken || t.kind == brokenToken)
		isSpiderLogin := option.is("COMMENT") && strings.Contains(strings.ToLower(t.text), `password "`)
		if isValue && (isSpiderLogin || indexOfName(secretOptions, option.text) >= 0) {
			text.WriteString(l.sql[copied:t.start] + "'[hidden]'")
			copied = t.end
		}
		option = t
	}

	return text.String() + l.sql[copied:]
}
