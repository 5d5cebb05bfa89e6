package tables

import (
	"cmp"
	"iter"
	"slices"

	"github.com/apache/iceberg-go/table"
)

// HasBypassed reports whether the branch goes back to before an expired snapshot without passing it, as after a rollback. The
// expired snapshots are in the earlier metadata files. If those do not reach back far enough, the result is false.
func (t *Table) HasBypassed(id, sequence int64) bool {
	ancestors := t.Ancestors()
	if len(ancestors) == 0 {
		return false
	}

	oldest := &ancestors[len(ancestors)-1]
	isDecided := func() bool { return oldest.SequenceNumber <= sequence || valueOf(oldest.ParentSnapshotID) == id }
	if !isDecided() {
		for oldest = range t.expiredAncestors(oldest) {
			if isDecided() {
				break
			}
		}
	}
	return oldest.SequenceNumber < sequence
}

// expiredAncestors yields the ancestors of a snapshot that the earlier metadata files have, from the newest on.
func (t *Table) expiredAncestors(s *table.Snapshot) iter.Seq[*table.Snapshot] {
	const maxFiles = 100

	return func(yield func(*table.Snapshot) bool) {
		files := slices.Collect(t.Metadata().PreviousFiles())
		for _, file := range slices.Backward(files[max(len(files)-maxFiles, 0):]) {
			earlier, err := t.readMetadata(file.MetadataFile)
			if err != nil {
				continue // other programs may remove these files
			}

			s = cmp.Or(earlier.SnapshotByID(s.SnapshotID), s) // some engines remove the id of a parent that expires
			for s.ParentSnapshotID != nil {
				parent := earlier.SnapshotByID(*s.ParentSnapshotID)
				if parent == nil {
					break
				}
				if s = parent; !yield(s) {
					return
				}
			}
		}
	}
}

func (t *Table) readMetadata(path string) (table.Metadata, error) {
	file, err := t.fs.Open(t.ctx, path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return parseMetadata(path, file)
}
