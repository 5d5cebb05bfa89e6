package tables

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/apache/iceberg-go/catalog"
	iceio "github.com/apache/iceberg-go/io"
	"github.com/apache/iceberg-go/table"
)

// A request to a store takes tens of milliseconds, and costs money. So a catalog remembers what its process has written and read
// last: the version of each table, the contents of its branches, and small files. Files never change, so only the version can be
// outdated. A commit on an outdated version fails (I1), and is then planned again. Nothing is deleted by such a version (I6).

// The usual bounds of the caches. The sizes of versions and contents are estimates.
const (
	maxVersionBytes  = 128 << 20
	maxContentsBytes = 128 << 20
	maxFileBytes     = 48 << 20
)

// sizeOfMetadata estimates the memory that metadata takes.
func sizeOfMetadata(m table.Metadata) int64 {
	const baseBytes, snapshotBytes = 10_000, 1200
	bytes := int64(baseBytes)
	for range m.SnapshotLogs() { // Snapshots would copy them all
		bytes += snapshotBytes
	}
	return bytes
}

// recentVersion is the version of a table that the process has loaded or committed last.
type recentVersion struct {
	metadata table.Metadata
	location string
	fs       iceio.WriteFileIO
	loadedAt time.Time
}

// maxCredentialsAge is how long the credentials are used that a REST catalog has given out with a table.
const maxCredentialsAge = 10 * time.Minute

// Recent is like [Catalog.Load], but sends no request if the process knows a version of the table. Others may have changed the
// table since then. [Transaction.Commit] allows for that.
func (c *Catalog) Recent(ctx context.Context, name, branch string) (*Table, error) {
	commits := c.recordOf(name).commits.Load()
	v, _ := c.versions.Get(name)
	if v == nil || c.kind == REST && time.Since(v.loadedAt) > maxCredentialsAge {
		return c.Load(ctx, name, branch)
	}

	open := func(ctx context.Context) (iceio.IO, error) {
		if inBucket, isInBucket := v.fs.(bucketFS); isInBucket {
			inBucket.ctx, inBucket.reopen = ctx, nil
			return inBucket, nil
		}
		return v.fs, nil
	}
	t, err := newTable(c.withClients(ctx), c, table.New(catalog.ToIdentifier(name), v.metadata, v.location, open, c.catalog), branch)
	if err == nil {
		t.commits, t.loadedAt, t.isRemembered = commits, v.loadedAt, true
	}
	return t, err
}

// Recent returns the last version of the table that the process knows, see [Catalog.Recent].
func (t *Table) Recent(ctx context.Context) (*Table, error) {
	return t.catalog.Recent(ctx, t.Name, t.Branch)
}

// Confirm returns the table itself if it was loaded, and its present version if it is from the cache.
func (t *Table) Confirm(ctx context.Context) (*Table, error) {
	if !t.isRemembered {
		return t, nil
	}
	return t.Reload(ctx)
}

// IsInBucket reports whether the files of the table are in an object store.
func (t *Table) IsInBucket() bool {
	_, isInBucket := t.fs.(bucketFS)
	return isInBucket
}

// remember notes a version of the table. One on this machine is not kept, since loading it costs little.
func (t *Table) remember(metadata table.Metadata, location string) {
	t.catalog.recordOf(t.Name).totals.Store(totalsOf(metadata.CurrentSnapshot()))

	fs := t.fs
	if inBucket, isInBucket := fs.(bucketFS); isInBucket {
		inBucket.ctx, inBucket.reopen = nil, nil // they would keep older versions in memory
		fs = inBucket
	} else if t.catalog.kind != REST {
		return
	}
	t.catalog.versions.Add(t.Name, &recentVersion{metadata, location, fs, t.loadedAt}, sizeOfMetadata(metadata))
}

// forget is called for a name that no table has any more.
func (c *Catalog) forget(name string) {
	c.versions.Remove(name)
	c.records.Delete(name)
}

// tableRecord is what a catalog keeps of each table that it has seen.
type tableRecord struct {
	// turn keeps the commits of this process apart. Otherwise a commit of hundreds of files and a compaction could take turns at
	// making each other begin again.
	turn chan struct{}

	commits atomic.Int64 // of this process
	totals  atomic.Pointer[Totals]
}

func (c *Catalog) recordOf(name string) *tableRecord {
	record, exists := c.records.Load(name)
	if !exists {
		record, _ = c.records.LoadOrStore(name, &tableRecord{turn: make(chan struct{}, 1)})
	}
	return record.(*tableRecord)
}

// takeTurn waits until no other commit of this process is under way for the table.
func (t *Table) takeTurn(ctx context.Context) (end func(), _ error) {
	record := t.catalog.recordOf(t.Name)
	select {
	case record.turn <- struct{}{}:
		return func() { <-record.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// isOvertaken reports whether this process has committed a later version of the table.
func (t *Table) isOvertaken() bool { return t.commits != t.catalog.recordOf(t.Name).commits.Load() }

// Totals returns the file and row counts of a table's main branch, as the process has last seen them, or nil.
func (c *Catalog) Totals(name string) *Totals {
	if record, exists := c.records.Load(name); exists {
		return record.(*tableRecord).totals.Load()
	}
	return nil
}
