package tables

import (
	"slices"

	"github.com/apache/iceberg-go/table"
)

// HasBypassed reports whether the branch goes back to before an expired snapshot without passing it, as after a rollback. The
// expired snapshots are in the earlier metadata files. If those do not reach back far enough, the result is false.
func (t *Table) HasBypassed(id, sequence int64) bool {
	const maxFiles = 100

	ancestors := t.Ancestors()
	if len(ancestors) == 0 {
		return false
	}
	oldest := &ancestors[len(ancestors)-1]

	files := slices.Collect(t.Metadata().PreviousFiles())
	for _, file := range slices.Backward(files[max(len(files)-maxFiles, 0):]) {
		if oldest.SequenceNumber <= sequence || oldest.ParentSnapshotID == nil || *oldest.ParentSnapshotID == id {
			break
		}

		earlier, err := t.readMetadata(file.MetadataFile)
		if err != nil {
			continue // other programs may remove these files
		}
		for oldest.SequenceNumber > sequence && oldest.ParentSnapshotID != nil {
			parent := earlier.SnapshotByID(*oldest.ParentSnapshotID)
			if parent == nil {
				break
			}
			oldest = parent
		}
	}
	return oldest.SequenceNumber < sequence
}

func (t *Table) readMetadata(path string) (table.Metadata, error) {
	file, err := t.fs.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return parseMetadata(path, file)
}
