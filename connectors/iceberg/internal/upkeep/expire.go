package upkeep

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connectors/iceberg/internal/tables"
)

// ExpireSnapshots removes the snapshots that are older than the table's properties allow, and the files that only they
// have. It returns their number. It removes overdue tags even if the table's snapshots never expire here.
//
// That means reading the manifests of all snapshots. So it waits until the oldest one is overdue by a tenth of the age.
func ExpireSnapshots(ctx context.Context, t *tables.Table) (count int, err error) {
	if err := t.RemoveOverdueTags(ctx); err != nil {
		return 0, fmt.Errorf("removing the overdue tags of table %s: %w", t.Name, err)
	}

	const maxAttempts = 5 // each fails if somebody commits meanwhile
	for range maxAttempts {
		if t, err = t.Reload(ctx); err != nil {
			break
		}
		if count, err = expire(ctx, t); err == nil {
			break
		}
	}
	return count, err
}

func expire(ctx context.Context, t *tables.Table) (int, error) {
	maxAge := int64(t.Properties().GetInt(table.MaxSnapshotAgeMsKey, -1))
	before := t.Metadata().Snapshots()
	isOverdue := func(s table.Snapshot) bool { return time.Now().UnixMilli()-s.TimestampMs-maxAge/10 > maxAge }
	if maxAge < 0 || !t.CollectsGarbage() || len(before) < 2 || !slices.ContainsFunc(before, isOverdue) {
		return 0, nil
	}

	tx := t.NewTransaction()
	if err := tx.ExpireSnapshots(); err != nil {
		return 0, fmt.Errorf("choosing the snapshots of table %s that expire: %w", t.Name, err)
	}
	after, err := tx.Commit(t.Context(ctx))
	if err != nil {
		return 0, fmt.Errorf("expiring snapshots of table %s: %w", t.Name, err)
	}
	return len(before) - len(after.Metadata().Snapshots()), nil
}

// RemoveOrphans removes the files that were written for a commit which never took place, and returns their number. minAge
// must be longer than any commit or compaction takes.
func RemoveOrphans(ctx context.Context, t *tables.Table, minAge time.Duration) (int, error) {
	t, err := t.Reload(ctx)
	if err != nil || !t.CollectsGarbage() {
		return 0, err
	}

	plan, err := t.PlanOrphanFiles(t.Context(ctx), table.WithFilesOlderThan(minAge), table.WithCleanupMaxConcurrency(1))
	if err != nil {
		return 0, fmt.Errorf("searching for orphans of table %s: %w", t.Name, err)
	}

	orphans := slices.DeleteFunc(plan.Files(), func(file string) bool {
		return !strings.HasPrefix(path.Base(file), t.FilePrefix()) || t.MayAwait(file)
	})
	t.Remove(orphans...)
	return len(orphans), nil
}
