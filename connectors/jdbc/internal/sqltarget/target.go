package sqltarget

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connect-api/table"
	"github.com/penstockio/penstock/connect-api/tablestream"
	"github.com/penstockio/penstock/connectors/jdbc/internal/batches"
	"github.com/penstockio/penstock/connectors/jdbc/internal/cells"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqldb"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/cutover"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/fullschema"
	"github.com/penstockio/penstock/connectors/jdbc/internal/sqltarget/store"
)

// Config has the settings of the connector that concern replicas.
type Config = store.Config

// Target keeps replicas in a database. Its parts implement the optional interfaces of a [replica.Target].
type Target struct {
	*store.Store
	*store.Transactor
	*cutover.Finisher
	replica.Furnisher // the methods of full that package replica calls

	full    *fullschema.Manager
	batches sync.Pool // of *batches.Batch, which only encode and write rows

	typeRules         []tablestream.TypeRule
	upsertKey         []string
	keepsTransactions bool
	swapping          sync.Mutex // held by the swaps of a one-off copy
	hasSpool          atomic.Bool
	lastLoad          loadLayout // of a session with SQLite
	minRenamedBytes   int        // see the constant
}

// Package replica finds these interfaces by type assertions. Those would fail silently if two embedded parts had the
// same method.
var _ interface {
	replica.Loader
	replica.Spooler
	replica.Grouper
	replica.Transactor
	replica.Furnisher
	replica.Finisher
	replica.CutoverMarker
	replica.CaseFolder
	replica.Identifier
	replica.Replacer
} = (*Target)(nil)

// New returns a target. It does not connect yet.
func New(cfg Config) (*Target, error) {
	typeRules, err := tablestream.ParseTypeRules(cfg.Types)
	if err != nil {
		return nil, connectapi.ConfigError(tablestream.TypesKey, err)
	}
	s, err := store.Open(cfg)
	if err != nil {
		return nil, err
	}

	full := fullschema.NewManager(s)
	r := &Target{
		Store:             s,
		Transactor:        &store.Transactor{Store: s},
		Finisher:          cutover.NewFinisher(s, full),
		Furnisher:         full,
		full:              full,
		typeRules:         typeRules,
		upsertKey:         cfg.UpsertKey,
		keepsTransactions: cfg.Consistency == tablestream.Transactional,
		minRenamedBytes:   minRenamedBytes,
	}
	r.batches.New = func() any {
		reader := table.NewReader(connectapi.RecordShape{}, table.ReaderOptions{})
		return batches.New(s.DB, batches.Options{Reader: reader, HidesValues: cfg.HidesValues})
	}
	return r, nil
}

// Close closes the target of a task, and leaves all rows of SQLite in its one file.
func (r *Target) Close(ctx context.Context) error {
	return errors.Join(r.Checkpoint(context.WithoutCancel(ctx)), r.Store.Close(ctx))
}

// Close makes no checkpoint, since sessions come and go while a task writes.
func (t sessionTarget) Close(ctx context.Context) error { return t.Store.Close(ctx) }

// ForTask returns what a task writes to.
func (r *Target) ForTask() replica.Target {
	if r.AddsRows() {
		return newAppender(r, r)
	}
	return r
}

// OpenSession returns a session for plans, loads, verification and the cutover.
func OpenSession(cfg Config) (connectapi.Scanner, error) {
	target, err := New(keepingJournalMode(cfg))
	if err != nil {
		return nil, err
	}
	if target.AddsRows() {
		return replica.NewSession(cfg.Replica, newAppender(target, sessionTarget{target})), nil
	}
	return replica.NewSession(cfg.Replica, sessionTarget{target}), nil
}

// Validate checks a configuration against its database, and changes nothing there.
func Validate(ctx context.Context, cfg Config) error {
	s, err := New(keepingJournalMode(cfg))
	if err != nil {
		return err
	}
	defer func() { _ = s.Store.Close(ctx) }()

	if s.DB.IsMissingFile() {
		return s.DB.CheckFolder()
	}
	if err = s.DB.Check(ctx); store.LacksPrivilege(err) {
		err = connectapi.ConfigErrorf(sqldb.URLKey, "%w. Create the database if it is missing, and run %s",
			err, s.GrantStatement())
	} else if err == nil {
		err = errors.Join(s.WarnOfDataAPI(ctx), checkTypesExist(ctx, s.DB, s.typeRules))
	}
	return errors.Join(s.DB.Warnings(), err)
}

// takeBatch returns a batch, which the caller may put back into the pool.
func (r *Target) takeBatch() *batches.Batch {
	b, _ := r.batches.Get().(*batches.Batch) // the pool has nothing else
	return b
}

func (r *Target) Traits() replica.Traits {
	traits := replica.Traits{
		HasAtomicWrites:   true,
		FillsColumns:      true,
		ErasesColumns:     true,
		HasScopes:         true,
		KeepsTransactions: r.keepsTransactions,
		Stamping:          replica.StampsNulls,
		CopiesPlainly:     true,
	}
	switch d := r.DB.Dialect; {
	case d == sqldb.PostgreSQL:
		traits.MaxNameBytes, traits.HasAtomicDDL, traits.Linger = 63, true, 20*time.Millisecond
	case d.IsMySQL():
		traits.MaxNameBytes, traits.IgnoresCase = 64, true
	default:
		traits.IgnoresCase, traits.HasAtomicDDL = true, true
	}

	traits.PrefersKeyOrder = r.DB.Dialect != sqldb.PostgreSQL
	if r.DB.Dialect != sqldb.SQLite {
		traits.Concurrency = store.ConcurrencyOf(r.DB.Dialect)
	}
	return traits
}

func (r *Target) ColumnType(c replica.Column) (string, table.Limits) {
	d := r.DB.Dialect
	switch {
	case c.Role == replica.RoleHash && r.DB.IsOceanBase(): // some editions lack that character set
		return "CHAR(32)", table.Limits{}
	case c.Role == replica.RoleHash && d.IsMySQL():
		return "CHAR(32) CHARACTER SET ascii", table.Limits{}
	case r.Pgvector.TypeOf(c) != "":
		return r.Pgvector.TypeOf(c), table.Limits{}
	}

	if r.MySQL.IsMariaDB {
		d = sqldb.MariaDB
	}
	native := cells.ReplicaType(d, c.Type, c.IsKey)
	if c.IsCompact && native != cells.KeyText && native != cells.KeyBytes {
		native = cmp.Or(cells.CompactType(c.Type), native)
	}

	limits := cells.ReplicaLimits(d, c.Type, native)
	if c.Type.Kind == table.JSON && native == "JSON" {
		limits.JSON = r.MySQL.JSON
	}
	if server := r.SchemaServer(); r.HasFullSchema {
		native = server.Native(c, native)
		limits.NoReferenceSystems = limits.NoReferenceSystems && !server.HoldsInPostGIS(c.Type)
	}
	limits.MisreadsJSONNumbers = limits.RoundsJSONNumbers && r.MySQL.MisreadsNumbers
	return native, limits
}

// keepingJournalMode returns a configuration that does not switch a file of SQLite to WAL mode, which is stored in the file.
// Only a task does that, so that a validation and a plan leave the file as it is.
func keepingJournalMode(cfg Config) Config {
	cfg.Connection.URL = strings.Replace(cfg.Connection.URL, "?journal_mode=wal&", "?", 1)
	return cfg
}
