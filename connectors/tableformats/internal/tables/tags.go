package tables

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/apache/iceberg-go/table"

	"github.com/penstockio/penstock/connect-api/backoff"
	"github.com/penstockio/penstock/connect-api/replica"
)

// MomentProperty is in the summary of a snapshot that has exactly the rows which the source had at a moment.
const MomentProperty = "penstock.moment"

func momentOf(s *table.Snapshot) string {
	return valueOf(valueOf(s).Summary).Properties[MomentProperty]
}

// Tags returns the moments of the table's tags, by their names.
func (t *Table) Tags() map[string]string {
	moments := map[string]string{}
	for name, ref := range t.Metadata().Refs() {
		if ref.Type == table.TagRef {
			moments[name] = momentOf(t.SnapshotByID(ref.SnapshotID))
		}
	}
	return moments
}

// SetTag tags the snapshot of a moment. It never moves a tag or a branch.
func (t *Table) SetTag(ctx context.Context, tag replica.Tag) error {
	return t.retry(ctx, func(t *Table) error {
		if named := t.SnapshotByName(tag.Name); named != nil {
			if t.Tags()[tag.Name] == tag.Moment {
				return nil
			}
			return fmt.Errorf("it has a tag or a branch %s already. Choose another name", tag.Name)
		}

		for _, s := range t.Metadata().Snapshots() {
			if momentOf(&s) == tag.Moment {
				update := table.NewSetSnapshotRefUpdate(tag.Name, s.SnapshotID, table.TagRef, tag.Keep.Milliseconds(), 0, 0)
				return t.Update(ctx, []table.Update{update}, table.AssertRefSnapshotID(tag.Name, nil))
			}
		}
		return replica.ErrNoVersion
	})
}

// RemoveTag removes a tag, if the table has it. Its snapshot then expires like any other.
func (t *Table) RemoveTag(ctx context.Context, name string) error {
	return t.retry(ctx, func(t *Table) error {
		if _, isTag := t.Tags()[name]; !isTag {
			return nil
		}
		return t.Update(ctx, []table.Update{table.NewRemoveSnapshotRefUpdate(name)})
	})
}

// TagDeadlines returns when the tags of [Table.SetTag] are to be removed, by their names.
func (t *Table) TagDeadlines() map[string]time.Time {
	deadlines := map[string]time.Time{}
	for name, ref := range t.Metadata().Refs() {
		snapshot := t.SnapshotByID(ref.SnapshotID)
		if ref.Type == table.TagRef && ref.MaxRefAgeMs != nil && momentOf(snapshot) != "" {
			deadlines[name] = time.UnixMilli(snapshot.TimestampMs + min(*ref.MaxRefAgeMs, math.MaxInt64-snapshot.TimestampMs))
		}
	}
	return deadlines
}

// RemoveOverdueTags removes the tags whose time has passed. The expiry of snapshots would do that too, but it is off for
// some tables. And Amazon S3 Tables expires no snapshot while a table has a tag.
func (t *Table) RemoveOverdueTags(ctx context.Context) error {
	return t.retry(ctx, func(t *Table) error {
		var updates []table.Update
		var requirements []table.Requirement
		for name, deadline := range t.TagDeadlines() {
			if time.Now().After(deadline) {
				updates = append(updates, table.NewRemoveSnapshotRefUpdate(name))
				requirements = append(requirements, table.AssertRefSnapshotID(name, &t.SnapshotByName(name).SnapshotID))
			}
		}

		if len(updates) == 0 {
			return nil
		}
		return t.Update(ctx, updates, requirements...)
	})
}

// retry calls a function that changes the table's metadata. If that fails and the table has changed, it calls it again
// with the new version.
func (t *Table) retry(ctx context.Context, change func(*Table) error) error {
	delays := backoff.Backoff{First: 20 * time.Millisecond, Max: 200 * time.Millisecond}
	for number := 1; ; number++ {
		err := change(t)
		if err == nil || number == maxAttempts {
			return err
		}

		_ = delays.Wait(ctx) // if ctx has ended, Reload fails
		later, reloadErr := t.Reload(ctx)
		if reloadErr != nil || later.MetadataLocation() == t.MetadataLocation() {
			return err
		}
		t = later
	}
}
