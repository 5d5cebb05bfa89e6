package store

import (
	"slices"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// TableName keeps the namespace in PostgreSQL, and in MySQL if the URL names no database.
func (s *Store) TableName(source replica.Name) replica.Name {
	d, name := s.DB.Dialect, replica.Name{Namespace: s.allowedName(source.Namespace), Table: s.allowedName(source.Table)}
	if d == sqldb.SQLite || d.IsMySQL() && s.DB.Database() != "" {
		name.Namespace = ""
	}

	if d == sqldb.PostgreSQL && strings.HasPrefix(name.Namespace, "pg_") {
		name.Namespace = "s_" + name.Namespace
	}

	lower := strings.ToLower(name.Table)
	if strings.HasPrefix(lower, OwnPrefix) || d == sqldb.SQLite && strings.HasPrefix(lower, "sqlite_") {
		name.Table = "t_" + name.Table
	}
	return name
}

var systemColumns = []string{"tableoid", "xmin", "cmin", "xmax", "cmax", "ctid"}

// reservedInMySQL are the columns that InnoDB and the sink keep for themselves, in lower case.
var reservedInMySQL = []string{"db_row_id", "db_trx_id", "db_roll_ptr", "fts_doc_id", KeyHashColumn}

// ColumnName implements [replica.Target].
func (s *Store) ColumnName(source string) string {
	d := s.DB.Dialect
	isReserved := d == sqldb.PostgreSQL && slices.Contains(systemColumns, source) ||
		d.IsMySQL() && slices.Contains(reservedInMySQL, strings.ToLower(source))
	if isReserved {
		return source + "_"
	}
	return s.allowedName(source)
}

// allowedName replaces what MySQL allows in no name: characters beyond the basic plane, and spaces at the end.
func (s *Store) allowedName(name string) string {
	if !s.DB.Dialect.IsMySQL() {
		return name
	}

	trimmed := strings.TrimRight(name, " ")
	return strings.Map(func(c rune) rune {
		if c > 0xffff {
			return '_'
		}
		return c
	}, trimmed) + strings.Repeat("_", len(name)-len(trimmed))
}

// OwnPrefix begins the names of the tables and indexes that the sink needs for itself.
const OwnPrefix = "_penstock_"

// SQLName returns the name of a replica in the database.
func (s *Store) SQLName(name replica.Name) sqldb.TableName {
	if s.DB.Dialect.IsMySQL() {
		return sqldb.TableName{Catalog: name.Namespace, Table: name.Table}
	}
	return sqldb.TableName{Schema: name.Namespace, Table: name.Table}
}

// OwnName returns the name of a table of the sink's own that belongs to a replica.
func (s *Store) OwnName(purpose string, of replica.Name) sqldb.TableName {
	return s.SQLName(replica.Name{Namespace: of.Namespace, Table: OwnPrefix + purpose + "_" + of.Hash()})
}

// NameOf is like SQLName, but also knows staging tables.
func (s *Store) NameOf(t *replica.Table) sqldb.TableName {
	if t.IsStaged {
		return s.OwnName("new", t.Name)
	}
	return s.SQLName(t.Name)
}

// Quoted returns NameOf in quotes.
func (s *Store) Quoted(t *replica.Table) string {
	return s.DB.Dialect.QuoteTable(s.NameOf(t))
}

// ListOf returns the quoted names of columns, each after a prefix such as "t.".
func (s *Store) ListOf(prefix string, names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = prefix + s.DB.Dialect.Quote(name)
	}
	return strings.Join(quoted, ", ")
}
