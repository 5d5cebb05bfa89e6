package tables

import (
	"context"
	"maps"
	"slices"

	"github.com/apache/iceberg-go/table"
)

// The update that moves a branch also sets how long the branch and its snapshots are kept, and no requirement can check those
// settings. So a commit on a version from the cache would undo what another engine has set meanwhile. But the metadata that the
// catalog returns shows whether another commit has come between, and names the file of that commit.

// retention has the settings of a branch. Those that are not set are 0.
type retention struct {
	maxRefAgeMs, maxSnapshotAgeMs int64
	minSnapshots                  int
}

func retentionOf(m table.Metadata, branch string) retention {
	ref := maps.Collect(m.Refs())[branch]
	return retention{valueOf(ref.MaxRefAgeMs), valueOf(ref.MaxSnapshotAgeMs), valueOf(ref.MinSnapshotsToKeep)}
}

// update returns what gives a branch the settings and a snapshot.
func (r retention) update(branch string, id int64) table.Update {
	return table.NewSetSnapshotRefUpdate(branch, id, table.BranchRef, r.maxRefAgeMs, r.maxSnapshotAgeMs, r.minSnapshots)
}

// restoreRetention is called after a commit to a branch, and gives that the settings which it had just before.
func (t *Table) restoreRetention(ctx context.Context, updated table.Metadata, branch string) error {
	earlier := slices.Collect(updated.PreviousFiles())
	if !t.isRemembered || len(earlier) == 0 || earlier[len(earlier)-1].MetadataFile == t.MetadataLocation() {
		return nil
	}

	before, err := t.readMetadata(earlier[len(earlier)-1].MetadataFile)
	if err != nil || retentionOf(before, branch) == retentionOf(updated, branch) {
		return nil // not every catalog lets its clients read those files
	}
	head := updated.SnapshotByName(branch).SnapshotID
	return t.Update(ctx, []table.Update{retentionOf(before, branch).update(branch, head)}, table.AssertRefSnapshotID(branch, &head))
}
