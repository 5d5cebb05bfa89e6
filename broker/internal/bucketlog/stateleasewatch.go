package bucketlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/broker/internal/tierstore"
	"github.com/penstockio/penstock/internal/wait"
)

// leaseWatch finds out from listings whether another run may still act on a store.
type leaseWatch struct {
	bucket  bucket
	options LeaseOptions
	term    term

	knownSince map[string]time.Time // of the renewals in the last listing; nil before the first
	epoch      uint32               // of the newest claim that was read
	holder     Holder               // of that claim, or the zero value if the store has no state
	isWaiting  bool
	isLive     bool // a renewal has appeared
}

func newLeaseWatch(b bucket, o LeaseOptions) *leaseWatch {
	return &leaseWatch{bucket: b, options: o, term: term(cmp.Or(o.Term, DefaultTerm))}
}

// awaitLapse returns a listing in which all renewals have lapsed. After the first listing it waits out failures of the store.
func (w *leaseWatch) awaitLapse(ctx context.Context) (listing, error) {
	for {
		l, err := w.bucket.list(ctx)
		if err == nil {
			err = w.readHolder(ctx, &l)
		}
		if err != nil && (!w.isLive || errors.Is(err, errNotLeased)) {
			return l, err
		}

		if err == nil {
			if hasLapsed, err := w.judge(&l); hasLapsed || err != nil {
				return l, err
			}
		}

		pause := w.term.retryInterval()
		if w.isLive {
			pause = w.term.standbyInterval()
		}
		if !wait.Sleep(ctx, pause) {
			return l, ctx.Err()
		}
	}
}

var errNotLeased = errors.New("it is the tiered storage of a broker, or was written by a newer version")

// readHolder reads the newest claim of a listing, unless it has done so before.
func (w *leaseWatch) readHolder(ctx context.Context, l *listing) error {
	if l.newestClaim == 0 || l.newestClaim == w.epoch {
		return nil
	}

	newest, err := w.bucket.readClaim(ctx, l)
	if err != nil {
		return err
	}
	if newest.Format != leasedClaimFormat || newest.Holder == nil {
		return fmt.Errorf("%s can't be used: %w. Choose another prefix", w.bucket.store.URL(), errNotLeased)
	}
	w.epoch, w.holder = l.newestClaim, *newest.Holder
	return nil
}

// judge reports whether the renewals of a listing have lapsed, and calls the functions of the options.
func (w *leaseWatch) judge(l *listing) (hasLapsed bool, err error) {
	last := &w.holder
	if (len(l.ids) == 0 || l.isErased) && len(l.renewals) == 0 {
		last, w.epoch, w.holder = nil, 0, Holder{}
	}
	if check := w.options.Check; check != nil {
		if err := check(last); err != nil {
			return false, err
		}
	}

	hasLapsed, hasNew := w.note(l.renewals)
	if !hasLapsed && !w.isWaiting && w.options.OnWait != nil {
		w.options.OnWait(w.holder)
	}
	if hasNew && !w.isLive && w.options.OnLive != nil {
		err = w.options.OnLive(w.holder)
	}
	w.isWaiting, w.isLive = w.isWaiting || !hasLapsed, w.isLive || hasNew
	return hasLapsed, err
}

// note records when each renewal of a fresh listing was first seen. It reports whether all renewals have lapsed, and whether a
// renewal has appeared since the listing before.
func (w *leaseWatch) note(renewals []string) (hasLapsed, hasNew bool) {
	now, known := time.Now(), make(map[string]time.Time, len(renewals))
	hasLapsed = true
	for _, name := range renewals {
		since, isKnown := w.knownSince[name]
		if !isKnown {
			since, hasNew = now, hasNew || w.knownSince != nil
		}
		known[name], hasLapsed = since, hasLapsed && now.Sub(since) >= w.term.lapse()
	}
	w.knownSince = known
	return hasLapsed, hasNew
}

// awaitEarlierHolders is called after a lease has made its claim. It returns a listing in which that claim is the newest, and the
// renewals of all others have lapsed. It only has to wait if one was made between the last listing and the claim.
func (w *leaseWatch) awaitEarlierHolders(ctx context.Context, own *Lease) (listing, error) {
	for {
		l, err := w.bucket.list(ctx)
		if err != nil {
			return l, err
		}
		if l.newestClaim != own.epoch {
			return l, errSuperseded
		}

		if hasLapsed, _ := w.note(l.renewalsOfOthers(own.claim.Token)); hasLapsed {
			return l, nil
		}
		if !wait.Sleep(ctx, w.term.retryInterval()) {
			return l, ctx.Err()
		}
	}
}

func (l *listing) renewalsOf(token string) []string {
	return slices.DeleteFunc(slices.Clone(l.renewals), func(name string) bool { return !isRenewalOf(token, name) })
}

func (l *listing) renewalsOfOthers(token string) []string {
	return slices.DeleteFunc(slices.Clone(l.renewals), func(name string) bool { return isRenewalOf(token, name) })
}

func isRenewalOf(token, name string) bool { return strings.HasPrefix(name, renewalPrefix+token+"-") }

// LiveHolder returns the run that renews the lease of a store, or nil. It changes nothing. It takes a sixth of a term to
// find a live run, and more than a term to tell that one is dead. A term of 0 is the default.
func LiveHolder(ctx context.Context, store tierstore.Store, term time.Duration) (live *Holder, err error) {
	errFound := errors.New("found")
	w := newLeaseWatch(newBucket(store), LeaseOptions{Term: term, OnLive: func(h Holder) error {
		live = &h
		return errFound
	}})
	if _, err := w.awaitLapse(ctx); !errors.Is(err, errFound) {
		return nil, err
	}
	return live, nil
}
