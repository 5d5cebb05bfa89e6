package store

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
)

// Survey describes some tables of a namespace, by their names.
type Survey struct {
	Tables      map[string]replica.Inspection // with Exists, State and Identity
	MayHaveMark map[string]bool               // of a cutover
}

// postgreSQLTablesQuery finds the schema first, since hundreds of schemas may have tables with the same names.
const postgreSQLTablesQuery = `
SELECT relname, c.oid::text, relispartition::text FROM pg_namespace n, unnest($1::text[]) wanted, LATERAL (
	SELECT oid, relname, relkind, relispartition FROM pg_class WHERE relname = wanted::name AND relnamespace = n.oid OFFSET 0) c
WHERE nspname = ANY (CASE WHEN $2::text = '' THEN current_schemas(true) ELSE ARRAY[$2::text::name] END)
	AND relkind IN ('r', 'p', 'v', 'm', 'f') AND ($2::text <> '' OR pg_table_is_visible(c.oid))`

// SurveyNamespace inspects tables with a number of queries that does not depend on theirs, unless the server folds their names.
func (s *Store) SurveyNamespace(ctx context.Context, namespace string, tables []string) (Survey, error) {
	survey := Survey{Tables: map[string]replica.Inspection{}, MayHaveMark: map[string]bool{}}
	if err := s.ReadServer(ctx); err != nil {
		return survey, err
	}

	unclear := tables
	if !s.FoldsTableNames() {
		var err error
		if unclear, err = s.surveyTogether(ctx, namespace, tables, survey); err != nil {
			return survey, s.Explain(err)
		}
	}

	for _, table := range unclear {
		found := survey.Tables[table]
		var err error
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
	present, err := s.listTables(ctx, namespace, append(slices.Clip(tables), states, tablestream.CutoverTable))
	if err != nil {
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
		list, args := s.OneOf(tables)
		quoted := s.DB.Dialect.QuoteTable(s.SQLName(replica.Name{Namespace: namespace, Table: from}))
		return sqldb.Texts(ctx, s.DB, "SELECT "+columns+" FROM "+quoted+" WHERE name "+list, args...)
	}

	stored, statesErr := read("name, revision, state", states)
	for _, row := range stored {
		found := survey.Tables[row[0]]
		found.State.Revision, _ = strconv.ParseInt(row[1], 10, 64) // the column is an integer
		found.State.Data = []byte(row[2])
		survey.Tables[row[0]] = found
	}
	marks, marksErr := read("name", tablestream.CutoverTable)
	for _, row := range marks {
		survey.MayHaveMark[row[0]] = true
	}

	if statesErr != nil || marksErr != nil { // the queries for a single table know what their errors mean
		return tables, nil
	}
	return unclear, nil
}

// listTables returns the name of each of some tables that exists, its identity, and whether it is a partition.
func (s *Store) listTables(ctx context.Context, namespace string, tables []string) ([][]string, error) {
	if s.DB.Dialect == sqldb.PostgreSQL {
		return sqldb.Texts(ctx, s.DB, postgreSQLTablesQuery, tables, namespace)
	}

	list, args := s.OneOf(tables)
	return sqldb.Texts(ctx, s.DB, "SELECT table_name, '', '' FROM information_schema.tables WHERE table_name "+list+
		" AND table_schema = COALESCE(NULLIF(?, ''), DATABASE())", append(args, namespace)...)
}

// OneOf returns what follows a column in the condition that it has one of some texts, and the first arguments of that query.
func (s *Store) OneOf(texts []string) (list string, args []any) {
	if s.DB.Dialect == sqldb.PostgreSQL {
		return "= ANY ($1)", []any{texts}
	}
	for _, text := range texts {
		args = append(args, text)
	}
	return "IN (?" + strings.Repeat(", ?", len(texts)-1) + ")", args
}
