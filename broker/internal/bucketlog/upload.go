package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/tierstore"
)

// maxChain is after how many commits a pair of full ones is written. A start and a restore read all commits since the last.
const maxChain = 256

// uploader writes to the bucket. One goroutine uses it at a time.
type uploader struct {
	tier   *Tier
	bucket bucket
	runs   runs
	claim  claim
	meta   []byte // the content of the file "meta"

	isConnected bool
	next        objectID // of the next object
	parent      objectID // of the last commit that counts
	unsure      *unsure  // the last upload, if it has failed

	lastFull    objectID // the first of the last pair of full commits; zero if the next commit must be full
	lastFullAt  time.Time
	chainLength int

	buffer []byte
}

// unsure is an upload that may have succeeded.
type unsure struct {
	commit *commit
	size   int64
}

// upload makes the bucket hold what is durable now. With isFinal it notes that the broker has stopped.
func (u *uploader) upload(ctx context.Context, isFinal bool) error {
	if !u.isConnected {
		if err := u.connect(ctx); err != nil {
			return err
		}
	}
	if err := u.resolveUnsure(ctx); err != nil {
		return err
	}

	for {
		uploaded := u.tier.options.BeforeCut()
		c := takeCut(u.tier.dir)
		err := u.uploadCut(ctx, &c, isFinal)
		if err == nil {
			uploaded()
		}
		if errors.Is(err, commitlog.ErrGone) {
			continue // a segment was deleted meanwhile, so only a later cut can be complete
		}
		if errors.Is(err, commitlog.ErrEvicted) { // since the bucket was claimed, so its packs have to be adopted
			u.isConnected = false
		}
		if err != nil || isFinal {
			return err
		}
		return u.merge(ctx, &c)
	}
}

func (u *uploader) uploadCut(ctx context.Context, c *cut, isFinal bool) error {
	missing, obsolete := c.compare(u.tier.currentPacks())
	hasChanged := len(missing) > 0 || len(obsolete) > 0 || !u.tier.isRestorable()
	if !hasChanged && !isFinal && !u.isFullCommitDue() {
		if err := u.confirm(ctx); err != nil {
			return err
		}
		u.tier.noteCaughtUp(c)
		return nil
	}

	removed := obsolete.objects()
	for isComplete := false; !isComplete; removed = nil {
		next := &commit{removed: removed, time: c.time}
		var content [][]byte
		if len(missing) > 0 {
			p, packed, err := u.readPack(missing[0])
			if err != nil {
				return err
			}
			next.added, content = []*pack{p}, packed
			if missing[0].from = p.to; p.to == missing[0].to {
				missing = missing[1:]
			}
		}

		isComplete = len(missing) == 0
		next.isComplete, next.isFinal = isComplete, isComplete && isFinal
		if err := u.write(tierstore.WithPace(ctx, u.spreadFor(next, c)), next, content); err != nil {
			return err
		}
	}
	u.tier.noteCaughtUp(c)
	return nil
}

// spreadFor returns over which time the upload of a commit may be spread: half of that in which its data has come. So
// uploads keep up with any rate. One that is behind, or small, is not held back.
func (u *uploader) spreadFor(next *commit, c *cut) time.Duration {
	const (
		slowestPace = 16 << 20 // bytes a second
		maxSpread   = 500 * time.Millisecond
	)
	if !next.isComplete || next.isFinal || len(next.added) == 0 || u.tier.options.Lease != nil {
		return 0
	}
	atSlowestPace := time.Duration(next.added[0].span()) * time.Second / slowestPace
	return min((u.tier.lag()-time.Since(c.time))/2, atSlowestPace, maxSpread)
}

// readPack returns a pack with the beginning of a stretch, for the next object. Its content is valid until the next call.
func (u *uploader) readPack(s stretch) (*pack, [][]byte, error) {
	size := int(min(s.to-s.from, u.tier.options.PackBytes))
	u.buffer = slices.Grow(u.buffer[:0], size)[:size]

	log := logOf(u.tier.dir, s.segment.store)
	outline, frames, err := log.ReadStretch(u.buffer, s.from, s.to)
	if errors.As(err, new(*commitlog.CorruptError)) {
		return nil, nil, fmt.Errorf("%w; stop the broker and run `penstock log verify`", err)
	}
	if err != nil {
		return nil, nil, err
	}

	p, content := newPack(outline, frames)
	p.object, p.segment, p.segmentEpoch = u.next, s.segment, log.EpochAt(s.from)
	if u.tier.options.Lease != nil {
		content = p.compress(content, len(frames))
	}
	return p, content, nil
}

// isFullCommitDue reports whether the next commit has to list all packs. Until one does, the objects since the last one
// are needed for their commits, even if their packs are not.
func (u *uploader) isFullCommitDue() bool {
	holdsGarbage, isChainBroken := u.tier.chainProblems()
	isOld := time.Since(u.lastFullAt) >= u.tier.options.DeleteDelay
	return u.lastFull == objectID{} || u.awaitsSecondFull() || u.chainLength >= u.tier.options.maxChain ||
		isChainBroken || isOld && holdsGarbage
}

// awaitsSecondFull reports whether the last commit is the first of a pair of full ones. Only full commits have the file
// "meta" and the list of older packs, so the loss of a single one would cost the whole bucket.
func (u *uploader) awaitsSecondFull() bool { return u.lastFull != objectID{} && u.lastFull == u.parent }

// write uploads an object with a commit, and with the content of its pack if it has one.
func (u *uploader) write(ctx context.Context, c *commit, content [][]byte) error {
	c.id, c.writer, c.parent = u.next, u.claim.Token, u.parent
	if u.isFullCommitDue() {
		packs, _ := u.tier.currentPacks()
		c.isFull, c.meta, c.added, c.removed = true, u.meta, packs.with(c.added, c.removed), nil
	}
	content = append(content, c.encode())

	u.next.sequence++
	u.unsure = &unsure{c, int64(sizeOf(content))}
	if err := u.bucket.create(ctx, c.id.name(), content); err != nil {
		u.buffer = nil // the request may still be reading it
		return err
	}
	return u.count(ctx)
}

// resolveUnsure finds out whether the last upload has succeeded although it returned an error. If it arrives later still,
// no commit has it as its parent, and it is deleted.
func (u *uploader) resolveUnsure(ctx context.Context) error {
	if u.unsure == nil {
		return nil
	}

	found, err := u.bucket.readCommit(ctx, u.unsure.commit.id, u.unsure.size)
	switch {
	case err == nil && found.writer == u.claim.Token:
		return u.count(ctx)
	case err == nil || errors.Is(err, errDamaged):
		u.unsure = nil
		return nil
	}
	return err
}

// count makes the commit count that was uploaded last (invariant 2).
func (u *uploader) count(ctx context.Context) error {
	if err := u.confirm(ctx); err != nil {
		return err
	}

	c, size := u.unsure.commit, u.unsure.size
	u.chainLength++
	if c.isFull && !u.awaitsSecondFull() {
		u.lastFull, u.lastFullAt, u.chainLength = c.id, time.Now(), 0
	}
	u.parent, u.unsure = c.id, nil
	u.tier.apply(c, size, u.lastFull)
	return nil
}

func (u *uploader) confirm(ctx context.Context) error {
	err := u.bucket.confirmClaim(ctx, u.next.epoch, u.claim)
	if errors.Is(err, errClaimLost) && u.tier.options.Lease == nil {
		u.isConnected = false
		u.tier.noteDisconnected()
	}
	return err
}
