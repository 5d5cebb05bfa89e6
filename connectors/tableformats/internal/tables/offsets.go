package tables

import (
	"context"
	"strings"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"
)

const (
	// OffsetsPrefix begins the names of the properties that say which records a table has.
	OffsetsPrefix = "penstock.offsets."

	// ReplicaProperty has the state of a table that a pipeline writes.
	ReplicaProperty = "penstock.replica"
)

// InheritedProperties returns the offsets in the summary of the newest snapshot that has any. Every new snapshot copies them.
// So after a rollback the sink finds the offsets in the head, even if all other snapshots have expired.
//
// Other engines do not copy them, and may expire the last snapshot that has them. A pipeline would have to resync such a table, so
// for its tables the search goes on among the expired snapshots.
func (t *Table) InheritedProperties() iceberg.Properties {
	var oldest *table.Snapshot
	for s := t.Head(); s != nil; s = t.SnapshotByID(valueOf(s.ParentSnapshotID)) {
		if offsets := offsetsIn(s); len(offsets) > 0 {
			return offsets
		}
		oldest = s
	}

	if oldest != nil && t.Properties()[ReplicaProperty] != "" {
		for s := range t.expiredAncestors(oldest) {
			if offsets := offsetsIn(s); len(offsets) > 0 {
				return offsets
			}
		}
	}
	return iceberg.Properties{}
}

func offsetsIn(s *table.Snapshot) iceberg.Properties {
	offsets := iceberg.Properties{}
	for name, value := range valueOf(s.Summary).Properties {
		if strings.HasPrefix(name, OffsetsPrefix) {
			offsets[name] = value
		}
	}
	return offsets
}

// headLacksOffsets reports whether the table has offsets that an expiry of its earlier snapshots would remove.
func (t *Table) headLacksOffsets() bool {
	return t.Head() != nil && len(offsetsIn(t.Head())) == 0 && len(t.InheritedProperties()) > 0
}

// passOffsetsOn commits a snapshot that changes no row, if the head is another engine's and so lacks the offsets.
func (t *Table) passOffsetsOn(ctx context.Context) error {
	tx := t.Begin()
	defer tx.End()
	return tx.Commit(ctx, func(t *Table) (*Change, error) {
		if !t.headLacksOffsets() {
			return nil, nil
		}
		return &Change{SnapshotID: NewSnapshotID(), Rewrites: t.Head()}, nil
	})
}
