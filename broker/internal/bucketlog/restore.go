package bucketlog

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
	"github.com/penstockio/penstock/broker/datadir"
	"github.com/penstockio/penstock/broker/internal/tierstore"
)

// Restore says how a data directory is made from an object store.
type Restore struct {
	Store   tierstore.Store
	Path    string // of the directory, which must be empty
	Options datadir.Options

	// AcceptsDamage lets the restore skip damaged or missing objects instead of failing. Their data is lost.
	AcceptsDamage bool

	// Repair repairs the directory before Finish. It is called if AcceptsDamage is set, or if the object store still is as
	// an earlier restore with a repair has left it. It may be nil.
	Repair func() error

	// Finish is called when the directory has its logs as of a time, before anything is written to the object store. If the
	// old broker uploads more meanwhile, Undo has to empty the directory, and Finish is called once more.
	Finish func(asOf time.Time) error
	Undo   func() error
}

// Restored says what a restore has found.
type Restored struct {
	Time       time.Time // all that was acknowledged before is there
	WasStopped bool      // the broker was stopped then, and has not claimed the object store since
	Damage     []error   // what was given up; the directory needs a repair then
}

// Run makes a data directory of evicted segments. It downloads their outlines, and no record. Only then does it fence the
// broker that writes to the object store, so a restore that can't work changes nothing there.
func (r Restore) Run(ctx context.Context, logger *slog.Logger) (Restored, error) {
	b, token := newBucket(r.Store), rand.Text()
	s, damage, err := r.load(ctx, b)
	if err != nil {
		return Restored{}, err
	}
	c, damage, err := r.fill(ctx, b, s, damage, token, logger)
	if err != nil {
		return Restored{}, err
	}

	before, err := b.list(ctx)
	if err != nil {
		return Restored{}, err
	}
	id, own := objectID{epoch: before.nextEpoch(), sequence: 1}, claim{Format: claimFormat, Cluster: s.meta.ClusterUUID, Token: token}
	if err := b.createClaim(ctx, id.epoch, own); err != nil {
		return Restored{}, err
	}

	last, lastDamage, err := r.load(ctx, b)
	if err == nil && last.head.id != s.head.id { // the old broker has uploaded more meanwhile
		if s, err = last, r.Undo(); err == nil {
			c, damage, err = r.fill(ctx, b, s, lastDamage, token, logger)
		}
	}
	if err == nil {
		// This commit is newer than all that the fenced broker may still upload.
		c.id, c.isFinal = id, s.wasStopped(&before) && len(damage) == 0
		err = b.create(ctx, id.name(), [][]byte{c.encode()})
	}
	if err != nil {
		return Restored{}, fmt.Errorf("%w; the old broker is fenced already, so restore again", err)
	}
	return Restored{Time: s.head.time, WasStopped: c.isFinal, Damage: damage}, b.confirmClaim(ctx, id.epoch, own)
}

// fill makes the data directory from a state. It returns the commit that describes it, and adds to what was given up.
func (r Restore) fill(
	ctx context.Context, b bucket, s *state, damage []error, token string, logger *slog.Logger,
) (*commit, []error, error) {
	packs := s.packs
	if r.AcceptsDamage {
		kept, givenUp, err := b.salvage(ctx, packs)
		if err != nil {
			return nil, nil, err
		}
		packs, damage = kept, addDamage(damage, givenUp...)
	}

	meta, repeatsRepair := s.meta, r.Repair != nil && s.awaitsRepair()
	if repeatsRepair {
		meta.AcceptedLossEnd = 0 // otherwise the repair would take its work for done
	}
	if err := meta.WriteRestoredTo(r.Options, r.Path, s.head.time); err != nil {
		return nil, nil, err
	}
	dir, err := datadir.Open(r.Path, r.Options, logger, nil)
	if err != nil {
		return nil, nil, err
	}

	err = addSegments(ctx, b, dir, packs)
	if err == nil {
		err = (&runs{Format: runsFormat, Runs: []run{{Token: token}}}).save(dir)
	}
	meta = dir.Meta
	if err = errors.Join(err, dir.Close()); err != nil {
		return nil, nil, err
	}

	if repeatsRepair || r.Repair != nil && r.AcceptsDamage {
		// The commit keeps the history of its packs, so that the first start uploads what the repair has changed.
		if meta.AcceptedLossEnd, err = r.repair(logger); err != nil {
			return nil, nil, explainFailedRepair(err, damage)
		}
	}
	c := &commit{writer: token, isFull: true, added: packs, isComplete: true, time: s.head.time}
	if c.meta, err = json.Marshal(meta); err != nil {
		return nil, nil, err
	}
	return c, damage, r.Finish(s.head.time)
}

// repair repairs the directory, and returns the position below which it accepts that records are missing.
func (r Restore) repair(logger *slog.Logger) (acceptedLossEnd int64, err error) {
	if err := r.Repair(); err != nil {
		return 0, err
	}
	dir, err := datadir.OpenExisting(r.Path, r.Options, logger)
	if err != nil {
		return 0, err
	}
	return dir.Meta.AcceptedLossEnd, dir.Close()
}

// explainFailedRepair adds to the error of a repair which objects it had to do without.
func explainFailedRepair(err error, damage []error) error {
	if len(damage) == 0 {
		return err
	}
	return fmt.Errorf("%w; the repair had to do without these objects, so put them back or restore a backup: %w",
		err, errors.Join(damage...))
}

// awaitsRepair reports whether a repair has accepted the losses of exactly this log. Its changes are only on the disk of
// that restore until a broker starts there, so another restore has to repeat them.
func (s *state) awaitsRepair() bool {
	return s.meta.AcceptedLossEnd > 0 && s.meta.AcceptedLossEnd == s.packs.ends()[commitlog.StoreMain]
}

// wasStopped reports whether the state is that of a broker which has stopped, and has not been seen since.
func (s *state) wasStopped(l *listing) bool {
	return s.head.isFinal && s.head.id.epoch == l.newestClaim
}

func (r Restore) load(ctx context.Context, b bucket) (*state, []error, error) {
	l, err := b.list(ctx)
	if err != nil {
		return nil, nil, err
	}
	if l.newestClaim > 0 { // a damaged claim is no obstacle
		if c, _ := b.readClaim(ctx, &l); c.Format == leasedClaimFormat {
			return nil, nil, fmt.Errorf("%s is the data directory of penstock sync: use penstock move", b.store.URL())
		}
	}

	s, damage, err := b.loadRestorePoint(ctx, &l)
	if err != nil || r.AcceptsDamage {
		return s, damage, err
	}

	if damage = append(damage, b.missingPacks(&l, s.packs)...); len(damage) > 0 {
		return nil, nil, refuseDamage(damage[0])
	}
	return s, nil, nil
}

func refuseDamage(err error) error {
	return fmt.Errorf("%w; put the object back, or add --repair to give up what depends on it", err)
}

// addSegments adds the segments of packs to a directory, as evicted segments.
func addSegments(ctx context.Context, b bucket, dir *datadir.Dir, packs packSet) error {
	for ofSegment := range packs.bySegment() {
		first := ofSegment[0]
		s := commitlog.Segment{First: first.segment.first, End: ofSegment[len(ofSegment)-1].to}
		err := logOf(dir, first.segment.store).AddEvicted(s, first.segmentEpoch, b.readOutlines(ctx, ofSegment))
		if errors.Is(err, errDamaged) {
			return refuseDamage(err)
		}
		if err != nil {
			return err
		}
	}
	return nil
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
