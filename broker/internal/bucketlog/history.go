package bucketlog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
)

// packSet holds packs that don't overlap, in the order of log and position. It is never changed, only replaced.
type packSet []*pack

// with returns the set after a change.
func (s packSet) with(added []*pack, removed []objectID) packSet {
	isRemoved := map[objectID]bool{}
	for _, id := range removed {
		isRemoved[id] = true
	}
	changed := make(packSet, 0, len(s)+len(added))
	for _, p := range s {
		if !isRemoved[p.object] {
			changed = append(changed, p)
		}
	}

	if len(added) == 1 {
		i, _ := slices.BinarySearchFunc(changed, added[0], comparePacks)
		return slices.Insert(changed, i, added[0])
	}
	changed = append(changed, added...)
	slices.SortFunc(changed, comparePacks)
	return changed
}

// of returns the packs of a segment.
func (s packSet) of(id segmentID) packSet {
	from, _ := slices.BinarySearchFunc(s, &pack{segment: id, from: id.first}, comparePacks)
	rest := s[from:]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].segment != id })]
}

// bySegment returns the packs of one segment after the other.
func (s packSet) bySegment() iter.Seq[packSet] {
	return func(yield func(packSet) bool) {
		for len(s) > 0 {
			packs := s.of(s[0].segment)
			if len(packs) == 0 || !yield(packs) {
				return
			}
			s = s[len(packs):]
		}
	}
}

// covers reports whether the packs are the positions from one to another, without a gap.
func (s packSet) covers(from, to int64) bool {
	for _, p := range s {
		if p.from != from {
			return false
		}
		from = p.to
	}
	return from == to
}

func (s packSet) ends() (e ends) {
	for _, p := range s {
		e[p.segment.store] = p.to
	}
	return e
}

func (s packSet) objects() []objectID {
	ids := make([]objectID, len(s))
	for i, p := range s {
		ids[i] = p.object
	}
	return ids
}

func (s packSet) size() (size int64) {
	for _, p := range s {
		size += p.size()
	}
	return size
}

// state is what the bucket holds after a commit.
type state struct {
	head  *commit
	packs packSet
	meta  datadir.Meta

	// lost has an error for each commit that was skipped. The packs may have gaps then, and some that were removed.
	lost []error

	// mayEndEarly is true if a lost commit may have had the end of the main log. The cold log could be ahead of it then.
	mayEndEarly bool
}

// history reads the commits of a listing, each of them once.
type history struct {
	bucket  bucket
	listing *listing
	commits map[objectID]*commit
}

func (b bucket) history(l *listing) history { return history{b, l, map[objectID]*commit{}} }

func (h history) read(ctx context.Context, id objectID) (c *commit, err error) {
	if h.commits[id] == nil {
		h.commits[id], err = h.bucket.readCommit(ctx, id, h.listing.sizes[id])
	}
	return h.commits[id], err
}

// chainTo returns the commits from a full one to that of an object. In the place of a lost commit it takes the object
// before it, but only within the epoch: another one may have other bytes at the same positions. The error wraps errDamaged
// if that leads to no full commit.
func (h history) chainTo(ctx context.Context, head objectID) (chain []*commit, lost []error, err error) {
	for id := head; ; {
		c, err := h.read(ctx, id)
		if err == nil {
			if chain, id = append(chain, c), c.parent; c.isFull {
				slices.Reverse(chain)
				return chain, lost, nil
			}
			continue
		}
		if !errors.Is(err, errDamaged) || id == head {
			return nil, nil, err
		}

		lost = append(lost, err)
		if id = h.listing.before(id); id.epoch != head.epoch {
			return nil, nil, lost[0]
		}
	}
}

// loadState returns the state after the commit of an object. See chainTo for lost commits.
func (h history) loadState(ctx context.Context, id objectID) (*state, error) {
	chain, lost, err := h.chainTo(ctx, id)
	if err != nil {
		return nil, err
	}

	full := chain[0]
	s := &state{head: full, packs: packSet{}.with(full.added, nil), lost: lost}
	for _, c := range chain[1:] {
		s.apply(c)
	}
	if err := json.Unmarshal(full.meta, &s.meta); err != nil {
		return nil, fmt.Errorf("%s: decoding the file meta in it: %w", h.bucket.url(full.id.name()), err)
	}
	return s, nil
}

// apply makes a commit the head. It must not be a full one.
func (s *state) apply(c *commit) {
	if len(s.lost) == 0 {
		s.head, s.packs = c, s.packs.with(c.added, c.removed)
		return
	}

	// A pack also replaces those that it overlaps, since the commit that has removed them may be lost.
	removed := slices.Clone(c.removed)
	for _, added := range c.added {
		for _, p := range s.packs.of(added.segment) {
			if p.from < added.to && added.from < p.to {
				removed = append(removed, p.object)
			}
		}
	}
	packs := s.packs.with(c.added, removed)

	hasGrown := packs.ends()[commitlog.StoreMain] > s.packs.ends()[commitlog.StoreMain]
	followsLoss := c.parent != s.head.id
	s.head, s.packs, s.mayEndEarly = c, packs, (s.mayEndEarly || followsLoss) && !hasGrown
}

// loadRestorePoint returns the state after the newest complete commit that can be restored. damage has the lost commits
// that it skips, and those that have made later states unusable.
func (b bucket) loadRestorePoint(ctx context.Context, l *listing) (s *state, damage []error, err error) {
	h := b.history(l)
	for _, id := range slices.Backward(l.ids) {
		c, err := h.read(ctx, id)
		if err == nil && !c.isComplete {
			continue
		}
		if err == nil {
			s, err = h.loadState(ctx, id)
		}

		switch {
		case errors.Is(err, errDamaged):
			damage = addDamage(damage, err)
		case err != nil:
			return nil, nil, err
		default:
			if damage = addDamage(damage, s.lost...); !s.mayEndEarly {
				return s, damage, nil
			}
		}
	}

	if len(l.ids) == 0 {
		return nil, nil, fmt.Errorf("%s holds no data of a broker: check the URL", b.store.URL())
	}
	if len(damage) > 0 {
		return nil, nil, fmt.Errorf("%s holds no intact state of a broker: %w; put the object back, or restore a backup",
			b.store.URL(), damage[0])
	}
	return nil, nil, fmt.Errorf("the first upload to %s is %w", b.store.URL(), errFirstUpload)
}

var errFirstUpload = errors.New("not complete")

// addDamage appends the errors that are not there yet.
func addDamage(damage []error, found ...error) []error {
	for _, err := range found {
		if !slices.ContainsFunc(damage, func(known error) bool { return known.Error() == err.Error() }) {
			damage = append(damage, err)
		}
	}
	return damage
}
