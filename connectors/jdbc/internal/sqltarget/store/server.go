package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/lockstep"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
)

// mySQLServer is what a target knows about a server with the dialect of MySQL. It is zero for others, and until it is read.
type mySQLServer struct {
	collation  string // see catalog.KeyCollation
	IsMariaDB  bool   // a URL with mysql:// may lead to it
	foldsNames bool   // it has lower_case_table_names

	requiresKeys bool // it is only read for a copy

	MisreadsNumbers bool             // see table.Limits.MisreadsJSONNumbers
	JSON            table.JSONLimits // of the type JSON
}

// ReadServer reads and caches the server's version and features. It is called before a table is inspected or defined.
func (s *Store) ReadServer(ctx context.Context) error {
	s.serverMu.Lock()
	defer s.serverMu.Unlock()
	ctx = lockstep.Aside(ctx)

	if err := s.readSchemaServer(ctx, s.DB); err != nil {
		return s.Explain(fmt.Errorf("reading what the server can do: %w", err))
	}
	if !s.DB.Dialect.IsMySQL() || s.MySQL.collation != "" {
		return s.readPgvector(ctx)
	}

	const number = "913.7018079871985" // MySQL 8 changes its last digit
	const query = "SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTRACT('[" + number + "]', '$[0]')), " +
		"JSON_VALID(CONCAT(REPEAT('[', 32), REPEAT(']', 32)))"
	var version, stored string
	var lowerCaseNames int
	var takes32Levels bool
	if err := s.DB.QueryRowContext(ctx, query).Scan(&version, &lowerCaseNames, &stored, &takes32Levels); err != nil {
		return s.Explain(fmt.Errorf("reading the version of the server: %w", err))
	}

	collation, err := catalog.KeyCollation(ctx, s.DB)
	s.MySQL = mySQLServer{
		collation:       collation,
		IsMariaDB:       strings.Contains(version, "MariaDB"),
		foldsNames:      lowerCaseNames != 0,
		MisreadsNumbers: stored != number,
		requiresKeys:    s.IsCopy && s.requiresKeys(ctx),
	}
	s.MySQL.JSON = jsonLimitsOf(s.MySQL.IsMariaDB, takes32Levels)
	return s.Explain(err)
}

// jsonLimitsOf returns what the type JSON can't hold. MariaDB only checks the text, while MySQL stores what it has parsed.
func jsonLimitsOf(isMariaDB, takes32Levels bool) table.JSONLimits {
	switch {
	case !isMariaDB:
		return table.JSONLimits{MaxDepth: 100, NoLoneSurrogates: true, NoRepeatedKeys: true}
	case takes32Levels:
		return table.JSONLimits{NoLoneSurrogates: true}
	}
	return table.JSONLimits{MaxDepth: 31, NoLoneSurrogates: true}
}

// FoldsTableNames implements [replica.CaseFolder].
func (s *Store) FoldsTableNames() bool {
	return s.MySQL.foldsNames || s.DB.Dialect == sqldb.SQLite
}

// SchemaServer returns what the design of a table depends on. Only its dialect is right before [Store.readSchemaServer].
func (s *Store) SchemaServer() ddl.Server {
	server := ddl.Server{Dialect: s.DB.Dialect, TurnsOffForeignKeys: s.DB.Dialect != sqldb.PostgreSQL}
	if read := s.Features.Load(); read != nil {
		server = *read
	}

	server.ColumnName, server.ExactCollation = s.ColumnName, s.MySQL.collation
	if s.MySQL.IsMariaDB {
		server.Dialect = sqldb.MariaDB
	} else if server.Dialect.IsMySQL() {
		server.Dialect = sqldb.MySQL
	}
	return server
}

const postgreSQLServerQuery = `
SELECT (current_setting('server_version_num')::int / 10000)::text, COALESCE(
	(SELECT nspname FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace WHERE extname = 'postgis'),
	(SELECT 'public' FROM pg_available_extensions WHERE name = 'postgis' AND current_setting('is_superuser') = 'on'), '')`

const turnOffTriggers = "SET LOCAL session_replication_role = replica"

// session is a pool of connections, or one of them.
type session interface {
	sqldb.Querier
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// readSchemaServer finds out once what the server and the user can do. q must not be in a transaction.
func (s *Store) readSchemaServer(ctx context.Context, q session) error {
	if !s.HasFullSchema || s.Features.Load() != nil {
		return nil
	}

	server := ddl.Server{Dialect: s.DB.Dialect, TurnsOffForeignKeys: true, Collations: map[string]bool{}}
	switch {
	case server.Dialect == sqldb.PostgreSQL:
		rows, err := sqldb.Texts(ctx, q, postgreSQLServerQuery)
		if err != nil {
			return err
		}
		server.Version, _ = strconv.Atoi(rows[0][0])
		server.PostGIS = rows[0][1]

		// Supabase allows the setting in a SET statement, but not in the function set_config. Two statements are one transaction.
		_, err = q.ExecContext(ctx, "SELECT; "+turnOffTriggers)
		server.TurnsOffForeignKeys = err == nil
		if err != nil && !LacksPrivilege(err) {
			return err
		}

	case server.Dialect.IsMySQL():
		// MariaDB lists its newer collations without their character sets, except in this column.
		const query = "SELECT %s FROM information_schema.collation_character_set_applicability"
		rows, err := sqldb.Texts(ctx, q, fmt.Sprintf(query, "full_collation_name"))
		if sqldb.Classify(err) == sqldb.Missing {
			rows, err = sqldb.Texts(ctx, q, fmt.Sprintf(query, "collation_name"))
		}
		if err != nil {
			return err
		}
		for _, row := range rows {
			server.Collations[row[0]] = true
		}
	}
	s.Features.Store(&server)
	return nil
}

// pgvector is what a target knows about that extension of PostgreSQL.
type pgvector struct {
	isRead   bool
	typeName string // with its schema if that is not on the search path; empty if the database lacks the extension
}

// readPgvector reads and caches the name of pgvector's type, and the version of PostgreSQL.
func (s *Store) readPgvector(ctx context.Context) error {
	if s.DB.Dialect != sqldb.PostgreSQL || s.Pgvector.isRead {
		return nil
	}

	const query = `SELECT coalesce(max(t.oid::regtype::text), ''), current_setting('server_version_num')::int / 10000
		FROM pg_extension e
		JOIN pg_type t ON t.typnamespace = e.extnamespace AND t.typname = 'vector' WHERE e.extname = 'vector'`
	if err := s.DB.QueryRowContext(ctx, query).Scan(&s.Pgvector.typeName, &s.PostgreSQLVersion); err != nil {
		return s.Explain(fmt.Errorf("looking for the extension pgvector: %w", err))
	}
	s.Pgvector.isRead = true
	return nil
}

// TypeOf returns the type for a column with embeddings, or "" for any other column, and without the extension.
func (v pgvector) TypeOf(c replica.Column) string {
	if v.typeName == "" || c.Type == nil || tablestream.DimensionsOf(c.Type.Schema) == 0 {
		return ""
	}
	return fmt.Sprintf("%s(%d)", v.typeName, tablestream.DimensionsOf(c.Type.Schema))
}

// Ping lets a plan measure the round trip to the server.
func (s *Store) Ping(ctx context.Context) error {
	if s.DB.Dialect == sqldb.SQLite {
		return errors.ErrUnsupported
	}
	return s.DB.PingContext(ctx)
}
