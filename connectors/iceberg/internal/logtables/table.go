package logtables

import (
	"context"
	"errors"
	"fmt"
	"io"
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
	"github.com/penstockio/penstock/connectors/iceberg/internal/keyindex"
	"github.com/penstockio/penstock/connectors/iceberg/internal/rows"
	"github.com/penstockio/penstock/connectors/internal/filestore"
)

const (
	maxCachedTables = 2048
	maxCachedRanges = 20_000
	maxAttempts     = 10 // of a commit that other writers overtake
	cleanInterval   = 5 * time.Minute
)

// Options configure a [Warehouse].
type Options struct {
	Format Format
	Root   filestore.Store
	Log    *slog.Logger

	Traffic *replica.Traffic // counts the requests of Root; nil for a local folder

	IndexFolder, Connector string // see keyindex.Open
}

// Warehouse is a folder of tables. Different tables may be used at the same time.
type Warehouse struct {
	Options
	tables *lru.Cache[string, *Table]

	keyRanges *lru.Cache[string, keyRange] // of files that this process has written, by their names, which are unique

	indexing sync.Mutex
	indexes  *keyindex.Store // nil until it is needed
}

// Open returns a warehouse. It reads nothing yet.
func Open(options Options) *Warehouse {
	tables, _ := lru.New[string, *Table](maxCachedTables) // fails only for a size below 1
	keyRanges, _ := lru.New[string, keyRange](maxCachedRanges)
	return &Warehouse{Options: options, tables: tables, keyRanges: keyRanges}
}

// Close closes the index.
func (w *Warehouse) Close() error {
	if w.indexes == nil {
		return nil
	}

	defer func() { w.indexes = nil }()
	return w.indexes.Close()
}

// Table is a table that may or may not exist. It is not safe for concurrent use.
type Table struct {
	Log
	Order Order // of the files that are written from now on

	HasReportedLoss bool // of a commit, see Version.LacksCommit

	warehouse *Warehouse
	folder    filestore.Store
	cleanAt   time.Time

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

// note keeps what may be asked of the newest version at any time.
func (t *Table) note(v *Version) {
	t.shape.Store(&Contents{Columns: v.Columns, Key: v.Key})
	t.files.Store(describeFiles(v))
}

// Shape returns the columns and the key that the table had when it was loaded or committed last, or nil. It may be called at any time.
func (t *Table) Shape() *Contents { return t.shape.Load() }

// Table returns the table in a folder of the warehouse.
func (w *Warehouse) Table(folder string) *Table {
	t, isCached := w.tables.Get(folder)
	if !isCached {
		t = &Table{warehouse: w, folder: w.Root.Sub(folder)}
		t.Log = w.Format.OpenLog(t.folder, path.Base(t.folder.URL()))
		w.tables.Add(folder, t)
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
}

// ErrUnchanged is returned by the function of a change that finds nothing to do.
var ErrUnchanged = errors.New("there is nothing to commit")

// Change commits what a function makes of the newest version. Then it compacts and cleans the table, if that is due.
func (t *Table) Change(ctx context.Context, change func(*Edit) error) error {
	committed, err := t.commit(ctx, change)
	if committed == nil || !committed.Exists() {
		return err
	}

	if err := t.maintain(ctx, committed); err == nil {
		t.maintainedAt.Store(new(time.Now()))
	} else if ctx.Err() == nil {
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
			t.warehouse.Log.Error("another writer has overwritten a commit, whose changes are lost; write the topic again",
				"table", t.folder.URL())
			e.LacksCommit = false
		}
		if err := change(e); errors.Is(err, ErrUnchanged) {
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
	return &Edit{Version: v.successor(), table: t, base: v}, nil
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
	for _, path := range e.written {
		if e.table.folder.Remove(ctx, path) != nil {
			return // Log.Clean finds them later
		}
	}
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

// ErrFileLost means that the log has a data file which the store has not.
var ErrFileLost = errors.New("somebody has removed a data file")

// lostFileError is [ErrFileLost] for one file.
type lostFileError struct {
	path  string
	cause error
}

func (e lostFileError) Error() string {
	return fmt.Sprintf("%v, so the table needs a resync: %v", ErrFileLost, e.cause)
}

func (e lostFileError) Unwrap() []error { return []error{ErrFileLost, e.cause} }

// read calls visit for all rows of a file, also for deleted ones.
func (t *Table) read(ctx context.Context, f *File, layout *rows.Layout, visit func(uint32, rows.Row) error) error {
	file, err := t.folder.Open(ctx, f.Path)
	if err == nil {
		defer func() { _ = file.Close() }()
		in := &watchedReader{ReaderAt: file}
		if err = rows.ReadByName(ctx, io.NewSectionReader(in, 0, f.Size), layout, visit); in.err != nil {
			err = in.err
		}
	}
	return readError(f, err)
}

// readError explains why a file can't be read. It returns nil for nil.
func readError(f *File, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		err = lostFileError{f.Path, err}
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", f.Path, err)
	}
	return nil
}

// watchedReader keeps the error of a store, whose kind Parquet's reader does not always pass on.
type watchedReader struct {
	io.ReaderAt
	once sync.Once
	err  error
}

func (r *watchedReader) ReadAt(p []byte, offset int64) (int, error) {
	n, err := r.ReaderAt.ReadAt(p, offset)
	if err != nil && n < len(p) {
		r.once.Do(func() { r.err = err })
	}
	return n, err
}

// Scan calls visit for the rows of some files, with some columns. A row is valid until visit returns.
func (t *Table) Scan(ctx context.Context, files map[string]*File, columns Columns, visit func(*File, uint32, rows.Row) error) error {
	layout := columns.Layout()
	for _, f := range inOrder(files) {
		err := t.read(ctx, f, layout, func(position uint32, row rows.Row) error {
			if f.isDeleted(position) {
				return nil
			}
			return visit(f, position, row)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
