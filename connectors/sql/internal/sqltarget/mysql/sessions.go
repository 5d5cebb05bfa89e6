// Package mysql is the SQL target's dialect for MySQL, MariaDB and OceanBase. It has a file for each part of
// [dialect.Dialect], and further ones for keys beyond InnoDB's limits (longkeys.go), for updates of large rows
// (unchanged.go), and for the copy of a whole database (objects.go, rewriter.go, showcheck.go).
//
// Each DDL statement commits its transaction, which shapes most operations here.
package mysql

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync/atomic"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/internal/dbidentity"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/rowwriter"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/store"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
)

// Dialect implements [dialect.Dialect].
type Dialect struct {
	*store.Store
	full   *fullschema.Manager
	writer *rowwriter.Writer

	server     server                          // ReadFeatures sets it once, before anything else uses it
	collations atomic.Pointer[map[string]bool] // nil until they are read, and without the full schema

	loaders store.LockedMap[sqldb.TableName, *batches.DataLoader]
}

// server is what the dialect knows about its server.
type server struct {
	collation    string // see catalog.KeyCollation
	isMariaDB    bool   // a URL with mysql:// may lead to it
	foldsNames   bool   // it has lower_case_table_names
	requiresKeys bool   // it is only read for a copy

	misreadsNumbers bool             // see table.Limits.MisreadsJSONNumbers
	json            table.JSONLimits // of the type JSON
}

// concurrency is high, since tables can't share their round trips.
const concurrency = 16

// New returns the dialect for the store of a writer.
func New(w *rowwriter.Writer) (*Dialect, error) {
	if w.HasFullSchema && w.DB.IsOceanBase() {
		return nil, connectapi.ConfigErrorf(streamspec.SchemaKey, "the full schema is not supported in OceanBase. Remove the setting")
	}
	w.SizePool(concurrency)

	d := &Dialect{Store: w.Store, full: w.Full, writer: w}
	d.Gate = d.awaitTurnToAlter
	return d, nil
}

func (d *Dialect) Traits() replica.Traits {
	return replica.Traits{
		MaxNameBytes:    64,
		IgnoresCase:     true,
		SkipsUnchanged:  !d.DB.IsOceanBase(),
		PrefersKeyOrder: true,
		Concurrency:     concurrency,
	}
}

func (d *Dialect) Ping(ctx context.Context) error { return d.DB.PingContext(ctx) }

// IdentifyDatabase adds the identity of the primary to that of a replica.
func (d *Dialect) IdentifyDatabase(ctx context.Context, namespace string) (string, error) {
	identity, err := d.AskIdentity(ctx, dbidentity.MySQL(namespace))
	if err != nil {
		return "", err
	}

	return dbidentity.MySQLPrimary(identity, func(_ int, statement string) [][]string {
		rows, _ := sqldb.Texts(ctx, d.DB, statement) // the server may lack the statement, or the user its privilege
		return rows
	}), nil
}

func (d *Dialect) CheckSettings(ctx context.Context, types []tablestream.TypeRule) error {
	if d.DB.IsOceanBase() {
		return nil
	}
	database := d.Quote(cmp.Or(d.DB.Database(), "any"))
	return d.CheckTypesExist(ctx, types, "CREATE TABLE "+database+"."+store.OwnPrefix+"type (c ", ")")
}

func (d *Dialect) ReadFeatures(ctx context.Context) error {
	if err := d.readAllCollations(ctx, d.DB); err != nil {
		return fmt.Errorf("reading what the server can do: %w", err)
	}
	if d.server.collation != "" {
		return nil
	}

	const number = "913.7018079871985" // MySQL 8 changes its last digit
	const query = "SELECT VERSION(), @@lower_case_table_names, CONCAT(JSON_EXTRACT('[" + number + "]', '$[0]')), " +
		"JSON_VALID(CONCAT(REPEAT('[', 32), REPEAT(']', 32)))"
	var version, stored string
	var lowerCaseNames int
	var takes32Levels bool
	if err := d.DB.QueryRowContext(ctx, query).Scan(&version, &lowerCaseNames, &stored, &takes32Levels); err != nil {
		return fmt.Errorf("reading the version of the server: %w", err)
	}

	collation, err := catalog.KeyCollation(ctx, d.DB)
	d.server = server{
		collation:       collation,
		isMariaDB:       strings.Contains(version, "MariaDB"),
		foldsNames:      lowerCaseNames != 0,
		misreadsNumbers: stored != number,
	}
	d.server.json = jsonLimitsOf(d.server.isMariaDB, takes32Levels)
	if d.IsCopy {
		variable, unknown := keyRequirement(ctx, d.DB)
		d.server.requiresKeys = variable != "" || unknown != nil
	}
	return err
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

// readAllCollations reads once which collations the full schema can have.
func (d *Dialect) readAllCollations(ctx context.Context, q sqldb.Querier) error {
	if !d.HasFullSchema || d.collations.Load() != nil {
		return nil
	}

	// MariaDB lists its newer collations without their character sets, except in the column full_collation_name.
	const from = " FROM information_schema.collation_character_set_applicability"
	names, err := sqldb.List(ctx, q, "SELECT full_collation_name"+from)
	if sqldb.Classify(err) == sqldb.Missing {
		names, err = sqldb.List(ctx, q, "SELECT collation_name"+from)
	}
	if err != nil {
		return err
	}

	collations := map[string]bool{}
	for _, name := range names {
		collations[name] = true
	}
	d.collations.Store(&collations)
	return nil
}

// withAllDates is the sql_mode of a session, changed so that MySQL can store zero and impossible dates, and have them
// as defaults. Only originals have such dates. The modes that it replaces would refuse them, and TRADITIONAL would
// bring those back.
const withAllDates = `CONCAT(REPLACE(REPLACE(REPLACE(@@sql_mode, 'TRADITIONAL', 'STRICT_ALL_TABLES'),
	'NO_ZERO_DATE', 'STRICT_ALL_TABLES'), 'NO_ZERO_IN_DATE', 'STRICT_ALL_TABLES'), ',ALLOW_INVALID_DATES')`

// fullSchemaMode also lets a generated column divide by zero, which gives null as it does in the source's rows.
const fullSchemaMode = "REPLACE(REPLACE(" + withAllDates + `, 'NO_BACKSLASH_ESCAPES', 'STRICT_ALL_TABLES'),
	'ERROR_FOR_DIVISION_BY_ZERO', 'STRICT_ALL_TABLES')`

// PrepareConnection limits the idle time of the session, since there is no such limit for a transaction.
func (d *Dialect) PrepareConnection(ctx context.Context, conn *sql.Conn) ([]string, error) {
	if err := d.readAllCollations(ctx, conn); err != nil {
		return nil, err
	}
	_, err := conn.ExecContext(ctx, fmt.Sprintf("SET wait_timeout = %.0f", d.MaxIdle.Seconds()))

	settings := "SET lock_wait_timeout = 5, innodb_lock_wait_timeout = 5"
	if d.HasFullSchema {
		settings += ", foreign_key_checks = 0, sql_mode = " + fullSchemaMode
	} else if !d.DB.IsOceanBase() {
		settings += ", sql_mode = " + withAllDates
	}
	return []string{settings}, err
}

// The server allows many writers and readers at once, and makes its own checkpoints.

func (*Dialect) AwaitWriters(context.Context) (func(), error) { return func() {}, nil }
func (*Dialect) AllowReadsBesideWrites()                      {}
func (*Dialect) Checkpoint(context.Context) error             { return nil }

func (d *Dialect) ChangeDefinition(ctx context.Context, change func(*batches.Transaction) error) error {
	return d.InTransaction(ctx, change)
}

// TryDDL needs no savepoint. A refused statement changes nothing, and any DDL statement would end the savepoint.
func (*Dialect) TryDDL(ctx context.Context, _ *batches.Transaction, run func() error) (refusal, err error) {
	if refusal = run(); refusal != nil && store.IsTransient(ctx, refusal) {
		return nil, refusal
	}
	return refusal, nil
}

func (d *Dialect) EachGrouped(ctx context.Context, count int, job store.IndexedJob) error {
	return d.EachOverlapped(ctx, count, job)
}

func (d *Dialect) SelectRows(ctx context.Context, q dialect.Query, each func([][]byte) error) error {
	return store.SelectCells(ctx, d.DB, q, each)
}

// turnOff turns a variable of a MySQL session off. If restore fails, the connection is broken, and is not used again.
func turnOff(ctx context.Context, tx *batches.Transaction, variable string) (restore func(), err error) {
	saved := "@" + store.OwnPrefix + variable
	err = tx.ExecAll(ctx, "SET "+saved+" = @@SESSION."+variable, "SET SESSION "+variable+" = 0")
	return func() { _, _ = tx.Conn.ExecContext(context.WithoutCancel(ctx), "SET SESSION "+variable+" = "+saved) }, err
}

// withoutForeignKeys runs statements that neither check foreign keys nor set off their cascades.
func withoutForeignKeys(ctx context.Context, tx *batches.Transaction, statements ...string) error {
	restore, err := turnOff(ctx, tx, "foreign_key_checks")
	if err != nil {
		return err
	}
	defer restore()
	return tx.ExecAll(ctx, statements...)
}
