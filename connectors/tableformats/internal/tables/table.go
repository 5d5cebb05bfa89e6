package tables

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"uuid"

	"github.com/apache/iceberg-go"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/internal/objstore/traffic"
)

// catalogTimeout bounds one call of the catalog.
const catalogTimeout = time.Minute

// ErrUnsupported is wrapped by the errors for tables that use what this package can't write.
var ErrUnsupported = errors.New("not supported")

// Table is one version of a table. Its files can be read and written until the context ends with which it was loaded.
type Table struct {
	*table.Table
	Name   string
	Branch string

	schema     *iceberg.Schema        // nil: the table's current one
	addedSpec  *iceberg.PartitionSpec // see WithSpec
	namePrefix string                 // see ForLoad
	ctx        context.Context        // with which it was loaded
	catalog    *Catalog
	fs         iceio.WriteFileIO
	locations  table.LocationProvider

	// These are for cache.go.
	commits      int64 // that the process had made to the table before it got this version
	loadedAt     time.Time
	isRemembered bool // the catalog was not asked for this version
}

func newTable(ctx context.Context, c *Catalog, loaded *table.Table, branch string) (_ *Table, err error) {
	t := &Table{Table: loaded, Name: strings.Join(loaded.Identifier(), "."), Branch: branch, ctx: ctx, catalog: c}
	if err := checkVersion(t.Name, loaded.Metadata()); err != nil {
		return nil, err
	}

	fs, err := loaded.FS(ctx)
	if err == nil {
		t.locations, err = loaded.LocationProvider()
	}
	if err != nil {
		return nil, fmt.Errorf("opening the storage of table %s: %w", t.Name, err)
	}

	if inBucket, isInBucket := fs.(bucketFS); isInBucket {
		if inBucket.cached, inBucket.writesCache = c.files, true; c.kind == REST {
			inBucket.reopen = loaded.FS
		}
		fs = inBucket
	}
	t.fs = fs.(iceio.WriteFileIO) // all that are registered can write
	return t, nil
}

// Reload returns the present version of the table. It may be another table of the same name.
func (t *Table) Reload(ctx context.Context) (*Table, error) {
	return t.catalog.Load(ctx, t.Name, t.Branch)
}

// Context returns the context for a method of the library's table that may open the storage.
func (t *Table) Context(ctx context.Context) context.Context { return t.catalog.withClients(ctx) }

// Head returns the newest snapshot of the branch, or nil. A branch that does not exist yet begins at the main one,
// except for [StagingBranch].
func (t *Table) Head() *table.Snapshot {
	if head := t.SnapshotByName(t.Branch); head != nil || t.Branch == StagingBranch {
		return head
	}
	return t.CurrentSnapshot()
}

// HeadID returns the id of Head, or 0.
func (t *Table) HeadID() int64 {
	if head := t.Head(); head != nil {
		return head.SnapshotID
	}
	return 0
}

// Ancestors returns Head and the snapshots before it that have not expired, newest first.
func (t *Table) Ancestors() []table.Snapshot {
	if t.Head() == nil {
		return nil
	}
	return table.AncestorsOf(t.HeadID(), t.SnapshotByID)
}

// HasAncestor reports whether it is certain that the branch has the changes of a snapshot.
func (t *Table) HasAncestor(id int64) bool {
	if id == t.HeadID() {
		return true
	}

	isSeen := map[int64]bool{} // damaged metadata may have a cycle
	for s := t.Head(); s != nil && s.ParentSnapshotID != nil && !isSeen[s.SnapshotID]; s = t.SnapshotByID(*s.ParentSnapshotID) {
		if isSeen[s.SnapshotID] = true; *s.ParentSnapshotID == id {
			return true
		}
	}
	return false
}

const filePrefix = "penstock-"

// FilePrefix returns what the names of all files begin with that this package writes for the table.
func (t *Table) FilePrefix() string {
	return filePrefix + t.Metadata().TableUUID().String()[:8] + "-"
}

func (t *Table) newFileName(extension string) string {
	return t.FilePrefix() + t.namePrefix + uuid.New().String() + extension
}

// Alter sets properties, and makes a schema the current one unless it is nil. It fails if the table's schema has changed.
func (t *Table) Alter(ctx context.Context, schema *iceberg.Schema, properties map[string]string) error {
	updates := []table.Update{table.NewSetPropertiesUpdate(properties)}
	if schema != nil {
		updates = append(updates, table.NewAddSchemaUpdate(schema), table.NewSetCurrentSchemaUpdate(lastAdded))
	}

	err := t.Update(ctx, updates,
		table.AssertCurrentSchemaID(t.Schema().ID), table.AssertLastAssignedFieldID(t.Metadata().LastColumnID()))
	if err != nil {
		return fmt.Errorf("changing the schema of table %s: %w", t.Name, err)
	}
	return nil
}

// Update commits updates of the metadata if it meets some requirements.
func (t *Table) Update(ctx context.Context, updates []table.Update, requirements ...table.Requirement) error {
	_, err := t.apply(ctx, updates, requirements)
	return err
}

// apply commits updates, and returns the metadata that the catalog has made of them. That also has what others have changed
// without a conflict, such as tags and properties.
func (t *Table) apply(ctx context.Context, updates []table.Update, requirements []table.Requirement) (table.Metadata, error) {
	ctx, cancel := context.WithTimeout(t.catalog.withClients(ctx), catalogTimeout)
	defer cancel()

	requirements = append(requirements, table.AssertTableUUID(t.Metadata().TableUUID()))
	updated, location, err := t.catalog.committer().CommitTable(ctx, t.Identifier(), requirements, updates)
	t.countCatalogRequest(ctx, traffic.Usage{Writes: 1})
	defer t.catalog.recordOf(t.Name).commits.Add(1)
	if err != nil {
		t.catalog.versions.Remove(t.Name)
		return nil, err
	}

	t.remember(updated, location)
	if updated.Properties().GetBool(table.MetadataDeleteAfterCommitEnabledKey, false) {
		t.removeOldMetadata(updated)
	}
	return updated, nil
}

// countCatalogRequest counts what a catalog with a server of its own asks of the table's bucket.
func (t *Table) countCatalogRequest(ctx context.Context, u traffic.Usage) {
	if t.catalog.kind == REST && t.IsInBucket() {
		t.catalog.Traffic().Add(ctx, u)
	}
}

// removeOldMetadata removes the metadata files that have left the table's list of earlier versions.
func (t *Table) removeOldMetadata(updated table.Metadata) {
	kept := slices.Collect(updated.PreviousFiles())
	for entry := range t.Metadata().PreviousFiles() {
		if !slices.ContainsFunc(kept, func(k table.MetadataLogEntry) bool { return k.MetadataFile == entry.MetadataFile }) {
			t.Remove(entry.MetadataFile)
		}
	}
}

// Remove removes files that the table does not need. One that can't be removed now is left to the search for orphans.
func (t *Table) Remove(paths ...string) {
	if t.IsManaged() {
		return
	}
	_ = forEach(paths, func(_ int, path string) error { return t.fs.Remove(t.ctx, path) })
}
