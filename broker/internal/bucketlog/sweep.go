package bucketlog

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/wait"
)

// auditInterval is the time between two listings of the bucket.
const auditInterval = time.Hour

// garbage tracks the objects that hold no pack which is needed.
type garbage struct {
	waiting map[objectID]int64 // with their sizes; a restore may still need them
	doomed  map[objectID]doomed
	counted objectID // earlier objects that are not in a commit will never be

	lastComplete objectID // of the last complete commit that counts

	needsFull     bool // some that wait take much space, and only a full commit lets them go
	isChainBroken bool // an object is lost, and a restore may need its commit
	postponement  int  // how many backups need all objects
}

type doomed struct {
	size int64
	due  time.Time
}

func (g *garbage) reset(next objectID) {
	*g = garbage{
		waiting:      map[objectID]int64{},
		doomed:       map[objectID]doomed{},
		counted:      next,
		postponement: g.postponement,
	}
}

func (g *garbage) add(id objectID, size int64) {
	if _, isDoomed := g.doomed[id]; !isDoomed {
		g.waiting[id], g.needsFull = size, true
	}
}

func (g *garbage) noteCommit(c *commit, size int64, lastFull objectID) {
	g.counted = c.id
	if c.isComplete {
		g.lastComplete = c.id
	}
	if hasPack := slices.ContainsFunc(c.added, func(p *pack) bool { return p.object == c.id }); !hasPack {
		g.waiting[c.id] = size
	}
	if c.id == lastFull {
		g.needsFull, g.isChainBroken = g.needsFull && !c.isComplete, false
	}
}

// release dooms the objects that a restore from a complete commit does not need (invariant 4).
func (g *garbage) release(packs packSet, lastFull objectID, due time.Time) {
	var released []objectID
	for id, size := range g.waiting {
		if id.compare(lastFull) < 0 {
			g.doomed[id], released = doomed{size, due}, append(released, id)
			delete(g.waiting, id)
		}
	}
	if len(released) == 0 {
		return
	}
	for _, p := range packs { // a listing may be older than the commit of a pack
		delete(g.doomed, p.object)
	}
}

func (g *garbage) size() (size int64) {
	for _, n := range g.waiting {
		size += n
	}
	for _, d := range g.doomed {
		size += d.size
	}
	return size
}

// chainProblems returns the reasons for a full commit: that objects wait for one, and that a commit may be lost.
func (t *Tier) chainProblems() (holdsGarbage, isChainBroken bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.garbage.needsFull, t.garbage.isChainBroken
}

// PostponeDeletions keeps all objects until resume is called.
func (t *Tier) PostponeDeletions() (resume func()) {
	add := func(n int) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.garbage.postponement += n
	}
	add(1)
	return sync.OnceFunc(func() { add(-1) })
}

func (t *Tier) keepSweeping(ctx context.Context) {
	lastAudit := time.Now() // claiming the bucket includes one
	hasFailed := false
	for wait.Sleep(ctx, t.options.UploadInterval) {
		err := t.Sweep(ctx)
		if err == nil && time.Since(lastAudit) >= auditInterval {
			if err = t.Audit(ctx); err == nil {
				lastAudit = time.Now()
			}
		}

		if err != nil && !hasFailed && ctx.Err() == nil {
			t.logger.Warn("cleaning up tiered storage has failed, and is retried", "error", err)
		}
		hasFailed = err != nil
	}
}

// Sweep deletes the objects that have not been needed for Options.DeleteDelay. That also happens by itself after Start.
func (t *Tier) Sweep(ctx context.Context) error {
	for _, id := range t.dueForDeletion(time.Now()) {
		if !t.mayDelete(id) {
			continue
		}
		if err := t.bucket.delete(ctx, id.name()); err != nil {
			return err
		}

		t.mu.Lock()
		delete(t.garbage.doomed, id)
		t.mu.Unlock()
	}
	return nil
}

func (t *Tier) dueForDeletion(at time.Time) (due []objectID) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for id, d := range t.garbage.doomed {
		if !at.Before(d.due) {
			due = append(due, id)
		}
	}
	return due
}

func (t *Tier) mayDelete(id objectID) bool {
	if l := t.options.Lease; l != nil && l.Check() != nil { // see uploadWithLease
		return false
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	_, isDoomed := t.garbage.doomed[id]
	return isDoomed && t.garbage.postponement == 0 && t.progress.fenced == nil && t.progress.hasCaughtUp
}

// Audit compares a listing of the object store with what it should hold. That also happens by itself after Start.
func (t *Tier) Audit(ctx context.Context) error {
	t.mu.Lock()
	packs, counted, hasCaughtUp := t.packs, t.garbage.counted, t.progress.hasCaughtUp
	t.mu.Unlock()
	if !hasCaughtUp {
		return nil
	}

	l, err := t.bucket.list(ctx)
	if err != nil {
		return err
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.garbage.counted.epoch == counted.epoch {
		t.audit(packs, &l)
	}
	return nil
}

// audit notes the objects that are missing in a listing, and those that no commit needs. packs are those from before the
// listing. The caller holds the lock.
func (t *Tier) audit(packs packSet, l *listing) {
	isNeeded := make(map[objectID]bool, len(t.packs))
	for _, p := range t.packs {
		isNeeded[p.object] = true
	}

	t.progress.damaged = map[objectID]error{}
	for _, p := range packs {
		if isNeeded[p.object] && !l.has(p) {
			t.noteDamage(p, fmt.Errorf("%s: %w", t.bucket.url(p.object.name()), errDamaged))
		}
	}

	for id := range t.garbage.waiting {
		if _, exists := l.sizes[id]; !exists {
			t.garbage.isChainBroken = true
		}
	}
	for id, size := range l.sizes {
		if _, isKnown := t.garbage.waiting[id]; !isKnown && !isNeeded[id] && id.compare(t.garbage.counted) < 0 {
			t.garbage.add(id, size)
		}
	}
}
