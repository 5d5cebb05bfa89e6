package store

import (
	"context"
	"math"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/index"
	"github.com/penstockio/penstock/broker/internal/queue"
	"github.com/penstockio/penstock/broker/internal/store/batches"
	"github.com/penstockio/penstock/broker/internal/store/maintenance"
	"github.com/penstockio/penstock/broker/internal/store/relocation"
)

// maintainedStore is the store as its maintenance sees it.
type maintainedStore struct{ store *Store }

var _ maintenance.LiveStore = maintainedStore{}

// HasFailed implements maintenance.LiveStore.
func (m maintainedStore) HasFailed() bool { return m.store.health.indexFailed.Load() != nil }

// AppliedPosition implements maintenance.LiveStore.
func (m maintainedStore) AppliedPosition() int64 { return m.store.applier.position.Load() }

// LastSnapshot implements maintenance.LiveStore.
func (m maintainedStore) LastSnapshot() *maintenance.SnapshotLocation {
	return m.store.applier.lastSnapshot.Load()
}

// MoveLogStarts implements maintenance.LiveStore.
func (m maintainedStore) MoveLogStarts(expired []maintenance.LogStartMove) error {
	moves := make([]logStartMove, len(expired))
	for i, move := range expired {
		moves[i] = logStartMove{move.Queue, move.LogStart, causeRetentionBytes}
		if move.Limit == maintenance.RetentionTime {
			moves[i].cause = causeRetentionTime
		}
	}
	return m.store.moveLogStarts(moves)
}

// SetRetentionHold sets a function that keeps old records, see [API].
func (s *Store) SetRetentionHold(heldFrom func(queue.ID) (int64, error)) { s.heldFrom = heldFrom }

// HeldFrom implements maintenance.LiveStore.
func (m maintainedStore) HeldFrom(q queue.ID) (int64, error) {
	if m.store.heldFrom == nil {
		return math.MaxInt64, nil
	}
	return m.store.heldFrom(q)
}

// RetryFailedDrops implements maintenance.LiveStore.
func (m maintainedStore) RetryFailedDrops() error {
	return m.store.RetryFailedDrops()
}

// AppendSnapshotFrame implements maintenance.LiveStore.
func (m maintainedStore) AppendSnapshotFrame(kind commitlog.Kind, payload []byte) error {
	_, err := m.appendSnapshotFrame(kind, payload)
	return err
}

// FinishSnapshot implements maintenance.LiveStore.
func (m maintainedStore) FinishSnapshot(ctx context.Context, payload []byte) error {
	pending, err := m.appendSnapshotFrame(commitlog.KindSnapshotEnd, payload)
	if err != nil {
		return err
	}
	select {
	case <-pending.Done():
		return pending.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (m maintainedStore) appendSnapshotFrame(kind commitlog.Kind, payload []byte) (*PendingAppend, error) {
	err := m.store.beginAppend(commitlog.ForSnapshots, commitlog.FrameSize(len(payload)), waitForMemory)
	if err != nil {
		return nil, err
	}
	m.store.dir.Log.Put(kind, 0, payload, false)
	return m.store.endAppend(), nil
}

// CompleteIndex implements maintenance.LiveStore.
func (m maintainedStore) CompleteIndex(ctx context.Context) (*index.Snapshot, error) {
	return m.store.applier.completeIndex(ctx)
}

// WriteUsage implements maintenance.LiveStore.
func (m maintainedStore) WriteUsage(ctx context.Context) error {
	a := m.store.applier
	return a.do(ctx, a.commitUsage)
}

// ApplyRelocation implements maintenance.LiveStore.
func (m maintainedStore) ApplyRelocation(ctx context.Context, r *relocation.Relocation) error {
	a := m.store.applier
	return a.do(ctx, func() error { return a.applyRelocation(r) })
}

// ForgetSegment implements maintenance.LiveStore.
func (m maintainedStore) ForgetSegment(ctx context.Context, s batches.Segment) error {
	a := m.store.applier
	return a.do(ctx, func() error {
		if err := m.store.usage.Forget(s, a.indexBatch()); err != nil {
			return err
		}
		return a.commit()
	})
}

// NoteIndexDamage implements maintenance.LiveStore.
func (m maintainedStore) NoteIndexDamage(damage *index.DamageError) { m.store.onIndexDamage(damage) }
