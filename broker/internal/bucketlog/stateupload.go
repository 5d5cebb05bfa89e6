package bucketlog

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/time/rate"
)

// With a lease, the store is the only lasting place of the logs, and readers wait for each upload. So an upload begins as
// soon as somebody waits. But each one is paid for, so after a burst, which is for starts and loads, there is one in each
// hurriedInterval.
const (
	hurriedInterval = 2 * time.Second
	hurriedBurst    = 200

	// Each run downloads all objects, so there should be few.
	leasedMaxChain   = 32
	leasedMaxTrickle = 12
)

func newUploadBudget() *rate.Limiter {
	return rate.NewLimiter(rate.Every(hurriedInterval), hurriedBurst)
}

// Hurry starts the next upload early, because a reader waits for it. It never blocks.
func (t *Tier) Hurry() { t.hurried.Set() }

// awaitUploadTime returns when the next upload is due. The last one has begun at a time.
func (t *Tier) awaitUploadTime(ctx context.Context, last time.Time) {
	poll := time.NewTicker(min(t.options.UploadInterval, maxPollInterval))
	defer poll.Stop()

	isHurried := false
	for time.Since(last) < t.options.UploadInterval && t.lagBytes() < t.options.UploadBytes {
		if isHurried && t.budget.Allow() {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		case <-t.hurried:
			isHurried = true
		}
	}
}

// connectWithLease goes on from the state that the lease has found. The directory must have been downloaded from it.
func (u *uploader) connectWithLease(l *Lease) error {
	var packs packSet
	if l.state != nil {
		packs = l.state.packs
		if l.state.meta.LogUUID != u.tier.dir.Meta.LogUUID {
			return fmt.Errorf("%s holds another data directory than %s", u.bucket.store.URL(), u.tier.dir.Path)
		}
	}

	u.next, u.isConnected = objectID{epoch: l.epoch, sequence: 1}, true
	u.tier.beginWith(packs, &l.listing, u.next)
	return nil
}

// uploadWithLease sends nothing while the lease is in doubt, since the store may have been emptied, and be in use again.
func (t *Tier) uploadWithLease(ctx context.Context, l *Lease, isFinal bool) error {
	err := l.Check()
	if err == nil {
		err = t.uploader.upload(ctx, isFinal)
	}
	if isLossOfClaim(err) {
		l.noteRenewal(time.Time{}, err)
		err = l.Check()
	}

	if ctx.Err() == nil {
		t.noteOutcome(err)
	}
	return err
}

// leasedHealth returns why readers have been waiting for a while, or nil.
func (t *Tier) leasedHealth(l *Lease) error {
	if err := l.Check(); err != nil {
		return err
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if p := &t.progress; p.failure != nil && time.Since(p.failingSince) > l.term.validity() {
		return p.failure
	}
	return nil
}

// closeWithLease ends with a pair of full commits, after which no other object is needed for its commit, and deletes the
// garbage. A short run would otherwise leave that to the next one.
func (t *Tier) closeWithLease(ctx context.Context) error {
	t.uploader.lastFull = objectID{}
	if err := t.upload(ctx, false); err != nil {
		return err
	}
	if err := t.upload(ctx, true); err != nil {
		return err
	}

	var names []string
	for _, id := range t.dueForDeletion(time.Now().Add(t.options.DeleteDelay)) {
		if t.mayDelete(id) {
			names = append(names, id.name())
		}
	}
	return t.bucket.deleteAll(ctx, names)
}
