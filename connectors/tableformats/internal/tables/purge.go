package tables

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strconv"

	"github.com/apache/iceberg-go/table"
)

// PurgeProperty changes with each [Table.Purge]. A compaction that has begun before that must not commit, since its
// files are gone.
const PurgeProperty = "penstock.purge"

// CollectsGarbage reports whether files of the table may be removed. Otherwise other tables may share them, or the
// storage removes them.
func (t *Table) CollectsGarbage() bool {
	return t.Properties().GetBool("gc.enabled", true) && !t.IsManaged()
}

// Purge expires the snapshots that have selected rows, and removes their files. The branch must no longer have such a file.
// It leaves the table alone if nothing in it can have those rows.
//
// It also removes the orphans, which a crash of any writer may have left with those rows. It can't wait until they are
// old. So it lists the files first, and then commits a snapshot. That makes all commits fail that were under way, and
// their writers begin again with new files (I1, I3). The same snapshot drops the entries of removed files, whose
// bounds are values of their rows.
func (t *Table) Purge(ctx context.Context, s Selection) error {
	tr := newTracer(s)
	if _, isClean, err := tr.survey(ctx, t); isClean || err != nil {
		return err
	}

	if !t.CollectsGarbage() {
		return errors.New("only its catalog may remove its files, or it has gc.enabled=false. Expire its snapshots there")
	}
	listed, err := t.listOwnFiles()
	if err != nil {
		return err
	}
	if t, err = t.fence(ctx); err != nil {
		return err
	}

	unused := map[string]bool{}
	if err := t.retry(ctx, func(t *Table) error { return tr.expire(ctx, t, unused) }); err != nil {
		return err
	}
	if tr.table, err = t.Reload(ctx); err != nil {
		return err
	}
	isInUse, err := tr.namesInUse()
	if err != nil {
		return err
	}

	for _, f := range listed {
		if isInUse[path.Base(f.location)] || tr.table.MayAwait(f.location) {
			continue
		}
		if !f.mayBeSpooled {
			unused[f.location] = true
		} else if hasRows, _ := tr.search(ctx, f.location); hasRows { // FindTraces reports one that can't be read
			unused[f.location] = true
		}
	}
	for location := range unused {
		if isInUse[path.Base(location)] || t.isOriginal(location) {
			continue
		}
		if err := t.fs.Remove(t.ctx, location); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("removing %s: %w", location, err)
		}
	}
	return nil
}

// fence commits a snapshot that changes no row, and returns the table after it.
func (t *Table) fence(ctx context.Context) (*Table, error) {
	err := t.Begin().Commit(ctx, func(t *Table) (*Change, error) {
		id := NewSnapshotID()
		return &Change{
			SnapshotID:          id,
			Rewrites:            t.Head(),
			Properties:          map[string]string{PurgeProperty: strconv.FormatInt(id, 10)},
			dropsRemovedEntries: true,
		}, nil
	})
	if err != nil {
		return nil, err
	}
	return t.Reload(ctx)
}

// expire removes the earlier snapshots that have selected rows from a table, and adds the paths of their files to a set.
func (tr *tracer) expire(ctx context.Context, t *Table, paths map[string]bool) error {
	if err := tr.follow(ctx, t); err != nil {
		return err
	}
	snapshots, err := tr.findSnapshots(ctx)
	if err != nil {
		return err
	}
	snapshots = slices.DeleteFunc(snapshots, func(s table.Snapshot) bool { return s.SnapshotID == t.HeadID() })
	if refs := t.refsOf(snapshots); len(refs) > 0 {
		return fmt.Errorf("its tag or branch %s has the rows. Remove it, and run the command again", refs[0])
	}

	var ids []int64
	for _, s := range snapshots {
		metadata, files, err := tr.filesOf(s)
		if err != nil {
			return err
		}
		for _, location := range append(metadata, files...) {
			paths[location] = true
		}
		ids = append(ids, s.SnapshotID)
	}
	if len(ids) == 0 {
		return nil
	}
	return t.Update(ctx, []table.Update{table.NewRemoveSnapshotsUpdate(ids, false)})
}
