package tiered

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/commitlog"
	"github.com/penstockio/penstock/broker/internal/objstore"
	"github.com/penstockio/penstock/broker/store/datadir"
)

// Restore says how a data directory is made from an object store.
type Restore struct {
	Store   objstore.Store
	Path    string // of the directory, which must be empty
	Options datadir.Options

	// AcceptsDamage gives up what is in damaged or missing objects: the commits after them, or their segments.
	AcceptsDamage bool
}

// Restored says what a restore has found.
type Restored struct {
	Time       time.Time // all that was acknowledged before is there
	WasStopped bool      // the broker was stopped then, and has not claimed the object store since
	Damage     []error   // what was given up; the directory needs a repair then
}

// Run fences the broker that writes to the object store, and makes a data directory of evicted segments. It downloads
// their outlines, and no record. The first start builds the index.
func (r Restore) Run(ctx context.Context, logger *slog.Logger) (_ Restored, err error) {
	b := newBucket(r.Store)
	before, s, _, err := r.load(ctx, b) // nobody is fenced by a restore that can't work
	if err != nil {
		return Restored{}, err
	}

	id := objectID{epoch: before.nextEpoch(), sequence: 1}
	own := claim{Format: claimFormat, Cluster: s.meta.ClusterUUID, Token: rand.Text()}
	if err := b.createClaim(ctx, id.epoch, own); err != nil {
		return Restored{}, err
	}
	_, s, damage, err := r.load(ctx, b)
	if err != nil {
		return Restored{}, err
	}

	if err := s.meta.WriteRestoredTo(r.Options, r.Path, s.head.time); err != nil {
		return Restored{}, err
	}
	dir, err := datadir.Open(r.Path, r.Options, logger, nil)
	if err != nil {
		return Restored{}, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()

	restored := Restored{Time: s.head.time, WasStopped: s.wasStopped(before) && len(damage) == 0, Damage: damage}
	kept, err := r.addSegments(ctx, b, dir, s.packs, &restored)
	if err != nil {
		return Restored{}, err
	}
	if err := (&runs{Format: runsFormat, Runs: []run{{Token: own.Token}}}).save(dir); err != nil {
		return Restored{}, err
	}

	// This commit is newer than all that the fenced broker may still upload.
	c := &commit{id: id, writer: own.Token, isFull: true, added: kept, isComplete: true, time: s.head.time}
	c.isFinal = restored.WasStopped
	if c.meta, err = json.Marshal(dir.Meta); err != nil {
		return Restored{}, err
	}
	if err := b.create(ctx, id.name(), [][]byte{c.encode()}); err != nil {
		return Restored{}, err
	}
	return restored, b.confirmClaim(ctx, id.epoch, own)
}

// wasStopped reports whether the state is that of a broker which has stopped, and has not been seen since.
func (s *state) wasStopped(l *listing) bool {
	return s.head.isFinal && s.head.id.epoch == l.newestClaim
}

func (r Restore) load(ctx context.Context, b bucket) (*listing, *state, []error, error) {
	l, err := b.list(ctx)
	if err != nil {
		return nil, nil, nil, err
	}
	s, damage, err := b.loadRestorePoint(ctx, &l)
	if err != nil || r.AcceptsDamage {
		return &l, s, damage, err
	}

	if damage = append(damage, b.missingPacks(&l, s.packs)...); len(damage) > 0 {
		return nil, nil, nil, refuseDamage(damage[0])
	}
	return &l, s, nil, nil
}

func refuseDamage(err error) error {
	return fmt.Errorf("%w; put the object back, or add --repair to give up what depends on it", err)
}

// addSegments gives a directory the segments of packs, and returns the packs of those that it has not given up.
func (r Restore) addSegments(
	ctx context.Context, b bucket, dir *datadir.Dir, packs packSet, restored *Restored,
) (kept packSet, err error) {
	for ofSegment := range packs.bySegment() {
		first := ofSegment[0]
		s := commitlog.Segment{First: first.segment.first, End: ofSegment[len(ofSegment)-1].to}
		err := logOf(dir, first.segment.store).AddEvicted(s, first.segmentEpoch, b.readOutlines(ctx, ofSegment))

		switch {
		case err == nil:
			kept = append(kept, ofSegment...)
		case !errors.Is(err, errDamaged):
			return nil, err
		case !r.AcceptsDamage:
			return nil, refuseDamage(err)
		default:
			restored.Damage, restored.WasStopped = append(restored.Damage, err), false
		}
	}
	return kept, nil
}

// readOutlines returns the outlines of packs in order. It downloads several at once.
func (b bucket) readOutlines(ctx context.Context, packs packSet) func(func(commitlog.Outline, error) bool) {
	return func(yield func(commitlog.Outline, error) bool) {
		for rest := packs; len(rest) > 0; rest = rest[min(len(rest), maxDownloads):] {
			outlines := make([]commitlog.Outline, min(len(rest), maxDownloads))
			errs := make([]error, len(outlines))
			var downloads sync.WaitGroup
			for i := range outlines {
				downloads.Go(func() { outlines[i], errs[i] = b.readOutline(ctx, rest[i]) })
			}
			downloads.Wait()

			for i := range outlines {
				if !yield(outlines[i], errs[i]) {
					return
				}
			}
		}
	}
}
