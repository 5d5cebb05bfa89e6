package upkeep

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/apache/iceberg-go/table"
	"github.com/apache/iceberg-go/table/maintenance"

	"github.com/penstockio/penstock/connectors/tableformats/internal/tables"
)

// ExpireSnapshots removes the snapshots that are older than the table's properties allow, and the files that only they
// have. It returns their number. It removes overdue tags even if the table's snapshots never expire here.
//
// That takes a commit. So it waits until the oldest snapshot is overdue by a tenth of the age.
func ExpireSnapshots(ctx context.Context, t *tables.Table) (count int, err error) {
	if err := t.RemoveOverdueTags(ctx); err != nil {
		return 0, fmt.Errorf("removing the overdue tags of table %s: %w", t.Name, err)
	}
	if t, err = t.Recent(ctx); err != nil {
		return 0, err
	}
	if first, _ := ExpiryTimes(t); first.IsZero() || !time.Now().After(first) {
		return 0, nil
	}

	const maxAttempts = 5 // each fails if somebody commits meanwhile
	for range maxAttempts {
		if count, err = t.ExpireSnapshots(ctx); err == nil || count > 0 {
			break
		}
	}
	if err != nil {
		return count, fmt.Errorf("expiring snapshots of table %s: %w", t.Name, err)
	}
	return count, nil
}

// ExpiryTimes returns when the first and the last of the snapshots before the current one are overdue. Both are
// zero if none can expire here.
func ExpiryTimes(t *tables.Table) (first, last time.Time) {
	maxAge := int64(t.Properties().GetInt(table.MaxSnapshotAgeMsKey, -1))
	if maxAge < 0 || !t.CollectsGarbage() {
		return first, last
	}

	var times []int64
	snapshots, current := t.Metadata().Snapshots(), t.CurrentSnapshot()
	for _, s := range snapshots {
		if current == nil || s.SnapshotID != current.SnapshotID {
			times = append(times, s.TimestampMs)
		}
	}
	if len(times) == 0 {
		return first, last
	}

	const century = 100 * 365 * 24 * int64(time.Hour/time.Millisecond)
	delay := min(maxAge, century) * 11 / 10
	return time.UnixMilli(slices.Min(times) + delay), time.UnixMilli(slices.Max(times) + delay)
}

// RemoveOrphans removes the files that were written for a commit which never took place, and returns their number. minAge
// must be longer than any commit or compaction takes.
func RemoveOrphans(ctx context.Context, t *tables.Table, minAge time.Duration) (int, error) {
	t, err := t.Reload(ctx)
	if err != nil || !t.CollectsGarbage() {
		return 0, err
	}

	plan, err := maintenance.PlanOrphanFiles(t.Context(ctx), t.Table,
		maintenance.WithCleanupFilesOlderThan(minAge), maintenance.WithCleanupMaxConcurrency(8))
	if err != nil {
		return 0, fmt.Errorf("searching for orphans of table %s: %w", t.Name, err)
	}

	orphans := slices.DeleteFunc(plan.Files(), func(file string) bool {
		return !strings.HasPrefix(path.Base(file), t.FilePrefix()) || t.MayAwait(file)
	})
	t.Remove(orphans...)
	return len(orphans), nil
}
