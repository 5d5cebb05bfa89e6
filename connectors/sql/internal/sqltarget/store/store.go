package store

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/sql/internal/batches"
	"github.com/penstockio/penstock/connectors/sql/internal/catalog"
	"github.com/penstockio/penstock/connectors/sql/internal/lockstep"
	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
	"github.com/penstockio/penstock/connectors/sql/internal/sqltarget/dialect"
	"github.com/penstockio/penstock/internal/pipeline/spec/copies"
	"github.com/penstockio/penstock/internal/pipeline/spec/streamspec"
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
	DB      *sqldb.DB
	Dialect dialect.Dialect // it is set once, before any other use of the store
	Cache   Cache
	Gate    batches.Gate // for all transactions; the dialect may set it before any other use

	User          string
	Owner         string // see replica.Config
	IsCopy        bool   // the pipeline is that of penstock copy
	Existing      string // see Config
	HasServers    bool   // several sources share the tables
	HasFullSchema bool
	Attaches      bool
	MaxIdle       time.Duration // see maxIdle

	KeepsTransactions bool
	AllowsReplaced    bool // see replica.Config

	serverMu sync.Mutex // see ReadServer
}

// Open returns a store without a dialect. It does not connect yet.
func Open(cfg Config) (*Store, error) {
	db, err := sqldb.OpenWithoutTimeLimits(cfg.Connection)
	if err != nil {
		return nil, err
	}
	db.SetConnMaxIdleTime(maxIdle / 3) // the pool must close a connection before the server does

	return &Store{
		DB:                db,
		User:              cfg.Connection.User,
		Owner:             cfg.Replica.Owner,
		IsCopy:            cfg.Replica.Copy != "",
		Existing:          cfg.Existing,
		HasServers:        len(cfg.Replica.Servers) > 0,
		HasFullSchema:     cfg.Schema == streamspec.FullSchema,
		Attaches:          cfg.Attaches,
		MaxIdle:           maxIdle,
		KeepsTransactions: cfg.Consistency == streamspec.Transactional,
		AllowsReplaced:    cfg.Replica.AllowsReplaced,
	}, nil
}

// SizePool gives the pool the connections for a server that works on some tables at once.
func (s *Store) SizePool(concurrency int) {
	const others = 10 // for the task's transaction, its spool, and the steps that go on in the background
	s.DB.SetMaxOpenConns(concurrency + others)
	s.DB.SetMaxIdleConns(concurrency + 1) // a new connection takes several round trips
}

// ReadServer lets the dialect read the server's version and features. It is called before a table is inspected or defined.
func (s *Store) ReadServer(ctx context.Context) error {
	s.serverMu.Lock()
	defer s.serverMu.Unlock()
	return s.Explain(s.Dialect.ReadFeatures(lockstep.Aside(ctx)))
}

// AskIdentity runs the query for [replica.DatabaseIdentifier]. It returns "" if the server refuses the query, since the
// source has answered it, and so must be another server.
func (s *Store) AskIdentity(ctx context.Context, query string) (identity string, _ error) {
	if err := s.DB.QueryRowContext(ctx, query).Scan(&identity); err != nil && IsTransient(ctx, err) {
		return "", s.Explain(fmt.Errorf("asking the server for its identity: %w", err))
	}
	return identity, nil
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
	if description == nil {
		return nil, cmp.Or(err, fmt.Errorf("%w: somebody has dropped it", replica.ErrNeedsLoad))
	}

	present := catalog.NewTable(name)
	present.SetDescription(s.DB.Dialect, description)
	return present, s.Dialect.CompleteDescription(ctx, tx, present)
}

// Cache holds what a target knows about its tables. It is safe for concurrent use. Each of its values belongs to one
// table, and so to one call at a time.
type Cache struct {
	Layouts LockedMap[sqldb.TableName, *Layouts]
	HasKey  LockedMap[sqldb.TableName, bool] // true if the table is known to have its primary key

	// IsRedefined has the tables that a step of this target may have replaced or altered.
	IsRedefined LockedMap[replica.Name, bool]

	// spellings has the names under which states are stored, where they differ in case from those that were inspected.
	spellings LockedMap[replica.Name, string]
}

// ForgetIndexes drops what the cache knows of a table's key and indexes, before a step that may replace or alter the table.
func (s *Store) ForgetIndexes(t *replica.Table) {
	s.Cache.HasKey.Set(s.NameOf(t), false)
	s.Cache.IsRedefined.Set(t.Name, true)
}

// Layouts are the layouts of the batches of one table.
type Layouts struct {
	Of       *replica.Table
	Table    *catalog.Table
	BySchema map[*connectapi.Schema]*batches.Layout

	HasUniqueIndex bool
}

// LockedMap is a map that is safe for concurrent use. A missing key has the zero value, which takes no memory.
type LockedMap[K, V comparable] struct {
	mu     sync.Mutex
	values map[K]V
}

// Get returns the value of a key.
func (m *LockedMap[K, V]) Get(key K) V {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.values[key]
}

// Set replaces the value of a key.
func (m *LockedMap[K, V]) Set(key K, value V) {
	m.mu.Lock()
	defer m.mu.Unlock()

	var zero V
	switch {
	case value == zero:
		delete(m.values, key)
	case m.values == nil:
		m.values = map[K]V{key: value}
	default:
		m.values[key] = value
	}
}

// Clear removes all keys.
func (m *LockedMap[K, V]) Clear() {
	m.mu.Lock()
	defer m.mu.Unlock()
	clear(m.values)
}
