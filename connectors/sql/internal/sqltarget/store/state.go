package store

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
)

// StateTable returns the table that has the states of the replicas in a namespace, in quotes.
func (s *Store) StateTable(of replica.Name) string {
	return s.QuoteTable(s.SQLName(replica.Name{Namespace: of.Namespace, Table: OwnPrefix + "tables"}))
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
	if err = read("name = " + s.DB.Dialect.Param(1)); errors.Is(err, sql.ErrNoRows) && s.Dialect.FoldedStateName() != "" {
		if err = read(s.Dialect.FoldedStateName()); err == nil {
			s.Cache.spellings.Set(name, spelling)
		}
	}

	if s.IsMissing(err, name) {
		err = nil
	}
	if description != nil && state.Revision == 0 && err == nil && s.Dialect.Partitions() != nil { // a partition is no table of its own, and gives way to one
		isPartition, err := s.Dialect.Partitions().IsOwnPartition(ctx, s.DB, name)
		return !isPartition, state, s.Explain(err)
	}
	return description != nil, state, s.Explain(err)
}

// SpellingOf returns the name under which the state of a table is stored.
func (s *Store) SpellingOf(name replica.Name) string {
	return cmp.Or(s.Cache.spellings.Get(name), name.Table)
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

	return s.CreateOwnTable(ctx, tx, s.StateTable(name), s.Dialect.StateColumns())
}

// CreateOwnTable creates one of the target's own tables, unless it exists.
func (s *Store) CreateOwnTable(ctx context.Context, tx *batches.Transaction, quoted, columns string) error {
	create := []string{"CREATE TABLE IF NOT EXISTS " + quoted + " " + columns}
	return tx.ExecAll(ctx, append(create, s.DB.Dialect.CloseToAnonymous(quoted)...)...)
}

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
	switch count, err := tx.ExecCounting(ctx, query, state.Revision, string(state.Data), s.SpellingOf(name), state.Revision-1); {
	case sqldb.Classify(err) == sqldb.Missing:
		return replica.ErrConflict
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

// Define runs statements that change the definition of a table, and stores its state. It stores the state last. Some
// databases commit each DDL statement, and an interrupted step must not leave a state that says that it is done.
func (s *Store) Define(ctx context.Context, step *replica.Step, run func(*batches.Transaction) error) error {
	s.Cache.Layouts.Clear()
	s.ForgetIndexes(step.Table)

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

		if err := s.Dialect.AllowingWidth(ctx, tx, step.Table, func() error { return run(tx) }); err != nil {
			return err
		}
		return s.StoreState(ctx, tx, step)
	}

	return s.ExplainLock(ctx, step.Table, dialect.ToAlter, s.Dialect.ChangeDefinition(ctx, change))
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
