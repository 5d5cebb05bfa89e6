package store

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/catalog"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/internal/pipeline/copies"
)

// Config has the settings of the connector that concern replicas.
type Config struct {
	Connection  sqldb.Config
	Replica     replica.Config
	Consistency string // the value of replica.consistency
	Schema      string // the value of replica.schema
	Types       string // the value of replica.types
	Attaches    bool   // the value of replica.attach
	HidesValues bool   // errors leave out the words of the database

	Existing  string   // the value of copies.ExistingKey
	UpsertKey []string // the value of copies.UpsertKey
}

// Store is a database with replicas.
type Store struct {
	DB    *sqldb.DB
	Cache Cache

	User          string
	Owner         string // see replica.Config
	IsCopy        bool   // the pipeline is that of penstock copy
	Existing      string // see Config
	HasServers    bool   // several sources share the tables
	HasFullSchema bool
	Attaches      bool
	MaxIdle       time.Duration // see maxIdle

	// ReadServer sets these once, before anything else uses them.
	serverMu          sync.Mutex
	MySQL             mySQLServer
	Pgvector          pgvector
	PostgreSQLVersion int

	Features atomic.Pointer[ddl.Server] // nil until it is read, and without the full schema

	namespacesMu sync.Mutex
	namespaces   map[string]bool // see PrepareNamespaceOnce
}

// ConcurrencyOf returns the [replica.Traits.Concurrency] of a server. MySQL needs more, since tables can't share its round trips.
func ConcurrencyOf(d sqldb.Dialect) int {
	if d.IsMySQL() {
		return 16
	}
	return 8
}

// otherConnections is enough for the task's transaction, its spool, and the steps that go on in the background.
const otherConnections = 10

// Open returns a store. It does not connect yet.
func Open(cfg Config) (*Store, error) {
	db, err := sqldb.OpenWithoutTimeLimits(cfg.Connection)
	if err != nil {
		return nil, err
	}
	if !db.Dialect.IsProven() {
		err := connectapi.ConfigErrorf("replica.enabled", "replicas in %s are not supported", db.Dialect)
		return nil, errors.Join(err, db.Close())
	}
	if err := checkSchemaOption(cfg, db); err != nil {
		return nil, errors.Join(err, db.Close())
	}

	switch {
	case db.Dialect != sqldb.SQLite:
		db.SetMaxOpenConns(ConcurrencyOf(db.Dialect) + otherConnections)
		db.SetMaxIdleConns(ConcurrencyOf(db.Dialect) + 1) // a new connection takes several round trips
	case cfg.Consistency == tablestream.Transactional: // tables are inspected beside the open transaction
		db.SetMaxOpenConns(2)
	default: // it allows only one writer
		db.SetMaxOpenConns(1)
	}
	db.SetConnMaxIdleTime(maxIdle / 3) // before MySQL closes it

	return &Store{
		DB:            db,
		User:          cfg.Connection.User,
		Owner:         cfg.Replica.Owner,
		IsCopy:        cfg.Replica.Copy != "",
		Existing:      cfg.Existing,
		HasServers:    len(cfg.Replica.Servers) > 0,
		HasFullSchema: cfg.Schema == tablestream.FullSchema,
		Attaches:      cfg.Attaches,
		MaxIdle:       maxIdle,
		namespaces:    map[string]bool{},
	}, nil
}

// AddsRows reports whether a copy has --append or --upsert.
func (s *Store) AddsRows() bool {
	return s.IsCopy && (s.Existing == copies.Append || s.Existing == copies.Upsert)
}

// Close closes all connections.
func (s *Store) Close(context.Context) error { return s.DB.Close() }

// Describe describes a table. It returns replica.ErrNeedsLoad if the table is gone.
func (s *Store) Describe(ctx context.Context, tx *batches.Transaction, name sqldb.TableName) (*catalog.Table, error) {
	description, err := s.DB.Describe(ctx, tx, name)
	if err != nil {
		return nil, err
	}
	if description == nil {
		return nil, fmt.Errorf("%w: somebody has dropped it", replica.ErrNeedsLoad)
	}

	d := s.DB.Dialect
	target := catalog.NewTable(name)
	target.SetDescription(d, description)
	s.addRowID(target)
	target.AllowsCopy = d == sqldb.PostgreSQL
	if d.IsMySQL() {
		err = tx.QueryRowContext(ctx, "SELECT @@max_allowed_packet - 1024").Scan(&target.MaxRowBytes)
	} else {
		err = target.DescribeLosses(ctx, d, tx)
	}
	return target, err
}

// HasRows reports whether the clauses of a query select any row.
func HasRows(ctx context.Context, q sqldb.Querier, clauses string) (bool, error) {
	rows, err := sqldb.Texts(ctx, q, "SELECT 'found' "+clauses+" LIMIT 1")
	return len(rows) > 0, err
}

// IsMySQLTimestamp reports whether a column has the type that stores the current time in place of a null, unless it allows null.
// MariaDB always does that, and MySQL without explicit_defaults_for_timestamp.
func (s *Store) IsMySQLTimestamp(c *cells.Column) bool {
	return s.DB.Dialect.IsMySQL() && c.Type == "timestamp"
}

// WritableColumns returns the names of the columns that are not generated.
func WritableColumns(t *sqldb.Table) (names []string) {
	for _, c := range t.Columns {
		if !c.IsGenerated {
			names = append(names, c.Name)
		}
	}
	return names
}

// MySQLTable is the condition for one table in information_schema. Its parameters are the database and the table.
const MySQLTable = "table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?"

// GrantsQuery selects the statements that give the staging table $2 exactly the grants of the table $1.
const GrantsQuery = `
SELECT CASE WHEN c.oid = $2::regclass THEN format('REVOKE ALL ON %s FROM %s', $2::regclass, who)
	ELSE format('GRANT %s ON %s TO %s%s', privilege_type, $2::regclass, who,
		CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END) END
FROM pg_class c, aclexplode(c.relacl),
	LATERAL (SELECT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END) AS g (who)
WHERE c.oid IN ($1::regclass, $2::regclass) AND grantee <> c.relowner ORDER BY c.oid = $1::regclass`

// checkSchemaOption returns an error if the full schema does not go with the other settings.
func checkSchemaOption(cfg Config, db *sqldb.DB) error {
	switch {
	case cfg.Schema != tablestream.FullSchema:
		return nil
	case cfg.Replica.Mode != "" && cfg.Replica.Mode != replica.Mirror:
		return connectapi.ConfigErrorf(tablestream.SchemaKey, "the full schema needs the mode mirror, since the past rows "+
			"of the mode %s would violate the source's constraints. Remove one of the two settings", cfg.Replica.Mode)
	case db.IsOceanBase():
		return connectapi.ConfigErrorf(tablestream.SchemaKey, "the full schema is not supported in OceanBase. Remove the setting")
	}
	return nil
}
