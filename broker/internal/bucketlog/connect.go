package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// connect claims the bucket, and finds out what it has of the logs.
func (u *uploader) connect(ctx context.Context) error {
	// The first look keeps a directory that is not the rightful one from fencing the one that is.
	before, _, err := u.inspect(ctx)
	if err != nil {
		return err
	}
	if err := u.createClaim(ctx, before); err != nil {
		return err
	}

	// Only now can no earlier writer make a commit count any more.
	after, s, err := u.inspect(ctx)
	if err != nil {
		return err
	}
	packs, err := u.adoptPacks(s)
	if err != nil {
		return err
	}

	u.next.sequence = max(u.next.sequence, 1)
	if newest := after.newest(); newest.epoch == u.next.epoch {
		u.next.sequence = max(u.next.sequence, newest.sequence+1)
	}
	u.parent, u.lastFull, u.unsure, u.isConnected = objectID{}, objectID{}, nil, true
	u.tier.beginWith(packs, &after.listing, u.next)
	u.tier.logger.Info("tiered storage is claimed", "url", u.bucket.store.URL(), "epoch", u.next.epoch)
	return nil
}

// inspection is a listing with the tokens of the newest claim and the newest commit, where there are any.
type inspection struct {
	listing
	claimant, writer string
}

// inspect returns what the bucket holds, or an error if this data directory must not write to it. The state is nil if
// there is none, or if it is damaged.
func (u *uploader) inspect(ctx context.Context) (i *inspection, s *state, err error) {
	i = &inspection{}
	if i.listing, err = u.bucket.list(ctx); err != nil {
		return nil, nil, err
	}

	if i.newestClaim > 0 {
		newest, err := u.bucket.readNewestClaim(ctx, &i.listing)
		if err != nil {
			return nil, nil, err
		}
		if err := u.checkOwner(newest); err != nil {
			return nil, nil, err
		}
		i.claimant = newest.Token
	}

	// An upload of this run may have gone into an empty bucket that had taken the place of the claimed one.
	isEmpty := len(i.ids) == 0 || i.newestClaim == 0 && len(i.ids) == 1 && u.unsure != nil && u.unsure.commit.id == i.ids[0]
	if isEmpty {
		if HasEvicted(u.tier.dir) {
			return nil, nil, fmt.Errorf("%s is empty, but records of this broker have left its disk for an object store: "+
				"check broker.tier.url", u.bucket.store.URL())
		}
		return i, nil, nil
	}

	s, err = u.bucket.history(&i.listing).loadState(ctx, i.newest())
	if err == nil && len(s.lost) > 0 {
		err = s.lost[0]
	}
	if errors.Is(err, errDamaged) && i.newestClaim > 0 {
		u.tier.logger.Error("a commit of tiered storage is lost; all that is on the disk is uploaded again", "error", err)
		return i, nil, nil
	}
	if err != nil {
		return nil, nil, err
	}
	i.writer = s.head.writer
	return i, s, u.checkState(s)
}

// checkOwner returns an error unless a claim is one of this data directory.
func (u *uploader) checkOwner(c claim) error {
	if c.Cluster != u.claim.Cluster {
		return fmt.Errorf("%s holds the data of another cluster, so nothing is uploaded: "+
			"get that data with `penstock restore --from`, or give broker.tier.url another prefix", u.bucket.store.URL())
	}
	if u.runs.find(c.Token) == nil {
		return errSuperseded
	}
	return nil
}

// checkState returns an error unless all that a state holds was uploaded from the logs of this data directory.
func (u *uploader) checkState(s *state) error {
	if err := u.checkOwner(claim{Cluster: s.meta.ClusterUUID, Token: s.head.writer}); err != nil {
		return err
	}

	local, uploaded := u.runs.find(s.head.writer).Ends, s.packs.ends()
	if local != nil && (uploaded[0] > local[0] || uploaded[1] > local[1]) {
		return errSuperseded
	}
	return nil
}

// createClaim makes sure that the newest claim is one of this run.
func (u *uploader) createClaim(ctx context.Context, i *inspection) error {
	u.runs.add(u.claim.Token, i.claimant, i.writer)
	if err := u.runs.save(u.tier.dir); err != nil {
		return err
	}

	epoch := i.nextEpoch()
	if i.claimant == u.claim.Token { // an earlier attempt has come so far
		epoch = i.newestClaim
	}
	u.next.epoch = epoch
	return u.bucket.createClaim(ctx, epoch, u.claim)
}

// adoptPacks returns the packs to go on with. Those of evicted segments are known here, should the state have lost them.
func (u *uploader) adoptPacks(s *state) (packSet, error) {
	dir := u.tier.dir
	var packs packSet
	if s != nil {
		packs = slices.Clone(s.packs)
	}
	if s != nil && s.meta.History != dir.Meta.History { // a repair has changed bytes on the disk
		packs = slices.DeleteFunc(packs, func(p *pack) bool { return !logOf(dir, p.segment.store).IsEvicted(p.from) })
	}

	var added []*pack
	var removed []objectID
	for _, segment := range evictedSegments(dir) {
		known := packs.of(segment.id)
		if known.covers(segment.id.first, segment.end) {
			continue
		}

		located, err := locate(dir, segment.id)
		if err != nil {
			return nil, err
		}
		removed = append(removed, known.objects()...)
		for _, p := range located {
			added = append(added, p.pack)
		}
	}
	return packs.with(added, removed), nil
}
