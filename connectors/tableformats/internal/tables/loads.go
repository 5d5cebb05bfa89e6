package tables

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/codec"

	"github.com/penstockio/penstock/connectors/internal/filestore"
)

// The writers of a load create files that another process commits later. That can take any time, for example while the sink is
// stopped. So these files have names of their own, and the search for orphans spares them while the table is being loaded.

// LoadingProperty is "true" in a table whose main branch takes the files of a load.
const LoadingProperty = "penstock.loading"

const loadPrefix = "load-" // follows Table.FilePrefix

// ForLoad returns the table as the writers of a load use it.
func (t *Table) ForLoad() *Table {
	other := *t
	other.namePrefix = loadPrefix
	if inBucket, isInBucket := t.fs.(bucketFS); isInBucket { // they would push the files of all other tables out of the cache
		inBucket.writesCache = false
		other.fs = inBucket
	}
	return &other
}

// MayAwait reports whether a file that no snapshot has belongs to a load that may still commit it.
func (t *Table) MayAwait(location string) bool {
	isLoading := t.Properties().GetBool(LoadingProperty, false) || t.SnapshotByName(StagingBranch) != nil
	return isLoading && strings.HasPrefix(path.Base(location), t.FilePrefix()+loadPrefix)
}

// HasAll reports whether the storage has some files.
func (t *Table) HasAll(files []iceberg.DataFile) (bool, error) {
	err := forEach(files, func(_ int, f iceberg.DataFile) error {
		if inBucket, isInBucket := t.fs.(bucketFS); isInBucket {
			return inBucket.with("stat", f.FilePath(), func(b filestore.Bucket) error {
				_, err := b.Stat(inBucket.ctx, b.Folder.Path)
				return err
			})
		}
		_, err := os.Stat(cmp.Or(LocalFolder(f.FilePath()), f.FilePath()))
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// describedVersion is the format version of the manifest entries that describe files. It suits a new data file of any table.
const describedVersion = 2

// Describe returns the manifest entry of a new data file in Avro, for [Table.Described] in any process.
func (t *Table) Describe(f iceberg.DataFile) ([]byte, error) {
	return codec.EncodeDataFile(f, *t.SpecByID(int(f.SpecID())), t.Schema(), describedVersion)
}

// Described returns the file for a result of [Table.Describe].
func (t *Table) Described(entry []byte, spec iceberg.PartitionSpec) (iceberg.DataFile, error) {
	return codec.DecodeDataFile(entry, spec, t.Schema(), describedVersion)
}
