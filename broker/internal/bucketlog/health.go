package bucketlog

import (
	"errors"
	"fmt"
	"time"
)

// maxHealthyLag is for how long uploads may fail before Health says so.
const maxHealthyLag = time.Minute

// progress says how far uploads are, and what keeps them back.
type progress struct {
	uploaded     ends      // where the packs end
	isRestorable bool      // the last commit is complete
	safe         ends      // of the last cut that the bucket is known to hold
	caughtUpAt   time.Time // the time of that cut, or of the start
	hasCaughtUp  bool      // since the bucket was claimed

	failingSince time.Time

	failure error              // of the last upload
	fenced  error              // nil unless another broker has taken over
	damaged map[objectID]error // packs of evicted segments
}

func (t *Tier) noteCaughtUp(c *cut) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.safe, t.progress.caughtUpAt, t.progress.hasCaughtUp = c.ends, c.time, true
}

func (t *Tier) noteDisconnected() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.progress.safe, t.progress.hasCaughtUp = ends{}, false
}

// noteOutcome logs when uploads begin to fail, and when they work again.
func (t *Tier) noteOutcome(err error) {
	t.mu.Lock()
	before := t.progress.failure
	t.progress.failure = err
	if before == nil {
		t.progress.failingSince = time.Now()
	}
	t.mu.Unlock()

	switch {
	case err != nil && before == nil:
		t.logger.Warn("uploads to tiered storage fail, and are retried; the data stays on the disk", "error", err)
	case err == nil && before != nil:
		t.logger.Info("uploads to tiered storage have caught up")
	}
}

func (t *Tier) isRestorable() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.progress.isRestorable
}

func (t *Tier) fencedError() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.progress.fenced
}

// lagBytes returns how much of the logs is durable, and not uploaded.
func (t *Tier) lagBytes() (bytes int64) {
	t.mu.Lock()
	done := t.progress
	t.mu.Unlock()

	for _, store := range stores {
		log := logOf(t.dir, store)
		bytes += max(log.Durable()-max(done.uploaded[store], done.safe[store], log.First()), 0)
	}
	return bytes
}

// lag returns for how long the object store has not been known to hold everything.
func (t *Tier) lag() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.progress.caughtUpAt)
}

// UploadedEnd returns the position up to which a restore would bring a log back.
func (t *Tier) UploadedEnd(store uint8) int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.progress.safe[store]
}

// Health returns why tiered storage does not do its work, or nil. A short outage is no reason yet.
func (t *Tier) Health() error {
	if l := t.options.Lease; l != nil {
		return t.leasedHealth(l)
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	p := &t.progress

	isBehind := !p.hasCaughtUp || time.Since(p.caughtUpAt) > maxHealthyLag
	switch {
	case p.fenced != nil:
		return p.fenced
	case p.failure != nil && isBehind:
		return fmt.Errorf("uploads to tiered storage fail, so at least what was written since %s would be lost with the "+
			"disk: %w", p.caughtUpAt.UTC().Format(time.RFC3339), p.failure)
	}
	for _, err := range p.damaged {
		return fmt.Errorf("tiered storage has lost %d objects with records that have left the disk, one of them %w; "+
			"run `penstock tier verify`", len(p.damaged), err)
	}
	return nil
}

// maxLagForCopying bounds by how much relocations of evicted batches may get ahead of their upload, and so of their own
// eviction.
const maxLagForCopying = 512 << 20

// CheckCopying returns an error if maintenance should not read evicted batches now: because that would wait for an object
// store that is away, or would fill the disk.
func (t *Tier) CheckCopying() error {
	t.mu.Lock()
	isFailing := t.progress.failure != nil || t.progress.fenced != nil
	t.mu.Unlock()

	if t.options.IsReadOnly || isFailing || t.lagBytes() > maxLagForCopying {
		return errors.New("work on evicted batches waits until uploads to tiered storage have caught up")
	}
	return nil
}
