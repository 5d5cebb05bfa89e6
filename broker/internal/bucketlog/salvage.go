package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/penstockio/penstock/broker/commitlog"
)

// minGap is the smallest gap in the main log that a repair can fill: it writes an epoch frame and a pad there.
var minGap = commitlog.FrameSize(len(new(commitlog.EpochRecord).AppendTo(nil))) + commitlog.HeaderSize

// salvage returns the packs from which a directory can be made although objects are lost, and an error for each pack that
// is left out. It downloads all outlines.
//
// A segment has no gaps, so the packs after a gap become a segment of their own. To a repair the gap is a missing segment.
func (b bucket) salvage(ctx context.Context, packs packSet) (kept packSet, damage []error, err error) {
	for _, store := range stores {
		ofLog := slices.DeleteFunc(slices.Clone(packs), func(p *pack) bool { return p.segment.store != store })
		s := salvagedLog{bucket: b}
		for outline, err := range b.readOutlines(ctx, ofLog) {
			if err == nil {
				err = s.add(*ofLog[0], outline)
			}
			if errors.Is(err, errDamaged) {
				damage = append(damage, err)
			} else if err != nil {
				return nil, nil, err
			}
			ofLog = ofLog[1:]
		}

		// Recovery can't cut an incomplete append group off an evicted segment.
		kept = append(kept, s.packs[:s.complete]...)
		for _, p := range s.packs[s.complete:] {
			damage = append(damage, fmt.Errorf("%s: it ends within an append group whose rest is lost", b.url(p.object.name())))
		}
	}
	return kept, damage, nil
}

// salvagedLog gathers the intact packs of one log.
type salvagedLog struct {
	bucket bucket

	packs    packSet
	complete int // the number of packs up to the last one that ends with an append group
}

// add adds the next intact pack. The error wraps errDamaged if it has to be given up all the same.
func (s *salvagedLog) add(p pack, outline commitlog.Outline) error {
	url := s.bucket.url(p.object.name())
	firstEpoch, endsInGroup, err := outline.Edges()
	if err != nil {
		return fmt.Errorf("%s: decoding its outline: %w", url, err)
	}

	last := &pack{}
	if len(s.packs) > 0 {
		last = s.packs[len(s.packs)-1]
	}
	switch gap := p.from - last.to; {
	case gap > 0 && gap < minGap && p.segment.store == commitlog.StoreMain:
		return fmt.Errorf("%s: it follows a gap of %d bytes, which is too small to be filled, so it counts as if %w",
			url, gap, errDamaged)
	case p.from == p.segment.first:
	case gap == 0:
		p.segment, p.segmentEpoch = last.segment, last.segmentEpoch
	default:
		p.segment.first, p.segmentEpoch = p.from, firstEpoch
	}

	if s.packs = append(s.packs, &p); !endsInGroup {
		s.complete = len(s.packs)
	}
	return nil
}
