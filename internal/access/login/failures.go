package login

import (
	"net/netip"
	"sync"
	"time"

	"github.com/penstockio/penstock/internal/access/admission"
)

// How many wrong passwords an address may send in a minute. The first limit is for one user, so that a script with an old
// password does not lock out everybody behind the same proxy.
const (
	maxFailuresForUser = 10
	maxFailures        = 100
)

// maxCounts is how many counts there can be before attempts that take no check are no longer allowed to add any.
const maxCounts = 50_000

// failures counts the wrong passwords of the last minute.
type failures struct {
	mu      sync.Mutex
	counts  map[failureKey]failureCount
	sweptAt time.Time
}

type failureKey struct {
	network netip.Prefix
	user    string // "": all
}

type failureCount struct {
	n     int
	until time.Time
}

func keysOf(address netip.Addr, user string) (forUser, forAll failureKey) {
	const maxNameBytes = 300 // longer ones belong to no user
	network := admission.NetworkOf(address)
	return failureKey{network, "/" + user[:min(len(user), maxNameBytes)]}, failureKey{network, ""}
}

func (f *failures) add(address netip.Addr, user string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	now := time.Now()
	f.sweep(now)

	forUser, forAll := keysOf(address, user)
	for _, key := range []failureKey{forUser, forAll} {
		count := f.counts[key]
		if !now.Before(count.until) {
			count = failureCount{until: now.Add(time.Minute)}
		}
		count.n++
		f.counts[key] = count
	}
}

// sweep drops the counts that have ended, once a minute. The caller holds the lock.
func (f *failures) sweep(now time.Time) {
	if now.Sub(f.sweptAt) <= time.Minute {
		return
	}

	current := map[failureKey]failureCount{}
	for key, count := range f.counts {
		if now.Before(count.until) {
			current[key] = count
		}
	}
	f.counts, f.sweptAt = current, now
}

// remove lowers the counts that add has raised. It is for a password that has turned out to be right.
func (f *failures) remove(address netip.Addr, user string) {
	f.mu.Lock()
	defer f.mu.Unlock()

	forUser, forAll := keysOf(address, user)
	for _, key := range []failureKey{forUser, forAll} {
		if count := f.counts[key]; count.n > 1 {
			f.counts[key] = failureCount{count.n - 1, count.until}
		} else {
			delete(f.counts, key)
		}
	}
}

// isFull reports whether there are maxCounts counts.
func (f *failures) isFull() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sweep(time.Now())
	return len(f.counts) >= maxCounts
}

// areTooMany reports which of its two limits an address has reached.
func (f *failures) areTooMany(address netip.Addr, user string) (hasReachedForUser, hasReachedForAll bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	reaches := func(key failureKey, limit int) bool {
		return f.counts[key].n >= limit && time.Now().Before(f.counts[key].until)
	}
	forUser, forAll := keysOf(address, user)
	return reaches(forUser, maxFailuresForUser), reaches(forAll, maxFailures)
}
