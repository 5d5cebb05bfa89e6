package tables

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

// When snapshots expire, the library reads all manifests of all snapshots to find the files that only they have. That takes three
// requests for each commit of the last hour. But a commit of this package is a plain step: it keeps the files of its parent, except
// for those that its manifests list as deleted, and it adds only new files. So most snapshots need not be read:
//
//   - If the child of an expired snapshot is a plain step, only the files that the child has deleted can be garbage.
//   - A plain step that is newer than all expired snapshots has none of their files, unless its parent has them too.

// isPlainStep reports whether a snapshot has only the files of its parent and new ones, and lists those that it has removed.
func (t *Table) isPlainStep(s table.Snapshot) bool {
	isOurs := strings.HasPrefix(path.Base(s.ManifestList), t.FilePrefix())
	return isOurs && valueOf(s.Summary).Properties[publishedProperty] == ""
}

// ExpireSnapshots removes the snapshots that are older than the table's properties allow, and the files that only they have. It
// returns their number. It decides by the present version of the table (I6), and fails if somebody commits meanwhile.
func (t *Table) ExpireSnapshots(ctx context.Context) (int, error) {
	before, after, err := t.removeOldSnapshots(ctx)
	if errors.Is(err, errHeadLacksOffsets) {
		if err = before.passOffsetsOn(ctx); err == nil {
			before, after, err = t.removeOldSnapshots(ctx)
		}
	}
	if err != nil || after == nil {
		return 0, err
	}

	expired := slices.DeleteFunc(before.Metadata().Snapshots(), func(s table.Snapshot) bool { return after.SnapshotByID(s.SnapshotID) != nil })
	if len(expired) == 0 || !after.Properties().GetBool("gc.enabled", true) {
		return len(expired), nil
	}

	garbage, err := before.findGarbage(expired, before.mayShareFiles(expired, after))
	if err != nil {
		return len(expired), err
	}
	for file := range statisticsOf(before.Metadata()) {
		garbage[file] = true
	}
	for file := range statisticsOf(after) {
		delete(garbage, file)
	}
	before.Remove(slices.DeleteFunc(slices.Collect(maps.Keys(garbage)), before.isOriginal)...)
	return len(expired), nil
}

var errHeadLacksOffsets = errors.New("another engine has committed meanwhile")

// removeOldSnapshots returns the table before and after its commit. The latter is nil if there was nothing to remove.
func (t *Table) removeOldSnapshots(ctx context.Context) (before *Table, after table.Metadata, _ error) {
	endTurn, err := t.takeTurn(ctx)
	if err != nil {
		return nil, nil, err
	}
	defer endTurn()
	if t, err = t.Reload(ctx); err != nil || !t.CollectsGarbage() {
		return nil, nil, err
	}

	tx := t.NewTransaction()
	if err := tx.ExpireSnapshots(table.WithPostCommit(false)); err != nil {
		return nil, nil, fmt.Errorf("choosing the snapshots: %w", err)
	}
	commit, err := tx.TableCommit()
	if err != nil || len(commit.Updates) == 0 {
		return nil, nil, err
	}
	if t.headLacksOffsets() {
		return t, nil, errHeadLacksOffsets
	}
	after, err = t.apply(ctx, commit.Updates, commit.Requirements)
	return t, after, err
}

func statisticsOf(m table.Metadata) map[string]bool {
	paths := map[string]bool{}
	for file := range m.Statistics() {
		paths[file.StatisticsPath] = true
	}
	for file := range m.PartitionStatistics() {
		paths[file.StatisticsPath] = true
	}
	return paths
}

// mayShareFiles returns some of the snapshots that stay. They have all the files of the expired ones that are still needed.
func (t *Table) mayShareFiles(expired []table.Snapshot, after table.Metadata) []table.Snapshot {
	var newest int64
	for _, s := range expired {
		newest = max(newest, s.SequenceNumber)
	}

	kept := after.Snapshots()
	isKept, isNamed := map[int64]bool{}, map[int64]bool{}
	for _, s := range kept {
		isKept[s.SnapshotID] = true
	}
	for _, ref := range after.Refs() { // these are read even if they need not be, since a lost file would hurt most there
		isNamed[ref.SnapshotID] = true
	}

	return slices.DeleteFunc(kept, func(s table.Snapshot) bool {
		return t.isPlainStep(s) && s.SequenceNumber > newest && isKept[valueOf(s.ParentSnapshotID)] && !isNamed[s.SnapshotID]
	})
}

// findGarbage returns the paths of the files of some expired snapshots of the table, without those that the kept snapshots have.
func (t *Table) findGarbage(expired, kept []table.Snapshot) (map[string]bool, error) {
	lists, err := t.readLists(slices.Concat(expired, kept))
	if err != nil {
		return nil, err
	}

	childOf := map[int64]int64{}
	for _, s := range slices.Concat(expired, kept) {
		if t.isPlainStep(s) {
			childOf[valueOf(s.ParentSnapshotID)] = s.SnapshotID
		}
	}

	garbage, suspects := map[string]bool{}, map[string]iceberg.ManifestFile{}
	for _, s := range expired {
		child, hasChild := childOf[s.SnapshotID]
		garbage[s.ManifestList] = true
		for _, m := range lists[s.SnapshotID] {
			if garbage[m.FilePath()] = true; !hasChild {
				suspects[m.FilePath()] = m
			}
		}
		for _, m := range lists[child] {
			if m.SnapshotID() == child && m.DeletedDataFiles() != 0 {
				suspects[m.FilePath()] = m
			}
		}
	}

	manifests := len(garbage)
	if err := t.visitEntries(suspects, false, func(file string) { garbage[file] = true }); err != nil {
		return nil, err
	}
	hasFiles := len(garbage) > manifests

	needed := map[string]iceberg.ManifestFile{}
	for _, s := range kept {
		delete(garbage, s.ManifestList)
		for _, m := range lists[s.SnapshotID] {
			if delete(garbage, m.FilePath()); hasFiles {
				needed[m.FilePath()] = m
			}
		}
	}
	return garbage, t.visitEntries(needed, true, func(file string) { delete(garbage, file) })
}

// readLists returns the manifests of some snapshots, by the ids of those.
func (t *Table) readLists(snapshots []table.Snapshot) (map[int64][]iceberg.ManifestFile, error) {
	var mu sync.Mutex
	lists := map[int64][]iceberg.ManifestFile{}
	return lists, forEach(snapshots, func(_ int, s table.Snapshot) error {
		manifests, err := t.manifestsOf(&s)
		mu.Lock()
		defer mu.Unlock()
		lists[s.SnapshotID] = manifests
		return err
	})
}

// visitEntries calls visit for the paths of the files in some manifests, one call at a time.
func (t *Table) visitEntries(manifests map[string]iceberg.ManifestFile, onlyLive bool, visit func(file string)) error {
	var mu sync.Mutex
	return forEach(slices.Collect(maps.Values(manifests)), func(_ int, m iceberg.ManifestFile) error {
		entries := m.Entries(t.ctx, t.cachedFS(), false)
		if onlyLive {
			entries = t.liveEntries(m)
		}

		for entry, err := range entries {
			if err != nil {
				return fmt.Errorf("reading %s: %w", m.FilePath(), err)
			}
			mu.Lock()
			visit(entry.DataFile().FilePath())
			mu.Unlock()
		}
		return nil
	})
}
