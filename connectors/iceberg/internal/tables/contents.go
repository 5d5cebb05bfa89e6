package tables

import (
	"context"
	"fmt"

	"github.com/RoaringBitmap/roaring/v2"
	"github.com/apache/iceberg-go"
)

// Contents are the files of one snapshot. They never change.
type Contents struct {
	Data            map[string]*File // by path
	PositionDeletes []*File          // and deletion vectors
	EqualityDeletes []*File

	deleted   Positions
	vectors   map[string]*File // by the paths of their data files
	manifests map[string][]*File
}

// File is a data file or a delete file of a table.
type File struct {
	iceberg.DataFile
	Sequence  int64     // Iceberg's data sequence number
	Positions Positions // of a file of position deletes

	manifest string
}

// PartitionOf returns the partition of a file.
func PartitionOf(f iceberg.DataFile) Partition {
	return Partition{int(f.SpecID()), f.Partition()}
}

// Contents returns the files of the branch. It reads only what earlier contents, which may be nil, do not have.
func (t *Table) Contents(ctx context.Context, earlier *Contents) (*Contents, error) {
	manifests, err := t.manifests()
	if err != nil {
		return nil, err
	}
	if earlier == nil {
		earlier = &Contents{}
	}

	c := &Contents{Data: map[string]*File{}, deleted: Positions{}, vectors: map[string]*File{}, manifests: map[string][]*File{}}
	known := map[fileID]Positions{}
	for _, f := range earlier.PositionDeletes {
		known[idOf(f)] = f.Positions
	}

	for _, manifest := range manifests {
		files, isRead := earlier.manifests[manifest.FilePath()]
		if !isRead {
			if files, err = t.readManifest(ctx, manifest, known); err != nil {
				return nil, err
			}
		}
		c.add(manifest.FilePath(), files)
	}

	for _, deletes := range c.PositionDeletes {
		for path, positions := range deletes.Positions {
			if c.Applies(deletes, path) {
				c.deleted.In(path).Or(positions)
			}
		}
	}
	return c, nil
}

func (t *Table) manifests() ([]iceberg.ManifestFile, error) {
	if t.Head() == nil {
		return nil, nil
	}

	manifests, err := t.Head().Manifests(t.fs)
	if err != nil {
		return nil, fmt.Errorf("reading the list of manifests of table %s: %w", t.Name, err)
	}
	return manifests, nil
}

func (t *Table) readManifest(ctx context.Context, m iceberg.ManifestFile, known map[fileID]Positions) ([]*File, error) {
	var files []*File
	unread := map[string][]*File{} // vectors, by their Puffin files
	for entry, err := range m.Entries(t.fs, true) {
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", m.FilePath(), err)
		}

		f := &File{DataFile: entry.DataFile(), Sequence: entry.SequenceNum(), manifest: m.FilePath()}
		switch f.Positions = known[idOf(f)]; {
		case f.ContentType() != iceberg.EntryContentPosDeletes || f.Positions != nil:
		case IsVector(f):
			unread[f.FilePath()] = append(unread[f.FilePath()], f)
		default:
			if f.Positions, err = t.readPositions(ctx, f); err != nil {
				return nil, err
			}
		}
		files = append(files, f)
	}

	for _, vectors := range unread {
		if err := t.readVectors(vectors); err != nil {
			return nil, err
		}
	}
	return files, nil
}

func (c *Contents) add(manifest string, files []*File) {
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
