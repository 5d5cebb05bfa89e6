package tables

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/rest"
	sqlcatalog "github.com/apache/iceberg-go/catalog/sql"
	"github.com/apache/iceberg-go/table"
	"github.com/jackc/pgx/v5/pgconn"
	_ "modernc.org/sqlite" // registers the driver

	"github.com/penstockio/penstock/connectors/internal/dbtls/pgtls"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/internal/supabase"
	"github.com/penstockio/penstock/connectors/tableformats/internal/bytecache"
	"github.com/penstockio/penstock/connectors/tableformats/internal/objects"
	"github.com/penstockio/penstock/internal/objstore"
	"github.com/penstockio/penstock/internal/objstore/traffic"
	"github.com/penstockio/penstock/internal/settingname"
)

// The kinds of catalogs.
const (
	SQL    = "sql"
	REST   = "rest"
	Folder = "folder"
)

// Options say where a catalog is.
type Options struct {
	Kind string
	Name string

	// Properties have Iceberg's own names, such as uri, warehouse and s3.endpoint.
	Properties map[string]string

	// WriteProperties count in place of a table's own properties when files are written.
	WriteProperties map[string]string

	// Location is the folder below which a REST catalog is told to put new tables. It may be empty.
	Location string

	// CreatesNothing keeps Open from creating a missing catalog in a folder or a database. Such a catalog then has no tables,
	// and the caller must not create any.
	CreatesNothing bool

	// CacheBytes bounds each of the caches in cache.go, unless it is 0.
	CacheBytes int64
}

// backend is what this package uses of the library's catalogs.
type backend interface {
	table.CatalogIO
	CreateTable(ctx context.Context, id table.Identifier, schema *iceberg.Schema, options ...catalog.CreateTableOpt) (*table.Table, error)
	DropTable(ctx context.Context, id table.Identifier) error
	RenameTable(ctx context.Context, from, to table.Identifier) (*table.Table, error)
	ListTables(ctx context.Context, namespace table.Identifier) iter.Seq2[table.Identifier, error]

	CreateNamespace(ctx context.Context, namespace table.Identifier, properties iceberg.Properties) error
	LoadNamespaceProperties(ctx context.Context, namespace table.Identifier) (iceberg.Properties, error)
	ListNamespaces(ctx context.Context, parent table.Identifier) ([]table.Identifier, error)
}

// Catalog finds tables by their names. It is safe for concurrent use.
type Catalog struct {
	catalog backend
	kind    string
	db      *sql.DB // of a SQL catalog
	home    string  // the local warehouse, if the catalog is a part of it

	clients         *objects.Clients
	isS3Tables      bool
	location        string
	writeProperties map[string]string

	// These are described in cache.go.
	versions *bytecache.Cache[*recentVersion] // by the names of tables
	contents *bytecache.Cache[*Contents]      // by the names of tables and branches
	files    *bytecache.Cache[[]byte]         // by path
	records  sync.Map                         // of *tableRecord, by the names of tables
}

// Open connects to a catalog. It creates one in SQLite or in a folder if there is none.
func Open(ctx context.Context, o Options) (_ *Catalog, err error) {
	properties := iceberg.Properties(maps.Clone(o.Properties))
	c := &Catalog{
		kind:            o.Kind,
		clients:         objects.NewClients(KeyPrefix),
		isS3Tables:      IsS3Tables(properties),
		location:        o.Location,
		writeProperties: o.WriteProperties,
		versions:        bytecache.New[*recentVersion](cmp.Or(o.CacheBytes, maxVersionBytes)),
		contents:        bytecache.New[*Contents](cmp.Or(o.CacheBytes, maxContentsBytes)),
		files:           bytecache.New[[]byte](cmp.Or(o.CacheBytes, maxFileBytes)),
	}

	switch {
	case o.Kind == REST && strings.EqualFold(properties["rest.sigv4-enabled"], "true"):
		c.catalog, err = openSigned(ctx, o.Name, properties)
	case o.Kind == REST:
		c.catalog, err = openREST(ctx, o.Name, properties)
	case o.Kind == Folder && LocalFolder(properties["warehouse"]) == "":
		var warehouse filestore.Bucket
		if warehouse, err = openWarehouse(ctx, c.clients, properties); err == nil {
			c.catalog = newBucketCatalog(warehouse, o)
		}
	case o.Kind == Folder:
		c.home = LocalFolder(properties["warehouse"])
		if !o.CreatesNothing {
			err = makeWarehouse(properties["warehouse"])
		}
		if err == nil {
			c.catalog, err = newLocalCatalog(ctx, o)
		}
	default:
		err = c.openSQL(ctx, o, properties)
	}

	if err != nil {
		return nil, fmt.Errorf("opening the %s catalog: %w", o.Kind, withScopeAdvice(err))
	}
	return c, nil
}

// openWarehouse returns the bucket that the property warehouse names.
func openWarehouse(ctx context.Context, clients *objects.Clients, properties map[string]string) (filestore.Bucket, error) {
	location, err := objstore.ParseLocation(properties["warehouse"])
	if err != nil {
		return filestore.Bucket{}, err
	}
	return clients.Open(ctx, location, properties)
}

func (c *Catalog) openSQL(ctx context.Context, o Options, properties iceberg.Properties) (err error) {
	// Other programs take a location without a scheme for one of their own default file system.
	if strings.HasPrefix(properties["warehouse"], "/") {
		properties["warehouse"] = "file://" + properties["warehouse"]
	}

	dialect := sqlcatalog.SQLite
	if uri := strings.TrimPrefix(properties["uri"], "jdbc:"); strings.HasPrefix(uri, "postgres") {
		dialect = sqlcatalog.Postgres
		c.db, err = openPostgres(uri, properties["jdbc.user"], properties["jdbc.password"])
	} else {
		path, warehouse := strings.TrimPrefix(uri, "sqlite:"), LocalFolder(properties["warehouse"])
		if path == "" || isBelow(path, warehouse) {
			c.home = warehouse
		}
		if o.CreatesNothing && isMissing(cmp.Or(path, filepath.Join(warehouse, sqliteFile))) {
			return c.openEmpty(ctx, o.Name, properties)
		}
		c.db, err = openSQLite(path, warehouse)
	}
	if err != nil {
		return err
	}

	if err := c.db.PingContext(ctx); err != nil {
		return errors.Join(err, c.db.Close())
	}
	isNew := lacksCatalog(ctx, c.db, dialect)
	if o.CreatesNothing && isNew {
		_ = c.db.Close() // nothing was written
		return c.openEmpty(ctx, o.Name, properties)
	}

	c.catalog, err = sqlcatalog.NewCatalog(ctx, o.Name, c.db, dialect, properties)
	if err == nil && isNew && dialect == sqlcatalog.Postgres {
		err = closeToAnonymous(ctx, c.db)
	}
	if err != nil {
		return errors.Join(err, c.db.Close())
	}
	return nil
}

// closeToAnonymous keeps Supabase's public roles out of the tables of a new catalog in PostgreSQL. It goes on when ctx ends,
// since the catalog is no longer new when it is opened again.
func closeToAnonymous(ctx context.Context, db *sql.DB) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), catalogTimeout)
	defer cancel()

	for _, name := range []string{"iceberg_tables", "iceberg_namespace_properties"} {
		if _, err := db.ExecContext(ctx, supabase.CloseToAnonymous(name)); err != nil {
			return fmt.Errorf("revoking the privileges of anon and authenticated on %s: %w", name, err)
		}
	}
	return nil
}

// sqliteFile is the name of a catalog in a warehouse, unless its URI gives another.
const sqliteFile = "catalog.db"

func isMissing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, os.ErrNotExist)
}

// lacksCatalog reports whether a database is known not to have the tables of a catalog.
func lacksCatalog(ctx context.Context, db *sql.DB, dialect sqlcatalog.SupportedDialect) (lacks bool) {
	query := "SELECT count(*) = 0 FROM sqlite_master WHERE name = 'iceberg_tables'"
	if dialect == sqlcatalog.Postgres {
		query = "SELECT to_regclass('iceberg_tables') IS NULL"
	}
	return db.QueryRowContext(ctx, query).Scan(&lacks) == nil && lacks
}

// openEmpty opens a catalog in memory, which stands in for a SQL catalog that does not exist yet.
func (c *Catalog) openEmpty(ctx context.Context, name string, properties iceberg.Properties) (err error) {
	if c.db, err = sql.Open("sqlite", ":memory:"); err != nil {
		return err
	}
	c.db.SetMaxOpenConns(1) // each connection would have a database of its own

	if c.catalog, err = sqlcatalog.NewCatalog(ctx, name, c.db, sqlcatalog.SQLite, properties); err != nil {
		return errors.Join(err, c.db.Close())
	}
	return nil
}

func openPostgres(uri, user, password string) (*sql.DB, error) {
	config, policy, err := pgtls.ParseURL(uri)
	if err != nil {
		return nil, err
	}

	config.User, config.Password = cmp.Or(user, config.User), cmp.Or(password, config.Password)
	config.ConnectTimeout = cmp.Or(config.ConnectTimeout, catalogTimeout)
	return sql.OpenDB(pgtls.NewConnector(policy, config)), nil
}

func openSQLite(path, warehouse string) (*sql.DB, error) {
	if path == "" {
		if err := makeWarehouse(warehouse); err != nil {
			return nil, err
		}
		path = filepath.Join(LocalFolder(warehouse), sqliteFile)
	}

	// A transaction that begins by reading can't wait for the lock when it writes later.
	const options = "_txlock=immediate&_pragma=busy_timeout(20000)&_pragma=synchronous(FULL)"
	uri := url.URL{Scheme: "file", Path: filepath.Clean(path), RawQuery: options}
	return sql.Open("sqlite", uri.String())
}

// LocalFolder returns the path of a location on this machine, and "" for any other.
func LocalFolder(location string) string {
	if path := strings.TrimPrefix(location, "file:"); strings.HasPrefix(path, "/") {
		return filepath.Clean(path)
	}
	return ""
}

func makeWarehouse(location string) error {
	return os.MkdirAll(LocalFolder(location), 0o755)
}

// Close closes the connections of the catalog.
func (c *Catalog) Close() error {
	c.clients.Close()
	if c.db != nil {
		return c.db.Close()
	}
	if closer, ok := c.catalog.(io.Closer); ok {
		return closer.Close()
	}
	return nil
}

// Traffic returns the counter of the requests to the buckets of the tables.
func (c *Catalog) Traffic() *traffic.Counter { return c.clients.Traffic() }

// IsS3Tables reports whether the catalog is that of Amazon S3 Tables.
func (c *Catalog) IsS3Tables() bool { return c.isS3Tables }

// tableName matches the names that all catalogs and file systems take.
var tableName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\w$-]{1,200}(\.[\w$-]{1,200})+$`) })

// CheckName returns an error unless a name is of the form namespace.table.
func CheckName(name string) error {
	if !tableName().MatchString(name) {
		return fmt.Errorf("%.300q is not the name of a table: write namespace.table with letters, digits, _ and -", name)
	}
	return nil
}

// ErrNoSuchTable is wrapped by the error for a table that does not exist.
var ErrNoSuchTable = catalog.ErrNoSuchTable

// Load returns the present version of a table, for work on one of its branches.
func (c *Catalog) Load(ctx context.Context, name, branch string) (*Table, error) {
	ctx = c.withClients(ctx)
	loadCtx, cancel := context.WithTimeout(ctx, catalogTimeout)
	defer cancel()

	commits := c.recordOf(name).commits.Load()
	loaded, err := c.catalog.LoadTable(loadCtx, catalog.ToIdentifier(name))
	if err := c.checkLocation(name, loaded, err); err != nil {
		return nil, err
	}
	if errors.Is(err, catalog.ErrNoSuchNamespace) {
		err = ErrNoSuchTable
	}
	if errors.Is(err, ErrNoSuchTable) {
		c.forget(name)
	}
	if err != nil {
		return nil, fmt.Errorf("loading table %s: %w", name, err)
	}

	t, err := newTable(ctx, c, loaded, branch)
	if err != nil {
		c.versions.Remove(name)
		return nil, err
	}
	t.countCatalogRequest(ctx, traffic.Usage{Reads: 1})
	if t.commits, t.loadedAt = commits, time.Now(); !t.isOvertaken() {
		t.remember(t.Metadata(), t.MetadataLocation())
	}
	return t, nil
}

// ErrTableExists is wrapped by the error of [Catalog.CreateNew] for a table that exists.
var ErrTableExists = catalog.ErrTableAlreadyExists

// Create is like CreateNew, but it is no error if the table exists.
func (c *Catalog) Create(
	ctx context.Context, name string, schema *iceberg.Schema, spec iceberg.PartitionSpec, properties map[string]string,
) error {
	if err := c.CreateNew(ctx, name, Definition{schema, spec, table.UnsortedSortOrder, properties}); !errors.Is(err, ErrTableExists) {
		return err
	}
	return nil
}

// Definition describes a new table.
type Definition struct {
	Schema     *iceberg.Schema
	Spec       iceberg.PartitionSpec
	Order      table.SortOrder
	Properties map[string]string
}

// createNamespaces creates the namespaces of a table, as far as they are missing.
func (c *Catalog) createNamespaces(ctx context.Context, id table.Identifier) (err error) {
	for length := 1; length < len(id); length++ {
		err = c.catalog.CreateNamespace(ctx, id[:length], nil)
	}
	if errors.Is(err, catalog.ErrNamespaceAlreadyExists) {
		return nil
	}
	return err
}

// CreateNew creates a table, and its namespace if needed.
func (c *Catalog) CreateNew(ctx context.Context, name string, d Definition) error {
	ctx, cancel := context.WithTimeout(c.withClients(ctx), catalogTimeout)
	defer cancel()
	id, properties := catalog.ToIdentifier(name), d.Properties
	c.versions.Remove(name)

	// A user may be allowed to create tables but no namespaces, so this error counts only if the next step fails.
	namespaceErr := c.createNamespaces(ctx, id)

	if c.isS3Tables { // which stops expiring the snapshots of a table with such properties
		properties = maps.Clone(properties)
		maps.DeleteFunc(properties, func(key, _ string) bool { return strings.HasPrefix(key, "history.expire.") })
	}

	err := c.createAtSomeLocation(ctx, id, func(location string) error {
		_, err := c.catalog.CreateTable(ctx, id, d.Schema, catalog.WithPartitionSpec(&d.Spec), catalog.WithSortOrder(d.Order),
			catalog.WithProperties(properties), catalog.WithLocation(location))
		return err
	})
	if err != nil {
		return fmt.Errorf("creating table %s: %w", name, errors.Join(err, namespaceErr))
	}
	return nil
}

// createAtSomeLocation calls create with the location of a new table, which is empty if the catalog is to choose it.
func (c *Catalog) createAtSomeLocation(ctx context.Context, id table.Identifier, create func(location string) error) error {
	below := func(folder string, names ...string) string {
		return strings.TrimSuffix(folder, "/") + "/" + strings.Join(names, "/")
	}
	location := ""
	if c.location != "" {
		location = below(c.location, id...)
	}
	err := create(location)
	isRefused := errors.Is(err, rest.ErrBadRequest) || errors.Is(err, rest.ErrForbidden)
	if !isRefused || !strings.Contains(strings.ToLower(err.Error()), "location") {
		return err
	}

	// Polaris forbids the usual location while a renamed table still has it.
	suffix := ""
	if errors.Is(err, rest.ErrForbidden) {
		suffix = uniqueSuffix()
	}
	if location != "" {
		return create(location + suffix)
	}

	// Glue chooses none, not even if the database has one.
	ofNamespace, loadErr := c.catalog.LoadNamespaceProperties(ctx, catalog.NamespaceFromIdent(id))
	if folder := cmp.Or(ofNamespace["location"], ofNamespace["locationUri"]); folder != "" {
		return create(below(folder, id[len(id)-1]) + suffix)
	}
	if loadErr != nil && !errors.Is(loadErr, catalog.ErrNoSuchNamespace) {
		return fmt.Errorf("reading the location of its namespace: %w", loadErr)
	}
	return fmt.Errorf("%w. Set %s to s3://bucket/prefix, or give the namespace a location",
		err, settingname.Of("iceberg.tables.location"))
}

// Drop removes a table and its files. Data files stay if the table has gc.enabled=false, since other tables may share them.
// All files stay if the catalog refuses to purge tables, as Glue does, and Polaris by default.
func (c *Catalog) Drop(ctx context.Context, name string) error {
	ctx, id := c.withClients(ctx), catalog.ToIdentifier(name)
	defer c.forget(name)
	err := c.catalog.(catalog.PurgeableCatalog).PurgeTable(ctx, id) // all kinds that Open knows are
	if isUnsupported(err) && strings.Contains(strings.ToLower(err.Error()), "purge") {
		err = c.catalog.DropTable(ctx, id)
	}
	if err != nil {
		return fmt.Errorf("dropping table %s: %w", name, err)
	}
	return nil
}

// Names returns the names of all tables.
func (c *Catalog) Names(ctx context.Context) (names []string, err error) {
	namespaces, err := c.catalog.ListNamespaces(ctx, nil)
	if err != nil {
		return nil, fmt.Errorf("listing the namespaces of the catalog: %w", err)
	}

	for i := 0; i < len(namespaces); i++ {
		namespace := namespaces[i]
		for id, err := range c.catalog.ListTables(ctx, namespace) {
			if err != nil {
				return nil, fmt.Errorf("listing the tables of namespace %s: %w", strings.Join(namespace, "."), err)
			}
			names = append(names, strings.Join(id, "."))
		}

		// Not all catalogs have nested namespaces, and some list the parent again.
		children, _ := c.catalog.ListNamespaces(ctx, namespace)
		children = slices.DeleteFunc(children, func(child table.Identifier) bool { return len(child) <= len(namespace) })
		namespaces = append(namespaces, children...)
	}

	slices.Sort(names)
	return slices.Compact(names), nil
}

// IsRefusal reports whether an error means that the catalog or the storage will refuse the same call again.
func IsRefusal(err error) bool {
	if pgErr, ok := errors.AsType[*pgconn.PgError](err); ok {
		const invalidLogin, missingPrivilege = "28", "42501"
		return strings.HasPrefix(pgErr.Code, invalidLogin) || pgErr.Code == missingPrivilege
	}

	refusals := []error{
		rest.ErrBadRequest, rest.ErrForbidden, rest.ErrUnauthorized, objstore.ErrDenied, os.ErrPermission, ErrUnsupported, ErrMisplaced,
	}
	return slices.ContainsFunc(refusals, func(refusal error) bool { return errors.Is(err, refusal) })
}
