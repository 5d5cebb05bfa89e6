package logtables

import (
	"context"
	"encoding/json"
	"maps"
	"time"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/iceberg-go"

	"github.com/penstockio/penstock/connectors/internal/filestore"
	"github.com/penstockio/penstock/connectors/tableformats/internal/rows"
)

// Format is a table format.
type Format struct {
	// OpenLog returns the log of the table in a folder. It reads nothing yet.
	OpenLog func(folder filestore.Store, name string) Log

	// ColumnName returns the most similar name that a column may have.
	ColumnName func(string) string

	// ZonesTimestamps gives new columns for timestamps without a zone the type with a zone. Both types store the same values.
	ZonesTimestamps bool

	// Origin has the columns that say which commit has written a row, if the format has such. They stay while the row does.
	Origin Columns
}

// Log has the versions of one table. It is not safe for concurrent use.
type Log interface {
	// Load returns the newest version, which must not be changed. It has no columns if there is no table.
	Load(ctx context.Context) (*Version, error)

	// MemoryBytes estimates what the log keeps in memory.
	MemoryBytes() int64

	// NewFile plans a data file for the commit with a time. It takes the place of another, unless that is nil.
	NewFile(c *Contents, commit time.Time, replaces *File) FilePlan

	// Commit stores the version after the one that was loaded last. It returns fs.ErrExist if another writer has done so. After
	// any other error the version may be stored.
	Commit(ctx context.Context, next *Version, op Operation) error

	// Clean loads the table, and removes what only old versions need, and what failed commits have left.
	Clean(ctx context.Context, now time.Time) error

	// DropHistory removes the versions before the one that was committed last, and the data files that only they have. That commit
	// must have changed no file, and be [PurgeDelay] old.
	DropHistory(ctx context.Context) error

	// DescribeVersions names all versions up to the one that was loaded last, as in "versions 0 to 3".
	DescribeVersions(ctx context.Context) (string, error)

	// MayHaveBounds reports whether any version has statistics that may come from a selected row. It leaves out the
	// statistics of the files for which isClean reports true.
	MayHaveBounds(ctx context.Context, s Selection, isClean func(path string) bool) (bool, error)

	// DataFolders returns the folders that may have data files.
	DataFolders() []string

	// Drop removes all files of a table whose newest version has no rows. If it is interrupted, that version can still be loaded.
	Drop(ctx context.Context) error
}

// MinOrphanAge is how long [Log.Clean] spares a file that no version has, since a commit may be about to add it.
const MinOrphanAge = time.Hour

// FilePlan describes a data file that is about to be written.
type FilePlan struct {
	Path     string
	LoadPath string // for a writer of a load, if Log.Clean needs another path to spare the file
	Columns  Columns

	// Encode appends the file's row for one of the table. The fields of [Format.Origin] follow those of a row that is only
	// copied. Nil: the file has the rows as they are.
	Encode func(dst, row rows.Row) rows.Row

	// Stats returns [File.Stats], given [Version.SortedBy]. It may be nil.
	Stats func(footer *metadata.FileMetaData, sortedBy []string) string
}

// Operation is what a commit does to the rows.
type Operation uint8

// The operations.
const (
	Write     Operation = iota // adds, changes or deletes some
	Overwrite                  // replaces all
	Compact                    // only moves them to other files
)

// Version is a table after one commit.
type Version struct {
	Contents
	Time    time.Time // in whole milliseconds, and later than that of the version before
	Replica *Replica  // nil if no pipeline has written the table

	AllowsVectors bool
	SortedBy      []string // the columns of [Table.Order]. It is only set in the version of an [Edit]

	// LacksCommit says that another writer has overwritten a commit or may have restored the table, so that rows may be wrong.
	// It stays until a commit unsets it.
	LacksCommit bool
}

// Replica is what a pipeline stores with a table.
type Replica struct {
	Revision int64           `json:"revision"` // 0: the table is being dropped, and counts as none
	State    json.RawMessage `json:"state,omitempty"`
	Staged   *Contents       `json:"staged,omitempty"`

	AwaitsRanges bool `json:"awaits_ranges,omitempty"` // see replica.Step
}

// Contents are the schema and the rows of a table, or of its staging table.
type Contents struct {
	Columns Columns          `json:"columns"`
	Key     []string         `json:"key,omitempty"`
	Files   map[string]*File `json:"files"` // by path
}

// NewContents returns contents without rows.
func NewContents(columns []iceberg.NestedField, key []string) Contents {
	return Contents{Columns: Number(columns), Key: key, Files: map[string]*File{}}
}

// File is a data file. It never changes: one with more deleted rows is another File with the same path.
type File struct {
	Path  string `json:"path"`
	Size  int64  `json:"size"`
	Rows  int64  `json:"rows"` // with the deleted ones; 0: unknown
	Stats string `json:"stats,omitempty"`

	RowBytes int64  `json:"row_bytes,omitempty"` // before compression; 0: unknown
	Order    string `json:"order,omitempty"`     // the ID of the Order in which it was written

	Deleted *roaring.Bitmap `json:"-"` // its deletion vector, or nil
}

// FilePath returns the path, for the index.
func (f *File) FilePath() string { return f.Path }

// Count returns the number of rows, for the index.
func (f *File) Count() int64 { return f.Rows }

func (f *File) isDeleted(position uint32) bool {
	return f.Deleted != nil && f.Deleted.Contains(position)
}

// Exists reports whether there is a table.
func (v *Version) Exists() bool {
	return v.Columns != nil && (v.Replica == nil || v.Replica.Revision > 0)
}

// StagedFiles returns the files of the staging table, if there is one.
func (v *Version) StagedFiles() map[string]*File {
	if v.Replica == nil || v.Replica.Staged == nil {
		return nil
	}
	return v.Replica.Staged.Files
}

// successor returns a copy that may be changed, with the time of the next commit.
func (v *Version) successor() *Version {
	next := *v
	next.Time = time.UnixMilli(max(time.Now().UnixMilli(), v.Time.UnixMilli()+1))
	next.Files = map[string]*File{}
	maps.Copy(next.Files, v.Files)

	if v.Replica != nil {
		next.Replica = new(*v.Replica)
		if staged := v.Replica.Staged; staged != nil {
			next.Replica.Staged = &Contents{staged.Columns, staged.Key, maps.Clone(staged.Files)}
		}
	}
	return &next
}
