package logtables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/apache/iceberg-go"
	lru "github.com/hashicorp/golang-lru/v2"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connect-api/replica"
	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/bytecache"
	"github.com/penstockio/penstock/connectors/tableformats/internal/keyindex"
)

const (
	defaultTableCacheBytes = 256 << 20
	bytesPerTable          = 2 << 10 // beside those of its log

	maxCachedRanges = 20_000
	maxAttempts     = 10 // of a commit that other writers overtake
)

// Options configure a [Warehouse].
type Options struct {
	Format Format
	Root   filestore.Store
	Log    *slog.Logger

	Traffic *replica.Traffic // counts the requests of Root; nil for a local folder

	TableCacheBytes int64 // bounds the versions that stay in memory; 0: 256 MiB
	FileCacheBytes  int64 // bounds the small data files that do; 0: each is read from the store, as a verification needs

	IndexFolder, Connector string // see keyindex.Open
}

// Warehouse is a folder of tables. Different tables may be used at the same time.
type Warehouse struct {
	Options
	isInBucket bool

	tables *bytecache.Cache[*Table]
	files  *bytecache.Cache[[]byte] // see Table.cacheKey

	keyRanges *lru.Cache[string, keyRange] // of files that this process has written, by their names, which are unique

	indexing sync.Mutex
	indexes  *keyindex.Store // nil until it is needed
}

// Open returns a warehouse. It reads nothing yet.
func Open(options Options) *Warehouse {
	w := &Warehouse{Options: options}
	if _, w.isInBucket = w.Root.(filestore.Bucket); !w.isInBucket {
		w.FileCacheBytes = 0 // the kernel has a cache
	}

	w.tables, w.files = bytecache.New[*Table](cmp.Or(w.TableCacheBytes, defaultTableCacheBytes)), bytecache.New[[]byte](w.FileCacheBytes)
	w.keyRanges, _ = lru.New[string, keyRange](maxCachedRanges) // fails only for a size below 1
	return w
}

// Close closes the index.
func (w *Warehouse) Close() error {
	defer func() { w.indexes = nil }()
	return w.indexes.Close()
}

// Table is a table that may or may not exist. It is not safe for concurrent use.
type Table struct {
	Log
	Order Order // of the files that are written from now on

	HasReportedLoss bool // of a commit, see Version.LacksCommit

	warehouse *Warehouse
	name      string // of its folder in the warehouse
	folder    filestore.Store

	newest   map[string]*File // the files that it had when it was loaded or committed last
	indexed  map[string]*File // the files that it had when the index was used last
	cleaning cleaning

	shape        atomic.Pointer[Contents] // see Shape
	files        atomic.Pointer[replica.Maintenance]
	maintainedAt atomic.Pointer[time.Time]
}

// Load returns the newest version, see [Log].
func (t *Table) Load(ctx context.Context) (*Version, error) {
	v, err := t.Log.Load(ctx)
	if err == nil {
		t.note(v)
	}
	return v, err
}

// note keeps what may be asked of the newest version at any time, and adjusts the caches to it.
func (t *Table) note(v *Version) {
	t.shape.Store(&Contents{Columns: v.Columns, Key: v.Key})
	t.files.Store(describeFiles(v))

	w := t.warehouse
	for location := range t.newest {
		if v.Files[location] == nil && v.Files[path.Base(location)] == nil { // see cacheKey
			w.files.Remove(t.cacheKey(location))
		}
	}
	t.newest = v.Files

	if cached, _ := w.tables.Peek(t.name); cached == t {
		w.tables.Add(t.name, t, bytesPerTable+t.MemoryBytes())
	}
}

// Shape returns the columns and the key that the table had when it was loaded or committed last, or nil. It may be called at any time.
func (t *Table) Shape() *Contents { return t.shape.Load() }

// Table returns the table in a folder of the warehouse.
func (w *Warehouse) Table(folder string) *Table {
	t, isCached := w.tables.Get(folder)
	if !isCached {
		t = &Table{warehouse: w, name: folder, folder: w.Root.Sub(folder)}
		t.Log = w.Format.OpenLog(t.folder, path.Base(t.folder.URL()))
		w.tables.Add(folder, t, bytesPerTable)
	}
	return t
}

// Edit is one attempt to change a table.
type Edit struct {
	*Version
	Op Operation

	table   *Table
	base    *Version // the one before
	written []string // the paths of new files
	uploads []upload // of those that are not published yet
}

// ErrUnchanged is returned by the function of a change that finds nothing to do.
var ErrUnchanged = errors.New("there is nothing to commit")

// Change commits what a function makes of the newest version. Then it compacts and cleans the table, if that is due.
func (t *Table) Change(ctx context.Context, change func(*Edit) error) error {
	committed, err := t.commit(ctx, change)
	if committed == nil || !committed.Exists() {
		return err
	}

	if err := t.maintain(ctx, committed); err != nil && ctx.Err() == nil {
		t.warehouse.Log.Warn("table maintenance has failed, and will be tried again", "table", t.folder.URL(), "error", err)
	}
	return nil
}

func (t *Table) commit(ctx context.Context, change func(*Edit) error) (*Version, error) {
	for range maxAttempts {
		e, err := t.Begin(ctx)
		if err != nil {
			return nil, err
		}

		if e.LacksCommit && e.Replica == nil { // only a pipeline can load the rows again
			t.warehouse.Log.Error("another writer has overwritten a commit or restored the table, so changes are lost; write the topic again",
				"table", t.folder.URL())
			e.LacksCommit = false
		}
		if err = change(e); err == nil {
			err = e.publish(ctx)
		}
		if errors.Is(err, ErrUnchanged) {
			return nil, nil
		} else if err != nil {
			if e.Discard(ctx); e.missesPurgedFile(ctx, err) {
				continue
			}
			return nil, err
		}

		if err := t.Commit(ctx, e.Version, e.Op); err == nil {
			t.note(e.Version)
			return e.Version, nil
		} else if !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
		e.Discard(ctx)
	}
	return nil, connectapi.Retry(fmt.Errorf("other writers keep committing to %s first. Use fewer tasks", t.folder.URL()), 0)
}

// Begin returns an edit of the newest version, for writing files ahead of a [Table.Change].
func (t *Table) Begin(ctx context.Context) (*Edit, error) {
	v, err := t.Load(ctx)
	if err != nil {
		return nil, err
	}

	next := v.successor()
	next.SortedBy = t.Order.columnNames()
	return &Edit{Version: next, table: t, base: v}, nil
}

// Continue reuses the commit time of an earlier edit whose files e commits, since their rows may contain that time. It
// does nothing if the table has a later commit by now.
func (e *Edit) Continue(earlier *Edit) {
	if earlier.Time.After(e.base.Time) {
		e.Time = earlier.Time
	}
}

// Discard removes the files that were written for an edit which is not committed (I2).
func (e *Edit) Discard(ctx context.Context) {
	e.closeUploads()
	for _, path := range e.written {
		e.table.warehouse.files.Remove(e.table.cacheKey(path))
	}
	_ = filestore.RemoveEach(ctx, e.table.folder, e.written) // Log.Clean finds the rest later
}

// CheckNames returns an error if the format does not allow the name of a column, or of a field within one.
func (e *Edit) CheckNames(columns Columns) (err error) {
	columns.Contains(func(f iceberg.NestedField) bool {
		if allowed := e.table.warehouse.Format.ColumnName(f.Name); allowed != f.Name {
			err = fmt.Errorf("the table format does not allow the name %q. Rename the field, for example to %s", f.Name, allowed)
		}
		return err != nil
	})
	return err
}
