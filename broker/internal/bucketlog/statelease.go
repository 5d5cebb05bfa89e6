package bucketlog

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/penstockio/penstock/broker/internal/tierstore"
	"github.com/penstockio/penstock/internal/wait"
)

// A claim keeps an earlier broker from changing the bucket, but not from acting on what it has. A pipeline also writes to its
// targets, so it needs a lease: it acts only for a term after it has last shown, by its own clock, that its claim is the newest.
//
// The holder shows that by creating an object with a new name, and then finding no later claim. It deletes such a
// *renewal* once the next one counts, and the last one when it stops. So whoever has made a later claim finds the last
// renewal that counts in the next listing, and waits until it has known of that renewal for longer than a term. No clocks
// are compared.

// DefaultTerm is how long the holder of a lease may act after it has begun a renewal that succeeds.
const DefaultTerm = 30 * time.Second

// term is that time. All others follow from it, so that tests can shorten them together.
type term time.Duration

func (t term) renewalInterval() time.Duration { return time.Duration(t) / 6 }
func (t term) renewalTimeout() time.Duration  { return time.Duration(t) / 6 }
func (t term) retryInterval() time.Duration   { return time.Duration(t) / 30 }
func (t term) standbyInterval() time.Duration { return time.Duration(t) * 2 / 15 }

// validity is the time for which [Lease.Check] succeeds. The holder has the rest of the term to stop its work.
func (t term) validity() time.Duration { return time.Duration(t) / 3 }

// lapse is how long a successor waits. It allows for the requests that the holder has sent at the end of its term.
func (t term) lapse() time.Duration { return time.Duration(t) * 4 / 3 }

// Holder describes the run that holds a lease.
type Holder struct {
	Name    string    `json:"name"`              // for messages
	Address string    `json:"address,omitempty"` // of its REST API
	Since   time.Time `json:"since"`
	KeyID   string    `json:"key_id,omitempty"` // of the key that seals secrets. Without one, that of the holder before is kept

	IsVersioned bool `json:"versioned,omitempty"` // it has found that the store keeps deleted objects
}

// LeaseOptions say how a lease is acquired. The functions may be nil.
type LeaseOptions struct {
	Holder Holder
	Term   time.Duration // 0: DefaultTerm

	// Check is called with the last holder, which is nil if the store has no state, before anything is written. It may be called
	// several times.
	Check func(last *Holder) error

	// OnWait is called when the store has a lease that may still be in force, and OnLive once that has been renewed.
	// After an error of OnLive the lease stays with its holder.
	OnWait func(Holder)
	OnLive func(Holder) error

	// OnKept is called if [Lease.Release] can't delete the renewals of a lease that was in force.
	OnKept func(error)

	// OnVersioned is called if the store keeps deleted objects as versions, unless the last holder has found that too.
	OnVersioned func()
}

// ErrTakenOver is wrapped by the error of a lease that another run has taken.
var ErrTakenOver = errors.New("another run has taken the state over")

// Lease is the right to write to a store, and to act on what it holds. It is safe for concurrent use.
type Lease struct {
	bucket bucket
	term   term
	claim  claim
	epoch  uint32
	onKept func(error)

	listing listing // from when no earlier holder could change the store any more
	state   *state  // of that listing; nil: there is none

	stop     context.CancelFunc
	renewing sync.WaitGroup
	lost     chan struct{}

	// These belong to the goroutine that renews.
	sequence int64     // of the next object
	triedAt  time.Time // when that was first sent; zero if it was not

	mu        sync.Mutex
	renewedAt time.Time
	failure   error    // of the last renewal
	obsolete  []string // the objects to delete, in order
}

// Acquire returns the lease of a store, once no other run can act on it any more. The caller releases it.
func Acquire(ctx context.Context, store tierstore.Store, o LeaseOptions) (*Lease, error) {
	w := newLeaseWatch(newBucket(store), o)
	for {
		before, err := w.awaitLapse(ctx)
		if err != nil {
			return nil, err
		}

		l := &Lease{bucket: w.bucket, term: w.term, epoch: before.nextEpoch(), onKept: o.OnKept, lost: make(chan struct{})}
		holder := o.Holder
		holder.Since, holder.KeyID = time.Now().UTC().Truncate(time.Second), cmp.Or(holder.KeyID, w.holder.KeyID)
		l.claim = claim{Format: leasedClaimFormat, Token: rand.Text(), Holder: &holder}

		wasVersioned := w.holder.IsVersioned
		if err = l.begin(ctx, w); err == nil {
			if holder.IsVersioned && !wasVersioned && o.OnVersioned != nil {
				o.OnVersioned()
			}
			return l, nil
		}
		l.Release()
		if !isLossOfClaim(err) {
			return nil, err
		}
	}
}

func isLossOfClaim(err error) bool {
	return errors.Is(err, errSuperseded) || errors.Is(err, errClaimLost)
}

// begin claims the store, and reads its state.
func (l *Lease) begin(ctx context.Context, w *leaseWatch) (err error) {
	// The renewal comes first, so that a run which loses the race for the claim finds the winner's, and leaves it alone.
	var began time.Time
	if err := l.repeat(ctx, func() (err error) {
		began, err = l.createRenewal(ctx)
		return err
	}); err != nil {
		return err
	}
	l.claim.Holder.IsVersioned = l.bucket.store.KeepsVersions()
	if err := l.repeat(ctx, func() error { return l.bucket.createClaim(ctx, l.epoch, l.claim) }); err != nil {
		return err
	}

	renewing, stop := context.WithCancel(context.WithoutCancel(ctx))
	l.stop = stop
	l.renewing.Go(func() { l.keepRenewing(renewing) })

	if l.listing, err = w.awaitEarlierHolders(ctx, l); err != nil {
		return err
	}
	l.noteRenewal(began, nil) // the listing has no later claim
	if l.listing.isErased {
		if err := l.bucket.finishErasing(ctx, &l.listing); err != nil {
			return err
		}
	}
	if l.state, err = l.bucket.loadWholeState(ctx, &l.listing); err != nil {
		return err
	}

	// Old claims are deleted oldest first. So a holder that finds no claim after its own, and then finds its own, has the newest.
	l.mu.Lock()
	defer l.mu.Unlock()
	l.obsolete = append(l.obsolete, l.listing.renewalsOfOthers(l.claim.Token)...)
	for _, epoch := range l.listing.claims {
		if epoch < l.epoch {
			l.obsolete = append(l.obsolete, claimName(epoch))
		}
	}
	return nil
}

// repeat tries a step a few times. The store does not repeat a conditional write itself.
func (l *Lease) repeat(ctx context.Context, step func() error) (err error) {
	const attempts = 3
	for attempt := 1; ; attempt++ {
		err = step()
		if err == nil || isLossOfClaim(err) || attempt == attempts || !wait.Sleep(ctx, l.term.retryInterval()/10) {
			return err
		}
	}
}

const renewalPrefix = "lease-"

func (l *Lease) renewalName(sequence int64) string {
	return fmt.Sprintf("%s%s-%012d", renewalPrefix, l.claim.Token, sequence)
}

// createRenewal creates the next object, and returns a time before which nobody has seen it.
func (l *Lease) createRenewal(ctx context.Context) (time.Time, error) {
	began := time.Now()
	l.triedAt = cmp.Or(l.triedAt, began)

	err := l.bucket.create(ctx, l.renewalName(l.sequence), [][]byte{{'\n'}})
	if errors.Is(err, fs.ErrExist) { // an earlier attempt has arrived after all
		began, err = l.triedAt, nil
	}
	if err != nil {
		return began, err
	}
	l.sequence, l.triedAt = l.sequence+1, time.Time{}
	return began, nil
}

func (l *Lease) keepRenewing(ctx context.Context) {
	counted := l.sequence - 1 // the newest object whose renewal counts
	for pause := l.term.renewalInterval(); wait.Sleep(ctx, pause); {
		attempt, cancel := context.WithTimeout(ctx, l.term.renewalTimeout())
		began, err := l.renew(attempt, counted)
		if ctx.Err() == nil {
			l.noteRenewal(began, err)
		}

		if pause = l.term.retryInterval(); err == nil {
			counted = l.sequence - 1
			_ = l.deleteObsolete(attempt) // the rest goes after the next renewal
			pause = l.term.renewalInterval() - time.Since(began)
		}
		cancel()
		if isLossOfClaim(err) {
			return
		}
	}
}

// renew makes a new object count. Then those from the one that has counted before are obsolete.
func (l *Lease) renew(ctx context.Context, counted int64) (time.Time, error) {
	began, err := l.createRenewal(ctx)
	if err == nil {
		err = l.bucket.confirmClaim(ctx, l.epoch, l.claim)
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	for sequence := counted; err == nil && sequence < l.sequence-1; sequence++ {
		l.obsolete = append(l.obsolete, l.renewalName(sequence))
	}
	return began, err
}

func (l *Lease) noteRenewal(began time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	switch {
	case wait.IsClosed(l.lost):
	case isLossOfClaim(err):
		l.failure = fmt.Errorf("%w, or %s was emptied", ErrTakenOver, l.bucket.store.URL())
		close(l.lost)
	case err != nil:
		l.failure = err
	case began.After(l.renewedAt):
		l.renewedAt, l.failure = began, nil
	}
}

// deleteObsolete must not be called twice at a time.
func (l *Lease) deleteObsolete(ctx context.Context) error {
	for {
		l.mu.Lock()
		left := l.obsolete
		l.mu.Unlock()
		if len(left) == 0 {
			return nil
		}

		if err := l.bucket.delete(ctx, left[0]); err != nil {
			return err
		}
		l.mu.Lock()
		l.obsolete = l.obsolete[1:]
		l.mu.Unlock()
	}
}

// Check returns nil while the holder may begin work that ends within two thirds of a term.
func (l *Lease) Check() error {
	l.mu.Lock()
	defer l.mu.Unlock()

	switch {
	case wait.IsClosed(l.lost):
		return l.failure
	case time.Since(l.renewedAt) < l.term.validity():
		return nil
	}
	return fmt.Errorf("the lease is not renewed: %w", cmp.Or(l.failure, errors.New(l.bucket.store.URL()+" does not respond")))
}

// Lost returns a channel that is closed when another run has taken the store over.
func (l *Lease) Lost() <-chan struct{} { return l.lost }

// releaseTimeout bounds how long the end of a run waits for the store. After it, the lease lapses by itself.
const releaseTimeout = 5 * time.Second

// Release lets a successor begin at once. The holder must have stopped its work.
func (l *Lease) Release() {
	if l.stop != nil {
		l.stop()
		l.renewing.Wait()
	}
	isInDoubt := l.Check() != nil
	l.mu.Lock()
	l.renewedAt = time.Time{}
	if isInDoubt { // if the store was emptied and is in use again, those names are another run's
		l.obsolete = nil
	}
	l.mu.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), releaseTimeout)
	defer cancel()
	var earlier sync.WaitGroup
	defer earlier.Wait()
	earlier.Go(func() { _ = l.deleteObsolete(ctx) }) // the next run deletes what is left

	left, err := l.bucket.list(ctx)
	if err == nil {
		err = l.bucket.deleteAll(ctx, left.renewalsOf(l.claim.Token))
	}
	if err != nil && !isInDoubt && l.onKept != nil {
		l.onKept(err)
	}
}

// Erase empties the store, and releases the lease. No broker may be using it.
func (l *Lease) Erase(ctx context.Context) error {
	defer l.Release()
	all, err := l.bucket.list(ctx)
	if err != nil {
		return err
	}
	if all.newestClaim != l.epoch {
		return ErrTakenOver
	}

	if err := l.repeat(ctx, func() error { return l.bucket.markErased(ctx) }); err != nil {
		return err
	}
	if err := l.bucket.finishErasing(ctx, &all); err != nil {
		return err
	}

	l.stop()
	l.renewing.Wait()
	l.mu.Lock()
	l.obsolete = append(l.obsolete, claimName(l.epoch))
	l.mu.Unlock()
	return l.deleteObsolete(ctx)
}

// erasedName is that of an object which says that the logs are being deleted. The rest of them is no state.
const erasedName = "erased"

func (b bucket) markErased(ctx context.Context) error {
	if err := b.create(ctx, erasedName, [][]byte{{'\n'}}); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// finishErasing deletes the logs of a listing and then the mark, and removes them from the listing.
func (b bucket) finishErasing(ctx context.Context, l *listing) error {
	names := make([]string, len(l.ids))
	for i, id := range l.ids {
		names[i] = id.name()
	}
	if err := b.deleteAll(ctx, names); err != nil {
		return err
	}

	l.ids, l.sizes, l.isErased = nil, map[objectID]int64{}, false
	return b.delete(ctx, erasedName)
}
