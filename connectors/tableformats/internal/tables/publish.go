package tables

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/internal/objstore"
)

// Readers such as Snowflake follow a table only while each snapshot has the last one as its parent. So the main branch is not moved
// to the staging branch. It gets an overwrite, which deletes its files and adds the staged ones. These all get the sequence number
// of that snapshot, which is right for position deletes, and the staging branch has no others.
//
// The same commit removes the staged snapshots. If they expired later, Iceberg's Java library could take them for abandoned work,
// and delete the files that they have added.

// publishedProperty is in the summary of the overwrite, and has the id of the last staged snapshot.
const publishedProperty = "penstock.published"

// planPublication makes the writer of a change to the staging branch write the overwrite of the main one instead.
func (w *snapshotWriter) planPublication(ctx context.Context) error {
	staged, err := w.Contents(ctx)
	if err != nil {
		return err
	}
	isRemoved := idsOf(w.change.Removed)
	w.change.Added, w.change.Removed = slices.Clone(w.change.Added), nil
	for _, f := range staged.All() {
		if isRemoved[idOf(f)] {
			continue
		}
		added, err := w.withoutRowID(f.DataFile)
		if err != nil {
			return err
		}
		w.change.Added = append(w.change.Added, added)
	}

	w.change.Properties = maps.Clone(w.change.Properties)
	w.change.Properties[publishedProperty] = fmt.Sprint(w.HeadID())

	w.Table = w.WithSchema(w.Schema()).Main()
	return nil
}

// overwrittenEntries returns the files of the branch by their kinds of manifests. It leaves out what can't be read any more, since
// a resync must also repair a damaged table. It also leaves out the files of partition specs that the commit removes.
func (w *snapshotWriter) overwrittenEntries() (map[manifestKind][]iceberg.ManifestEntry, error) {
	manifests, err := w.manifests()
	if mayPass(err) {
		return nil, err
	}
	removedSpecs := w.SpecsToRemove(w.Schema())
	manifests = slices.DeleteFunc(slices.Clone(manifests), func(m iceberg.ManifestFile) bool {
		return slices.Contains(removedSpecs, int(m.PartitionSpecID())) || w.SpecByID(int(m.PartitionSpecID())) == nil
	})

	found := make([][]iceberg.ManifestEntry, len(manifests))
	err = forEach(manifests, func(i int, m iceberg.ManifestFile) error {
		for entry, err := range w.liveEntries(m) {
			if err == nil {
				entry, err = w.withoutStatistics(entry)
			}
			if mayPass(err) {
				return fmt.Errorf("reading %s: %w", m.FilePath(), err)
			} else if err != nil {
				break
			}
			found[i] = append(found[i], entry)
		}
		return nil
	})

	byKind := map[manifestKind][]iceberg.ManifestEntry{}
	for i, m := range manifests {
		if len(found[i]) > 0 {
			byKind[kindOf(m)] = append(byKind[kindOf(m)], found[i]...)
		}
	}
	return byKind, err
}

// mayPass reports whether an error of a read is about the store or the machine, and says nothing about the file.
func mayPass(err error) bool {
	_, isLocal := errors.AsType[*fs.PathError](err)
	return errors.Is(err, objstore.ErrUnavailable) || errors.Is(err, objstore.ErrDenied) || isLocal && !errors.Is(err, fs.ErrNotExist)
}

// rebuild returns a builder that has only the required fields of a file.
func (t *Table) rebuild(f iceberg.DataFile) (*iceberg.DataFileBuilder, error) {
	spec := *t.SpecByID(int(f.SpecID()))
	return iceberg.NewDataFileBuilder(spec, f.ContentType(), f.FilePath(), f.FileFormat(), f.Partition(), nil, nil, f.Count(), f.FileSizeBytes())
}

// withoutRowID returns a staged file as a new one. In format version 3, its rows get their ids from the snapshot that adds it.
func (t *Table) withoutRowID(f iceberg.DataFile) (iceberg.DataFile, error) {
	if f.FirstRowID() == nil {
		return f, nil
	}
	b, err := t.rebuild(f)
	if err != nil {
		return nil, err
	}

	b.ColumnSizes(f.ColumnSizes()).ValueCounts(f.ValueCounts()).NullValueCounts(f.NullValueCounts()).NaNValueCounts(f.NaNValueCounts())
	b.LowerBoundValues(f.LowerBoundValues()).UpperBoundValues(f.UpperBoundValues()).SplitOffsets(f.SplitOffsets())
	if id := f.SortOrderID(); id != nil {
		b.SortOrderID(*id)
	}
	return b.Build(), nil
}

// withoutStatistics returns an entry without the bounds of its file. Those are values of rows, which the resync may be meant to
// hide, and the overwrite stays the newest snapshot for as long as the table gets no change.
func (t *Table) withoutStatistics(entry iceberg.ManifestEntry) (iceberg.ManifestEntry, error) {
	f := entry.DataFile()
	b, err := t.rebuild(f)
	if err != nil {
		return nil, err
	}

	if ids := f.EqualityFieldIDs(); ids != nil {
		b.EqualityFieldIDs(ids)
	}
	if id := f.FirstRowID(); id != nil {
		b.FirstRowID(*id)
	}
	if IsVector(f) {
		b.ReferencedDataFile(valueOf(f.ReferencedDataFile()))
		b.ContentOffset(valueOf(f.ContentOffset())).ContentSizeInBytes(SizeOf(f))
	}
	return iceberg.NewManifestEntry(entry.Status(), new(entry.SnapshotID()), new(entry.DataSequenceNumber()), entry.FileSequenceNumber(), b.Build()), nil
}

// stagedSnapshots returns the snapshots that go when the staging branch is published. It returns none if somebody has tagged one.
func (t *Table) stagedSnapshots() []table.Snapshot {
	staged := t.Staging().Ancestors()
	for name, ref := range t.Metadata().Refs() {
		isStaged := func(s table.Snapshot) bool { return s.SnapshotID == ref.SnapshotID }
		if name != StagingBranch && slices.ContainsFunc(staged, isStaged) {
			return nil
		}
	}
	return staged
}

// removeStagedFiles removes the files that only the staged snapshots had. After an error they are left to the search for orphans.
func (t *Table) removeStagedFiles(published *table.Snapshot) {
	if !t.CollectsGarbage() {
		return
	}
	if garbage, err := t.findGarbage(t.stagedSnapshots(), []table.Snapshot{*published}); err == nil {
		t.Remove(slices.Collect(maps.Keys(garbage))...)
	}
}
