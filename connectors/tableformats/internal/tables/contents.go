package tables

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// Contents are the files of one snapshot. They never change.
type Contents struct {
	Data            map[string]*File // by path
	PositionDeletes []*File          // and deletion vectors
	EqualityDeletes []*File

	deleted Positions
	vectors map[string]*File // by the paths of their data files

	listPath  string
	sequence  int64 // of the snapshot
	list      []iceberg.ManifestFile
	manifests map[manifestID][]*File
}

// manifestID tells manifests apart. After an upgrade to format version 3, the files of a manifest inherit their row ids from its list.
type manifestID struct {
	path       string
	firstRowID int64 // -1: none
}

func manifestIDOf(m iceberg.ManifestFile) manifestID {
	return manifestID{m.FilePath(), *cmp.Or(m.FirstRowID(), new(int64(-1)))}
}

// File is a data file or a delete file of a table.
type File struct {
	iceberg.DataFile
	Sequence     int64     // Iceberg's data sequence number
	PartitionKey string    // see Partition.Key
	Positions    Positions // of a file of position deletes

	manifest string
	entry    iceberg.ManifestEntry
}

// PartitionOf returns the partition of a file.
func PartitionOf(f iceberg.DataFile) Partition {
	return Partition{int(f.SpecID()), f.Partition()}
}

// Contents returns the files of the branch. It reads only what the contents in the cache do not have.
func (t *Table) Contents(ctx context.Context) (*Contents, error) {
	head, earlier := valueOf(t.Head()), t.cachedContents()
	if earlier.listPath == head.ManifestList && earlier.listPath != "" {
		return earlier, nil
	}

	list, err := t.manifests()
	if err != nil {
		return nil, err
	}
	files := make([][]*File, len(list))
	err = forEach(list, func(i int, m iceberg.ManifestFile) (err error) {
		var isRead bool
		if files[i], isRead = earlier.manifests[manifestIDOf(m)]; !isRead {
			files[i], err = t.readManifest(m)
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	c := &Contents{
		Data:      map[string]*File{},
		deleted:   Positions{},
		vectors:   map[string]*File{},
		listPath:  head.ManifestList,
		sequence:  head.SequenceNumber,
		list:      list,
		manifests: map[manifestID][]*File{},
	}
	for i, m := range list {
		c.add(manifestIDOf(m), files[i])
	}
	if err := t.readDeletes(ctx, c.PositionDeletes, earlier); err != nil {
		return nil, err
	}

	for _, deletes := range c.PositionDeletes {
		for path, positions := range deletes.Positions {
			if c.Applies(deletes, path) {
				c.deleted.In(path).Or(positions)
			}
		}
	}
	t.keepContents(c, earlier)
	return c, nil
}

// cachedContents returns contents that the branch has had, or empty ones.
func (t *Table) cachedContents() *Contents {
	cached, _ := t.catalog.contents.Get(t.contentsKey())
	return cmp.Or(cached, &Contents{})
}

func (t *Table) contentsKey() string { return t.Name + "\x00" + t.Branch }

// keepContents puts contents into the cache, where they take the place of the files from which they were decoded.
func (t *Table) keepContents(c, earlier *Contents) {
	if c.sequence < earlier.sequence && t.isOvertaken() {
		return
	}

	t.catalog.contents.Add(t.contentsKey(), c, c.size(t.Schema().NumFields()))
	t.catalog.files.Remove(c.listPath)
	for _, m := range c.list {
		t.catalog.files.Remove(m.FilePath())
	}
	for _, f := range c.PositionDeletes {
		t.catalog.files.Remove(f.FilePath())
	}
}

// size estimates the memory that the contents of a table with some columns take.
func (c *Contents) size(columns int) int64 {
	const fileBytes, columnBytes = 1200, 200
	files := len(c.list) + len(c.Data) + len(c.PositionDeletes) + len(c.EqualityDeletes)
	bytes := int64(files*fileBytes + len(c.Data)*columns*columnBytes)
	for _, positions := range c.deleted {
		bytes += 2 * int64(positions.GetSizeInBytes()) // the delete files have them too
	}
	return bytes
}

func (t *Table) manifests() ([]iceberg.ManifestFile, error) {
	if head := t.Head(); head != nil {
		return t.manifestsOf(head)
	}
	return nil, nil
}

// manifestsOf returns the manifests of a snapshot. Callers must not change them.
func (t *Table) manifestsOf(s *table.Snapshot) ([]iceberg.ManifestFile, error) {
	if cached := t.cachedContents(); cached.listPath == s.ManifestList && s.ManifestList != "" {
		return slices.Clip(cached.list), nil
	}

	manifests, err := s.Manifests(t.ctx, t.cachedFS())
	if err != nil {
		return nil, fmt.Errorf("reading the list of manifests of table %s: %w", t.Name, err)
	}
	return manifests, nil
}

// liveEntries returns the entries of a manifest, without those of deleted files.
func (t *Table) liveEntries(m iceberg.ManifestFile) iter.Seq2[iceberg.ManifestEntry, error] {
	files, isRead := t.cachedContents().manifests[manifestIDOf(m)]
	if !isRead {
		return m.Entries(t.ctx, t.cachedFS(), true)
	}

	return func(yield func(iceberg.ManifestEntry, error) bool) {
		for _, f := range files {
			if !yield(f.entry, nil) {
				return
			}
		}
	}
}

// readManifest returns files without their positions.
func (t *Table) readManifest(m iceberg.ManifestFile) (files []*File, _ error) {
	if !m.HasAddedFiles() && !m.HasExistingFiles() {
		return nil, nil
	}

	for entry, err := range m.Entries(t.ctx, t.cachedFS(), true) {
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", m.FilePath(), err)
		}
		files = append(files, &File{
			DataFile:     entry.DataFile(),
			Sequence:     entry.DataSequenceNumber(),
			PartitionKey: PartitionOf(entry.DataFile()).Key(),
			manifest:     m.FilePath(),
			entry:        entry,
		})
	}
	return files, nil
}

// readDeletes sets the positions of the delete files that have none yet.
func (t *Table) readDeletes(ctx context.Context, files []*File, earlier *Contents) error {
	known := map[fileID]Positions{}
	for _, f := range earlier.PositionDeletes {
		known[idOf(f)] = f.Positions
	}

	unread := map[string][]*File{} // by path, which the vectors in a Puffin file share
	for _, f := range files {
		if f.Positions != nil { // other contents have this File too
			continue
		}
		if f.Positions = known[idOf(f)]; f.Positions == nil {
			unread[f.FilePath()] = append(unread[f.FilePath()], f)
		}
	}

	var firsts []*File
	for _, sharing := range unread {
		firsts = append(firsts, sharing[0])
	}
	for f := range t.ReadAhead(firsts) {
		var err error
		if IsVector(f) {
			err = t.readVectors(unread[f.FilePath()])
		} else {
			f.Positions, err = t.readPositions(ctx, f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *Contents) add(manifest manifestID, files []*File) {
	c.manifests[manifest] = files
	for _, f := range files {
		switch f.ContentType() {
		case iceberg.EntryContentData:
			c.Data[f.FilePath()] = f
		case iceberg.EntryContentPosDeletes:
			c.PositionDeletes = append(c.PositionDeletes, f)
			if IsVector(f) {
				c.vectors[valueOf(f.ReferencedDataFile())] = f
			}
		case iceberg.EntryContentEqDeletes:
			c.EqualityDeletes = append(c.EqualityDeletes, f)
		}
	}
}

// Applies reports whether the positions that a delete file has for a data file delete rows.
func (c *Contents) Applies(deletes *File, path string) bool {
	data := c.Data[path]
	return data != nil && data.Sequence <= deletes.Sequence
}

// Deleted returns the positions that are deleted in a data file. Callers must not change them. Equality deletes do not count.
func (c *Contents) Deleted(f *File) *roaring.Bitmap {
	if deleted := c.deleted[f.FilePath()]; deleted != nil {
		return deleted
	}
	return roaring.New()
}

// VectorOf returns the deletion vector of a data file, or nil.
func (c *Contents) VectorOf(f *File) *File {
	return c.vectors[f.FilePath()]
}

// Rows returns the number of rows that are not deleted by position.
func (c *Contents) Rows() (count int64) {
	for _, f := range c.Data {
		count += f.Count() - int64(c.Deleted(f).GetCardinality())
	}
	return count
}

// All returns the data files and the delete files.
func (c *Contents) All() (all []*File) {
	for _, files := range c.manifests {
		all = append(all, files...)
	}
	return all
}
