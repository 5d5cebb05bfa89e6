package bucketlog

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"log/slog"

	"golang.org/x/sync/errgroup"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/tierstore"
)

// Download makes an empty folder the data directory that the store holds. Unlike after a [Restore], all records are on
// the disk, and the leader epoch stays, since nobody has read a record that the store lacks. The folder stays empty if
// the store has no state.
func (l *Lease) Download(ctx context.Context, path string, o datadir.Options) error {
	if l.state == nil {
		return nil
	}
	return l.bucket.download(ctx, l.state, path, o)
}

// HasState reports whether the store held a data directory when the lease was acquired.
func (l *Lease) HasState() bool { return l.state != nil }

// LacksObject reports whether an error is about a missing or damaged object. During a [Copy], the holder may have just
// replaced it.
func LacksObject(err error) bool { return errors.Is(err, errDamaged) }

// Copy is like [Lease.Download] without a lease, and changes nothing in the store. It first calls check, as [Acquire]
// does. It returns the run that has not released the lease, or nil.
func Copy(
	ctx context.Context, store tierstore.Store, path string, o datadir.Options, check func(last *Holder) error,
) (*Holder, error) {
	w := newLeaseWatch(newBucket(store), LeaseOptions{Check: check})
	l, err := w.bucket.list(ctx)
	if err != nil {
		return nil, err
	}
	if err := w.readHolder(ctx, &l); err != nil {
		return nil, err
	}
	isReleased, err := w.judge(&l)
	if err != nil {
		return nil, err
	}

	s, err := w.bucket.loadWholeState(ctx, &l)
	if s != nil {
		err = w.bucket.download(ctx, s, path, o)
	}
	if isReleased {
		return nil, err
	}
	return &w.holder, err
}

// loadWholeState returns the newest state of a listing, nil if no upload was ever complete, and an error if an object is lost.
func (b bucket) loadWholeState(ctx context.Context, l *listing) (*state, error) {
	if len(l.ids) == 0 || l.isErased {
		return nil, nil
	}
	s, damage, err := b.loadRestorePoint(ctx, l)
	if errors.Is(err, errFirstUpload) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if damage = append(damage, b.missingPacks(l, s.packs)...); len(damage) > 0 {
		return nil, explainLoss(damage[0])
	}
	return s, nil
}

func explainLoss(err error) error {
	return fmt.Errorf("%w. Put the object back. Otherwise empty the prefix, and run penstock sync with --adopt", err)
}

func (b bucket) download(ctx context.Context, s *state, path string, o datadir.Options) error {
	if err := s.meta.WriteContinued(o, path); err != nil {
		return err
	}
	dir, err := datadir.Open(path, o, slog.New(slog.DiscardHandler), nil)
	if err != nil {
		return err
	}

	next, stop := iter.Pull2(b.readStretches(ctx, s.packs))
	defer stop()
	for ofSegment := range s.packs.bySegment() {
		first, end := ofSegment[0], ofSegment[len(ofSegment)-1].to
		stretches := func(yield func(commitlog.Stretch, error) bool) {
			for range ofSegment {
				if stretch, err, _ := next(); !yield(stretch, err) {
					return
				}
			}
		}

		segment, isLast := commitlog.Segment{First: first.segment.first, End: end}, end == s.packs.ends()[first.segment.store]
		if err = logOf(dir, first.segment.store).AddSegment(segment, first.segmentEpoch, isLast, stretches); err != nil {
			break
		}
	}

	if errors.Is(err, errDamaged) {
		err = explainLoss(err)
	}
	return errors.Join(err, dir.Close())
}

// maxDownloadBytes bounds the packs that readStretches has in memory, unless one alone is larger.
const maxDownloadBytes = 32 << 20

// readStretches returns the content of packs in order. It downloads several at once.
func (b bucket) readStretches(ctx context.Context, packs packSet) iter.Seq2[commitlog.Stretch, error] {
	return func(yield func(commitlog.Stretch, error) bool) {
		for len(packs) > 0 {
			count := 1
			for count < min(len(packs), 2*maxDownloads) && packs[:count+1].size() <= maxDownloadBytes {
				count++
			}

			stretches := make([]commitlog.Stretch, count)
			downloads, ctx := errgroup.WithContext(ctx)
			for i, p := range packs[:count] {
				downloads.Go(func() (err error) {
					stretches[i], err = b.readStretch(ctx, p)
					return err
				})
			}
			if err := downloads.Wait(); err != nil {
				yield(commitlog.Stretch{}, err)
				return
			}

			for _, stretch := range stretches {
				if !yield(stretch, nil) {
					return
				}
			}
			packs = packs[count:]
		}
	}
}

// readStretch downloads and checks a pack with one request.
func (b bucket) readStretch(ctx context.Context, p *pack) (commitlog.Stretch, error) {
	stored := make([]byte, p.storedSize())
	if err := b.readAt(ctx, p.object.name(), stored, 0); err != nil {
		return commitlog.Stretch{}, err
	}
	content, ok := p.decompress(stored)
	if !ok {
		return commitlog.Stretch{}, b.wrongChecksum(p)
	}

	index, data := content[:p.indexSize()], content[p.indexSize():]
	if crc32.Checksum(index, castagnoli) != p.indexCRC || crc32.Checksum(data, castagnoli) != p.dataCRC {
		return commitlog.Stretch{}, b.wrongChecksum(p)
	}
	outline := commitlog.Outline{From: p.from, To: p.to, Frames: index[p.directorySize:]}
	return commitlog.Stretch{Outline: outline, Batches: data}, nil
}
