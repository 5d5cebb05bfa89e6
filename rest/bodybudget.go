package rest

import (
	"sync"

	"golang.org/x/sync/semaphore"

	"github.com/penstockio/penstock/internal/access"
)

// smallBodySize is the size up to which bodies don't count for the budget. So small calls are still served when large
// ones have used it up.
const smallBodySize = 64 << 10

// busyMessage answers calls for which there is no memory.
const busyMessage = "other large requests use all the memory that they may have; try again later"

var (
	// bodies is the memory that large bodies of requests and answers may use together. A client that sends
	// only half a body, or does not read its answer, holds its part until the server's time limits end the call.
	bodies = newBodyBudget(128 << 20)

	// unverifiedBodies is for the calls that come without a login, whose signature can only be checked when the body is there.
	unverifiedBodies = newBodyBudget(2 * maxBodySize)

	// encoders bounds how many answers are encoded at the same time, since their size is only known afterwards.
	encoders = make(chan struct{}, 4)
)

// bodyBudget is an amount of memory that calls share.
type bodyBudget struct {
	size int64
	free *semaphore.Weighted

	mu     sync.Mutex
	byUser map[string]int64
}

func newBodyBudget(size int64) *bodyBudget {
	return &bodyBudget{size: size, free: semaphore.NewWeighted(size), byUser: map[string]int64{}}
}

// reserve takes memory for a body out of the budget, until release is called. If there is not enough, it returns false
// for fits. A body that is larger than the whole budget needs all of it.
func (b *bodyBudget) reserve(size int64) (release func(), fits bool) {
	size = min(size, b.size)
	if size <= smallBodySize {
		return func() {}, true
	}
	if !b.free.TryAcquire(size) {
		return func() {}, false
	}
	return func() { b.free.Release(size) }, true
}

// share returns the most that a caller may hold, who may be nil. It is a quarter, unless the caller may alter the cluster.
func (b *bodyBudget) share(caller *access.Session) (size int64, isLimited bool) {
	return b.size / 4, caller != nil && !caller.IsAllowed(access.Alter, access.Cluster, access.ClusterName)
}

// reserveFor is reserve for a caller, which may be nil. It gets no more than its share.
func (b *bodyBudget) reserveFor(caller *access.Session, size int64) (release func(), fits bool) {
	if size <= smallBodySize {
		return b.reserve(size)
	}
	share, isLimited := b.share(caller)
	if !isLimited {
		return b.reserve(size)
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.byUser[caller.User]+size > share {
		return func() {}, false
	}
	releaseMemory, fits := b.reserve(size)
	if !fits {
		return releaseMemory, false
	}

	b.byUser[caller.User] += size
	return func() {
		releaseMemory()
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.byUser[caller.User] -= size; b.byUser[caller.User] == 0 {
			delete(b.byUser, caller.User)
		}
	}, true
}
