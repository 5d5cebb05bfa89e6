package store

import (
	"crypto/rand"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

// OwnPrefix begins the names of the tables and indexes that the sink needs for itself.
const OwnPrefix = "_penstock_"

// These name the columns that the target adds to a table: the row numbers of a table without a key, and the hash that
// stands in for a key which is too long.
const (
	RowNumberColumn = "_" + string(replica.RoleID)
	KeyHashColumn   = OwnPrefix + "key"
)

// TableName implements [replica.Target]. No replica gets a name that one of the target's own tables could have.
func (s *Store) TableName(source replica.Name) replica.Name {
	name := s.Dialect.AllowedName(source)
	if strings.HasPrefix(strings.ToLower(name.Table), OwnPrefix) {
		name.Table = "t_" + name.Table
	}
	return name
}

// SQLName returns the name of a replica in the database.
func (s *Store) SQLName(name replica.Name) sqldb.TableName { return s.Dialect.Qualify(name) }

// Quote returns the name of a column or an index for a statement.
func (s *Store) Quote(name string) string { return s.DB.Dialect.Quote(name) }

// QuoteTable returns the name of a table for a statement.
func (s *Store) QuoteTable(name sqldb.TableName) string { return s.DB.Dialect.QuoteTable(name) }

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
	return s.QuoteTable(s.NameOf(t))
}

// ListOf returns the quoted names of columns, each after a prefix such as "t.".
func (s *Store) ListOf(prefix string, names []string) string {
	return s.DB.Dialect.QuoteAll(prefix, names)
}

// NewIndexName returns a random, unused name.
func NewIndexName() string { return OwnPrefix + strings.ToLower(rand.Text()) }

// InList is [dialect.Catalog.OneOf] for a database whose parameters are question marks.
func InList(texts []string) (list string, args []any) {
	for _, text := range texts {
		args = append(args, text)
	}
	return "IN (?" + strings.Repeat(", ?", len(texts)-1) + ")", args
}
