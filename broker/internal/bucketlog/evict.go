package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/broker/commitlog"
)

// IsSettled reports whether a full segment may be evicted: the object store has all of it, in the packs that it keeps.
func (t *Tier) IsSettled(store uint8, s commitlog.Segment) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.isSettled(segmentID{store, s.First}, s.End)
}

func (t *Tier) isSettled(id segmentID, end int64) bool {
	packs := t.packs.of(id)
	isSafe := t.progress.fenced == nil && end <= t.progress.safe[id.store] && packs.covers(id.first, end)
	hasLost := slices.ContainsFunc(packs, func(p *pack) bool { return t.lost[p.object] })
	return isSafe && !hasLost && (t.unmergeable[id] || len(t.options.findMerge(packs, end)) == 0)
}

// Evict takes the record batches of a segment off the disk, after it has read them back from the object store
// (invariant 3). It does nothing if the segment is not settled. Only one call may run at a time.
func (t *Tier) Evict(ctx context.Context, store uint8, s commitlog.Segment) error {
	id := segmentID{store, s.First}
	packs := t.beginEviction(id, s.End)
	if packs == nil {
		return nil
	}

	var damaged *pack
	buffer := make([]byte, min(packs.size(), checkBufferBytes))
	outlines := func(yield func(commitlog.Outline, error) bool) {
		for _, p := range packs {
			outline, err := t.bucket.check(ctx, p, buffer)
			if errors.Is(err, errDamaged) {
				damaged, err = p, fmt.Errorf("%w; it is uploaded again", err)
			}
			if !yield(outline, err) {
				return
			}
		}
	}
	err := t.dir.WithReserve(func() error { return logOf(t.dir, store).Evict(s.First, outlines) })

	t.mu.Lock()
	defer t.mu.Unlock()
	t.evicting = nil
	if damaged != nil {
		t.noteDamage(damaged, err)
	}
	if errors.Is(err, commitlog.ErrGone) {
		return nil
	}
	return err
}

// beginEviction returns the packs of a segment, nil if it is not settled. They stay the same until t.evicting is reset.
func (t *Tier) beginEviction(id segmentID, end int64) packSet {
	t.mu.Lock()
	defer t.mu.Unlock()

	if !t.isSettled(id, end) {
		return nil
	}
	t.evicting = &id
	return t.packs.of(id)
}

// noteDamage has a pack uploaded again if the disk still has it, and otherwise has Health report it. The caller holds the
// lock.
func (t *Tier) noteDamage(p *pack, err error) {
	t.garbage.isChainBroken = true

	switch {
	case t.evicting != nil && *t.evicting == p.segment: // the eviction finds out for itself
	case !logOf(t.dir, p.segment.store).IsEvicted(p.from):
		t.lost[p.object] = true
	default:
		t.progress.damaged[p.object] = err
	}
}
