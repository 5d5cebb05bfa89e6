package tiered

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"

	"github.com/penstockio/penstock/broker/store/datadir"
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
	chain []objectID // of the commits that were read, from the full one to head
}

// loadState returns the state after the commit of an object. The error wraps errDamaged if a commit is lost.
func (b bucket) loadState(ctx context.Context, l *listing, id objectID) (*state, error) {
	var commits []*commit
	for len(commits) == 0 || !commits[len(commits)-1].isFull {
		c, err := b.readCommit(ctx, id, l.sizes[id])
		if err != nil {
			return nil, err
		}
		commits, id = append(commits, c), c.parent
	}

	s := &state{head: commits[0]}
	for _, c := range slices.Backward(commits) {
		s.packs, s.chain = s.packs.with(c.added, c.removed), append(s.chain, c.id)
	}
	if err := json.Unmarshal(commits[len(commits)-1].meta, &s.meta); err != nil {
		return nil, fmt.Errorf("%s: decoding the file meta in it: %w", b.url(s.chain[0].name()), err)
	}
	return s, nil
}

// loadRestorePoint returns the state after the newest complete commit that has not lost a commit before it. damage is
// what has made later ones unusable.
func (b bucket) loadRestorePoint(ctx context.Context, l *listing) (s *state, damage []error, err error) {
	for _, id := range slices.Backward(l.ids) {
		c, err := b.readCommit(ctx, id, l.sizes[id])
		if err == nil && !c.isComplete {
			continue
		}
		if err == nil {
			s, err = b.loadState(ctx, l, id)
		}
		if !errors.Is(err, errDamaged) {
			return s, damage, err
		}

		if !slices.ContainsFunc(damage, func(known error) bool { return known.Error() == err.Error() }) {
			damage = append(damage, err)
		}
	}

	if len(l.ids) == 0 {
		return nil, nil, fmt.Errorf("%s holds no data of a broker: check the URL", b.store.URL())
	}
	if len(damage) > 0 {
		return nil, nil, fmt.Errorf("%s holds no intact state of a broker: %w", b.store.URL(), damage[0])
	}
	return nil, nil, fmt.Errorf("the first upload to %s is not complete", b.store.URL())
}
