package store

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/go-sql-driver/mysql"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// StateTable returns the table that has the states of the replicas in a namespace, in quotes.
func (s *Store) StateTable(of replica.Name) string {
	return s.DB.Dialect.QuoteTable(s.SQLName(replica.Name{Namespace: of.Namespace, Table: OwnPrefix + "tables"}))
}

// Inspect implements [replica.Target].
func (s *Store) Inspect(ctx context.Context, name replica.Name) (exists bool, state replica.State, err error) {
	if err := s.ReadServer(ctx); err != nil {
		return false, state, err
	}

	description, err := s.DB.Describe(ctx, s.DB, s.SQLName(name))
	if err != nil {
		return false, state, s.Explain(err)
	}

	var spelling string
	query := "SELECT name, revision, state FROM " + s.StateTable(name) + " WHERE "
	read := func(condition string) error {
		return s.DB.QueryRowContext(ctx, query+condition, name.Table).Scan(&spelling, &state.Revision, &state.Data)
	}

	s.Cache.spellings.Set(name, "")
	if err = read("name = " + s.DB.Dialect.Param(1)); errors.Is(err, sql.ErrNoRows) && s.MySQL.foldsNames {
		if err = read("CAST(LOWER(CONVERT(name USING utf8mb4)) AS BINARY) = CAST(LOWER(?) AS BINARY)"); err == nil {
			s.Cache.spellings.Set(name, spelling)
		}
	}

	if errors.Is(err, sql.ErrNoRows) || sqldb.Classify(err) == sqldb.Missing || IsUnknownDatabase(err, name) {
		err = nil
	}
	if description != nil && state.Revision == 0 && err == nil { // a partition is no table of its own, and gives way to one
		isPartition, err := s.IsOwnPartition(ctx, s.DB, name)
		return !isPartition, state, s.Explain(err)
	}
	return description != nil, state, s.Explain(err)
}

// Identify implements [replica.Identifier]. Only PostgreSQL has a number for each table that outlasts its maintenance.
func (s *Store) Identify(ctx context.Context, name replica.Name) (oid string, err error) {
	if s.DB.Dialect == sqldb.PostgreSQL {
		const query = "SELECT coalesce(to_regclass($1)::oid::text, '')"
		err = s.DB.QueryRowContext(ctx, query, s.DB.Dialect.QuoteTable(s.SQLName(name))).Scan(&oid)
	}
	return oid, err
}

// SpellingOf returns the name under which the state of a table is stored.
func (s *Store) SpellingOf(name replica.Name) string {
	return cmp.Or(s.Cache.spellings.Get(name), name.Table)
}

// IsUnknownDatabase reports whether a query has failed because the namespace of a table is missing.
func IsUnknownDatabase(err error, name replica.Name) bool {
	const unknownDatabase = 1049
	e, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && e.Number == unknownDatabase && name.Namespace != ""
}

// PrepareNamespaceOnce calls PrepareNamespace in a transaction of its own, before the first step in a namespace. If two
// steps ran at once and both had to create it, PostgreSQL would refuse one of them.
func (s *Store) PrepareNamespaceOnce(ctx context.Context, name replica.Name) error {
	ctx = lockstep.Aside(ctx)
	s.namespacesMu.Lock()
	defer s.namespacesMu.Unlock()
	if s.DB.Dialect != sqldb.PostgreSQL || s.namespaces[name.Namespace] {
		return nil
	}

	err := s.InTransaction(ctx, func(tx *batches.Transaction) error { return s.PrepareNamespace(ctx, tx, name) })
	s.namespaces[name.Namespace] = err == nil
	return err
}

// PrepareNamespace creates the namespace of a table and its table of states, unless they exist.
func (s *Store) PrepareNamespace(ctx context.Context, tx *batches.Transaction, name replica.Name) error {
	d := s.DB.Dialect
	if name.Namespace != "" {
		query := "SELECT schema_name FROM information_schema.schemata WHERE schema_name = " + d.Param(1)
		found, err := sqldb.Texts(ctx, tx, query, name.Namespace)
		if err == nil && len(found) == 0 { // IF NOT EXISTS would need the privilege even if it does
			err = tx.ExecAll(ctx, "CREATE SCHEMA IF NOT EXISTS "+d.Quote(name.Namespace))
		}
		if err != nil {
			return fmt.Errorf("creating the schema %s: %w", name.Namespace, err)
		}
	}

	columns := "(name TEXT PRIMARY KEY, revision BIGINT NOT NULL, state TEXT NOT NULL)"
	if d == sqldb.SQLite {
		columns = "(name TEXT COLLATE NOCASE PRIMARY KEY, revision INTEGER NOT NULL, state TEXT NOT NULL)"
	} else if d.IsMySQL() {
		columns = "(name VARBINARY(255) PRIMARY KEY, revision BIGINT NOT NULL, state LONGTEXT NOT NULL)" + MySQLTableOptions
	}
	if err := tx.ExecAll(ctx, "CREATE TABLE IF NOT EXISTS "+s.StateTable(name)+" "+columns); err != nil {
		return err
	}
	return s.HideFromDataAPI(ctx, tx, s.StateTable(name))
}

// MySQLTableOptions ends each CREATE TABLE in MySQL.
const MySQLTableOptions = " ENGINE=InnoDB DEFAULT CHARSET=utf8mb4"

// StoreState stores the state of a table. It returns replica.ErrConflict unless the stored state has the previous
// revision. As the first statement of a transaction, it takes a row lock that keeps other tasks out.
func (s *Store) StoreState(ctx context.Context, tx *batches.Transaction, step *replica.Step) error {
	name, state := step.Table.Name, step.State
	if state.Revision == 1 {
		err := s.InsertState(ctx, tx, name, state)
		if sqldb.Classify(err) == sqldb.Constraint {
			return replica.ErrConflict
		}
		return err
	}

	p := s.DB.Dialect.Param
	query := fmt.Sprintf("UPDATE %s SET revision = %s, state = %s WHERE name = %s AND revision = %s",
		s.StateTable(name), p(1), p(2), p(3), p(4))
	result, err := tx.ExecContext(ctx, query, state.Revision, string(state.Data), s.SpellingOf(name), state.Revision-1)
	if sqldb.Classify(err) == sqldb.Missing {
		return replica.ErrConflict
	} else if err != nil {
		return err
	}

	count, err := result.RowsAffected()
	switch {
	case err != nil:
		return err
	case count == 0:
		return replica.ErrConflict
	case step.EndsRanges:
		return s.ForgetRanges(ctx, tx, name)
	}
	return nil
}

// InsertState stores the first state of a table.
func (s *Store) InsertState(ctx context.Context, tx *batches.Transaction, name replica.Name, state replica.State) error {
	p := s.DB.Dialect.Param
	query := fmt.Sprintf("INSERT INTO %s (name, revision, state) VALUES (%s, %s, %s)", s.StateTable(name), p(1), p(2), p(3))
	_, err := tx.ExecContext(ctx, query, s.SpellingOf(name), state.Revision, string(state.Data))
	return err
}

// DeleteState removes the state of a table.
func (s *Store) DeleteState(ctx context.Context, tx *batches.Transaction, name replica.Name) error {
	_, err := tx.ExecContext(ctx, "DELETE FROM "+s.StateTable(name)+" WHERE name = "+s.DB.Dialect.Param(1), s.SpellingOf(name))
	return err
}

// CheckRevision returns replica.ErrConflict unless the stored revision of a table directly precedes that of state.
func (s *Store) CheckRevision(ctx context.Context, tx *batches.Transaction, name replica.Name, state replica.State) error {
	var revision int64
	query := "SELECT revision FROM " + s.StateTable(name) + " WHERE name = " + s.DB.Dialect.Param(1)
	if err := tx.QueryRowContext(ctx, query, s.SpellingOf(name)).Scan(&revision); err != nil && !errors.Is(err, sql.ErrNoRows) {
		return err
	}
	if revision != state.Revision-1 {
		return replica.ErrConflict
	}
	return nil
}

// Define runs statements that change the definition of a table, and stores its state. MySQL commits each DDL statement,
// so the state is stored last.
func (s *Store) Define(ctx context.Context, step *replica.Step, run func(*batches.Transaction) error) error {
	s.Cache.Layouts.Clear()
	s.Cache.HasKey.Set(s.NameOf(step.Table), false)
	change := func(tx *batches.Transaction) error {
		name := step.Table.Name
		if step.State.Revision == 1 {
			if err := s.PrepareNamespace(ctx, tx, name); err != nil {
				return err
			}
		}
		if err := s.CheckRevision(ctx, tx, name, step.State); err != nil {
			return err
		}
		if err := s.AllowingWidth(ctx, tx, step.Table, func() error { return run(tx) }); err != nil {
			return err
		}
		return s.StoreState(ctx, tx, step)
	}
	if s.DB.Dialect != sqldb.SQLite || SharedTransactionOf(ctx) != nil {
		return s.ExplainLock(ctx, step.Table, ToAlter, s.InTransaction(ctx, change))
	}

	conn, err := s.DB.Conn(ctx)
	if err != nil {
		return s.Explain(err)
	}
	defer func() { _ = conn.Close() }()

	restore, err := turnOffForeignKeysInSQLite(ctx, conn)
	if err != nil {
		return s.Explain(err)
	}
	defer restore()
	return s.transact(ctx, conn, change)
}

// HasStateTable reports whether the table of states exists in the namespace of a table. It only works in PostgreSQL.
func (s *Store) HasStateTable(ctx context.Context, q sqldb.Querier, name replica.Name) (bool, error) {
	rows, err := sqldb.Texts(ctx, q, "SELECT 'yes' WHERE to_regclass($1) IS NOT NULL", s.StateTable(name))
	return len(rows) > 0, err
}

// stateSummary is the part of a replica's state that decides whether another table may take its name.
type stateSummary struct {
	Owner     string `json:"owner"`
	IsDropped bool   `json:"dropped"`
}

// SummaryOf returns the summary of a table in PostgreSQL, which is zero if that has no state.
func (s *Store) SummaryOf(ctx context.Context, q sqldb.Querier, name replica.Name) (summary stateSummary, _ error) {
	if exists, err := s.HasStateTable(ctx, q, name); !exists {
		return summary, err
	}

	rows, err := sqldb.Texts(ctx, q, "SELECT state FROM "+s.StateTable(name)+" WHERE name = $1", name.Table)
	if len(rows) > 0 {
		_ = json.Unmarshal([]byte(rows[0][0]), &summary) // a damaged state is nobody's
	}
	return summary, err
}

// IsOwnPartition reports whether a name is that of a partition of one of the pipeline's replicas.
func (s *Store) IsOwnPartition(ctx context.Context, q sqldb.Querier, name replica.Name) (bool, error) {
	const query = `SELECT nspname, root.relname FROM pg_class c JOIN pg_class root ON root.oid = pg_partition_root(c.oid)
		JOIN pg_namespace n ON n.oid = root.relnamespace WHERE c.oid = to_regclass($1) AND c.relispartition`

	if !s.HasFullSchema || s.DB.Dialect != sqldb.PostgreSQL {
		return false, nil
	}

	roots, err := sqldb.Texts(ctx, q, query, s.DB.Dialect.QuoteTable(s.SQLName(name)))
	if len(roots) == 0 {
		return false, err
	}

	root, err := s.SummaryOf(ctx, q, replica.Name{Namespace: roots[0][0], Table: roots[0][1]})
	return root.Owner != "" && root.Owner == s.Owner, err
}

// RangePrefix begins the names of the records of a table's ranges. Only digits follow it, which all collations sort alike.
func RangePrefix(name replica.Name) string { return OwnPrefix + "range_" + name.Hash() + "_" }

// The generation of a load and the number of a range follow the prefix, with so many digits.
const GenerationDigits, NumberDigits = 20, 10

// RecordsWith returns the clauses FROM and WHERE, and their arguments, for the records whose names have a prefix and so
// many digits.
func (s *Store) RecordsWith(name replica.Name, prefix string, digits int) (clauses string, args []any) {
	clauses = "FROM " + s.StateTable(name) + " WHERE name BETWEEN " + s.DB.Dialect.Param(1) + " AND " + s.DB.Dialect.Param(2)
	return clauses, []any{prefix + strings.Repeat("0", digits), prefix + strings.Repeat("9", digits)}
}

// ForgetRanges removes the records of a table's ranges.
func (s *Store) ForgetRanges(ctx context.Context, tx *batches.Transaction, name replica.Name) error {
	clauses, args := s.RecordsWith(name, RangePrefix(name), GenerationDigits+NumberDigits)
	_, err := tx.ExecContext(ctx, "DELETE "+clauses, args...)
	return err
}
