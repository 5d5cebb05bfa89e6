// Package postgresql is the SQL target's dialect for PostgreSQL. It has a file for each part of [dialect.Dialect], and
// further ones for what only PostgreSQL has: shared round trips (groups.go), partitions (partitions.go), enums, domains
// and composite types (usertypes.go), and the copy of a whole database from pg_dump (objects.go and the files it names).
package postgresql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/stdlib"
	"golang.org/x/sync/singleflight"

	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/dbidentity"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema/ddl"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
)

// Dialect implements [dialect.Dialect].
type Dialect struct {
	*store.Store
	full   *fullschema.Manager
	writer *rowwriter.Writer

	// MinRenamedBytes is the size of a staging table from which a rename is worth its exclusive lock.
	MinRenamedBytes int

	Features atomic.Pointer[ddl.Server] // nil until it is read, and without the full schema

	// ReadFeatures sets these once, before anything else uses them.
	version    int
	vectorType string // of pgvector, with its schema if that is not on the search path; empty without the extension

	namespacesMu sync.Mutex
	namespaces   map[string]bool // see PrepareNamespaceOnce

	typeChanges singleflight.Group
	large       largeObjects
	hashIndexes hashIndexes
}

const concurrency = 8

// New returns the dialect for the store of a writer.
func New(w *rowwriter.Writer) *Dialect {
	w.SizePool(concurrency)
	return &Dialect{
		Store:           w.Store,
		full:            w.Full,
		writer:          w,
		MinRenamedBytes: 8 << 20,
		namespaces:      map[string]bool{},
		large:           largeObjects{Store: w.Store},
	}
}

func (*Dialect) Traits() replica.Traits {
	return replica.Traits{MaxNameBytes: 63, HasAtomicDDL: true, Linger: 20 * time.Millisecond, Concurrency: concurrency}
}

func (d *Dialect) Ping(ctx context.Context) error { return d.DB.PingContext(ctx) }

// IdentifyDatabase adds the identity of the primary to that of a standby.
func (d *Dialect) IdentifyDatabase(ctx context.Context, _ string) (string, error) {
	identity, err := d.AskIdentity(ctx, dbidentity.PostgreSQL)
	if err != nil {
		return "", err
	}

	for _, query := range dbidentity.PostgreSQLPrimaryLinks {
		rows, _ := sqldb.Texts(ctx, d.DB, query) // the server may lack its functions, or the user their privileges
		if len(rows) > 0 && rows[0][0] != "" {
			identity += "\n" + rows[0][0]
		}
	}
	return identity, nil
}

func (d *Dialect) CheckSettings(ctx context.Context, types []tablestream.TypeRule) error {
	return d.CheckTypesExist(ctx, types, "SELECT NULL::", "")
}

func (d *Dialect) ReadFeatures(ctx context.Context) error {
	const query = `SELECT coalesce(max(t.oid::regtype::text), ''), current_setting('server_version_num')::int / 10000
		FROM pg_extension e
		JOIN pg_type t ON t.typnamespace = e.extnamespace AND t.typname = 'vector' WHERE e.extname = 'vector'`

	if err := d.readSchemaServer(ctx, d.DB); err != nil {
		return fmt.Errorf("reading what the server can do: %w", err)
	}
	if d.version != 0 {
		return nil
	}
	if err := d.DB.QueryRowContext(ctx, query).Scan(&d.vectorType, &d.version); err != nil {
		return fmt.Errorf("looking for the extension pgvector: %w", err)
	}
	return nil
}

const serverQuery = `
SELECT (current_setting('server_version_num')::int / 10000)::text, COALESCE(
	(SELECT nspname FROM pg_extension JOIN pg_namespace n ON n.oid = extnamespace WHERE extname = 'postgis'),
	(SELECT 'public' FROM pg_available_extensions WHERE name = 'postgis' AND current_setting('is_superuser') = 'on'), '')`

const turnOffTriggers = "SET LOCAL session_replication_role = replica"

// readSchemaServer finds out once what the full schema can have. q must not be in a transaction.
func (d *Dialect) readSchemaServer(ctx context.Context, q lockstep.Session) error {
	if !d.HasFullSchema || d.Features.Load() != nil {
		return nil
	}

	rows, err := sqldb.Texts(ctx, q, serverQuery)
	if err != nil {
		return err
	}
	server := d.SchemaServer()
	server.Version, _ = strconv.Atoi(rows[0][0])
	server.PostGIS = rows[0][1]

	// Supabase allows the setting in a SET statement, but not in the function set_config. Two statements are one transaction.
	if _, err = q.ExecContext(ctx, "SELECT; "+turnOffTriggers); err != nil && !d.LacksPrivilege(err) {
		return err
	}
	server.TurnsOffForeignKeys = err == nil
	d.Features.Store(&server)
	return nil
}

// extendSearchPath lets a transaction find the operators of a key whose type belongs to an extension in another schema.
const extendSearchPath = `SELECT pg_catalog.set_config('search_path', concat_ws(',', NULLIF(current_setting('search_path'), ''),
	string_agg(extnamespace::regnamespace::text, ',')), true) FROM pg_extension WHERE extnamespace <> 'pg_catalog'::regnamespace`

// probeClient turns on TCP keepalives, so that PostgreSQL notices when the client's machine is gone. A session does not
// count as idle while it waits for the rest of a COPY.
var probeClient = []string{
	"SET LOCAL tcp_keepalives_idle = 20",
	"SET LOCAL tcp_keepalives_interval = 5",
	"SET LOCAL tcp_keepalives_count = 4",
}

func (d *Dialect) PrepareConnection(ctx context.Context, conn *sql.Conn) ([]string, error) {
	settings, err := d.settingsFor(ctx, conn)
	return []string{"SET LOCAL lock_timeout = '5s'; SET LOCAL statement_timeout = 0; " + strings.Join(settings, "; ")}, err
}

// settingsFor returns the settings of any transaction. With the full schema, no trigger fires and no foreign key is
// checked, if the user may turn them off.
func (d *Dialect) settingsFor(ctx context.Context, conn *sql.Conn) (settings []string, _ error) {
	if err := d.readSchemaServer(ctx, conn); err != nil {
		return nil, err
	}

	if d.HasFullSchema {
		settings = append(settings, extendSearchPath)
	}
	if d.SchemaServer().TurnsOffForeignKeys {
		settings = append(settings, turnOffTriggers)
	}
	settings = append(settings, fmt.Sprint("SET LOCAL idle_in_transaction_session_timeout = ", d.MaxIdle.Milliseconds()))
	return append(settings, probeClient...), nil
}

// The server allows many writers and readers at once, and makes its own checkpoints.

func (*Dialect) AwaitWriters(context.Context) (func(), error) { return func() {}, nil }
func (*Dialect) AllowReadsBesideWrites()                      {}
func (*Dialect) Checkpoint(context.Context) error             { return nil }

func (d *Dialect) ChangeDefinition(ctx context.Context, change func(*batches.Transaction) error) error {
	return d.InTransaction(ctx, change)
}

func (*Dialect) TryDDL(ctx context.Context, tx *batches.Transaction, run func() error) (refusal, err error) {
	return store.TrySavepoint(ctx, tx, run)
}

// SelectRows passes on the texts that the server sends. That is twice as fast as database/sql.
func (d *Dialect) SelectRows(ctx context.Context, q dialect.Query, each func([][]byte) error) error {
	const settings = "SET LOCAL statement_timeout = 0; SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; " +
		"SET LOCAL IntervalStyle = postgres; "

	// The server might read the whole table for each range, if the table has no statistics, or if its rows are not stored
	// in the order of the key.
	query := q.SQL
	if q.IsKeyRange {
		query = "SET LOCAL enable_seqscan = off; " + query
	}

	conn, err := d.DB.Conn(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()

	return conn.Raw(func(raw any) (err error) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		results := raw.(*stdlib.Conn).Conn().PgConn().Exec(ctx, settings+query) // these are one transaction
		for err == nil && results.NextResult() {
			for rows := results.ResultReader(); err == nil && rows.NextRow(); {
				err = each(rows.Values())
			}
		}
		if err != nil {
			cancel()
		}
		return cmp.Or(err, results.Close())
	})
}
