package store

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Survey describes some tables of a namespace, by their names.
type Survey struct {
	Tables      map[string]replica.Inspection // with Exists, State and Identity
	MayHaveMark map[string]bool               // of a cutover
}

// SurveyNamespace inspects tables with a number of queries that does not depend on theirs, unless the server folds their names.
func (s *Store) SurveyNamespace(ctx context.Context, namespace string, tables []string) (Survey, error) {
	survey := Survey{Tables: map[string]replica.Inspection{}, MayHaveMark: map[string]bool{}}
	if err := s.ReadServer(ctx); err != nil {
		return survey, err
	}

	unclear, err := s.surveyTogether(ctx, namespace, tables, survey)
	if err != nil {
		return survey, s.Explain(err)
	}

	for _, table := range unclear {
		found := survey.Tables[table]
		if found.Exists, found.State, err = s.Inspect(ctx, replica.Name{Namespace: namespace, Table: table}); err != nil {
			return survey, err
		}
		survey.Tables[table], survey.MayHaveMark[table] = found, true
	}
	return survey, nil
}

// surveyTogether fills in a survey, and returns the tables that need a closer look.
func (s *Store) surveyTogether(ctx context.Context, namespace string, tables []string, survey Survey) (unclear []string, _ error) {
	const states = OwnPrefix + "tables"
	present, err := s.Dialect.FindTables(ctx, namespace, append(slices.Clip(tables), states, streamspec.CutoverTable))
	if errors.Is(err, errors.ErrUnsupported) {
		return tables, nil
	} else if err != nil {
		return nil, err
	}
	for _, row := range present {
		survey.Tables[row[0]] = replica.Inspection{Exists: true, Identity: row[1]}
		if isPartition := row[2] == "true"; isPartition {
			unclear = append(unclear, row[0])
		}
	}

	read := func(columns, from string) ([][]string, error) {
		if !survey.Tables[from].Exists {
			return nil, nil
		}
		list, args := s.Dialect.OneOf(tables)
		quoted := s.QuoteTable(s.SQLName(replica.Name{Namespace: namespace, Table: from}))
		return sqldb.Texts(ctx, s.DB, "SELECT "+columns+" FROM "+quoted+" WHERE name "+list, args...)
	}

	stored, statesErr := read("name, revision, state", states)
	for _, row := range stored {
		found := survey.Tables[row[0]]
		found.State.Revision, _ = strconv.ParseInt(row[1], 10, 64) // the column is an integer
		found.State.Data = []byte(row[2])
		survey.Tables[row[0]] = found
	}
	marks, marksErr := read("name", streamspec.CutoverTable)
	for _, row := range marks {
		survey.MayHaveMark[row[0]] = true
	}

	if statesErr != nil || marksErr != nil { // the queries for a single table know what their errors mean
		return tables, nil
	}
	return unclear, nil
}

// UserTablesQuery selects the schema and the name of all tables of users from the standard's information_schema.
const UserTablesQuery = "SELECT table_schema, table_name FROM information_schema.tables " +
	"WHERE table_schema NOT IN ('pg_catalog', 'information_schema', 'mysql', 'performance_schema', 'sys')"
