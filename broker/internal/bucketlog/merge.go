package bucketlog

import (
	"context"
	"errors"

	"github.com/penstockio/penstock/broker/commitlog"
)

const (
	// A pack whose blocks are smaller on average costs its readers many requests.
	goodBlockBytes = 256 << 10

	// maxTrickle is how many small packs may gather at the end of a log.
	maxTrickle = 32
)

// merge replaces small packs by larger ones. The bucket must hold a cut. It reads from the disk, since no segment is
// evicted while it has packs to merge.
func (u *uploader) merge(ctx context.Context, c *cut) error {
	for _, s := range c.segments {
		for {
			small := u.tier.packsToMerge(s.id)
			if len(small) == 0 {
				break
			}

			whole := stretch{s.id, small[0].from, small[len(small)-1].to}
			p, content, err := u.readPack(whole)
			if errors.Is(err, commitlog.ErrGone) {
				break
			}
			if errors.As(err, new(*commitlog.CorruptError)) { // the packs are the better copy
				u.tier.giveUpMerging(s.id)
				break
			}
			if err != nil {
				return err
			}

			merged := &commit{added: []*pack{p}, removed: small.objects(), isComplete: true, time: c.time}
			if err := u.write(ctx, merged, content); err != nil {
				return err
			}
		}
	}
	return nil
}

// packsToMerge returns packs of a segment that are to be uploaded again as one, if there are any.
func (t *Tier) packsToMerge(id segmentID) packSet {
	log := logOf(t.dir, id.store)
	s, exists := log.SegmentOf(id.first)

	t.mu.Lock()
	defer t.mu.Unlock()
	if !exists || log.IsEvicted(id.first) || t.unmergeable[id] {
		return nil
	}
	return t.options.findMerge(t.packs.of(id), s.End)
}

func (t *Tier) giveUpMerging(id segmentID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.unmergeable[id] = true
}

// findMerge returns the first run of small packs that can't grow any more. The packs are those of one segment.
func (o *Options) findMerge(packs packSet, segmentEnd int64) packSet {
	for len(packs) > 0 {
		n := 0
		for n < len(packs) && o.isSmall(packs[n]) && packs[n].to-packs[0].from <= o.PackBytes {
			n++
		}

		canGrow := n == len(packs) && packs[n-1].to < segmentEnd
		switch {
		case canGrow && n >= o.maxTrickle:
			return newestOf(packs)
		case !canGrow && n > 1:
			return packs[:n]
		}
		packs = packs[max(n, 1):]
	}
	return nil
}

func (o *Options) isSmall(p *pack) bool {
	hasSmallBlocks := p.dataSize < p.blocks*goodBlockBytes
	return p.span() < o.PackBytes/2 && (p.span() < o.UploadBytes/2 || hasSmallBlocks)
}

// newestOf leaves out the first packs of a run as long as they are larger than all that follow them. So a byte of a
// trickle is uploaded a few times, and not with each merge.
func newestOf(run packSet) packSet {
	for len(run) > 2 && run[0].span() > run[len(run)-1].to-run[0].to {
		run = run[1:]
	}
	return run
}
