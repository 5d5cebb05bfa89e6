package group

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// lease tracks how long this worker may act on its assignment.
//
// The coordinator removes a member from the group when it has received nothing from it for a session timeout. The
// member doesn't know when a request was received, only that this was after it had sent the request. So the lease
// lasts for a session timeout from the time at which the last answered request was sent.
//
// It is safe for concurrent use.
type lease struct {
	sessionTimeout   time.Duration
	rebalanceTimeout time.Duration

	mu         sync.Mutex
	state      leaseState
	memberID   string
	generation int32
	renewed    time.Time // when the last request was sent that was answered; zero without a membership

	// awaitedSince is the earliest time at which the coordinator may have begun to wait for this worker to join
	// a rebalance; zero if it doesn't wait. When the rebalance timeout is over, the coordinator removes the
	// worker, whatever it answered to heartbeats until then.
	awaitedSince time.Time
}

// leaseState is how the worker stands to its group.
type leaseState int

const (
	notMember leaseState = iota // no membership; heartbeats would be refused
	joining                     // it has asked to take part in a rebalance, and waits for the other members
	member                      // it takes part in the present generation
)

// heartbeat identifies a heartbeat that was sent.
type heartbeat struct {
	memberID   string
	generation int32
	sent       time.Time
}

// remaining returns how much longer the lease lasts. It is negative without a membership.
func (l *lease) remaining() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.renewed.IsZero() {
		return -1
	}
	return l.sessionTimeout - time.Since(l.renewed)
}

// beginJoin notes that the worker asks to take part in a rebalance. It keeps the membership that it has.
func (l *lease) beginJoin() {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.state = joining
	l.awaitedSince = time.Time{}
}

// joined notes a new generation. sent is when the worker asked to join it.
func (l *lease) joined(memberID string, generation int32, sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.state = member
	l.memberID = memberID
	l.generation = generation
	l.awaitedSince = time.Time{}
	l.renewLocked(sent)
}

// end gives the membership up.
func (l *lease) end() {
	l.mu.Lock()
	defer l.mu.Unlock()

	l.state = notMember
	l.memberID = ""
	l.generation = -1
	l.renewed = time.Time{}
	l.awaitedSince = time.Time{}
}

// renew notes that the coordinator has answered a request that was sent at a certain time.
func (l *lease) renew(sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.renewLocked(sent)
}

func (l *lease) renewLocked(sent time.Time) {
	if sent.After(l.renewed) {
		l.renewed = sent
	}
}

// nextHeartbeat returns the heartbeat to send now. ok is false while the worker has no generation to send one for.
func (l *lease) nextHeartbeat() (h heartbeat, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	h = heartbeat{memberID: l.memberID, generation: l.generation, sent: time.Now()}
	return h, h.memberID != "" && h.generation >= 0
}

// heartbeatAnswered notes how the coordinator answered a heartbeat. It reports whether the answer ends the
// generation: either the worker has to join a rebalance, or it is no member any more.
func (l *lease) heartbeatAnswered(h heartbeat, err error) (endsGeneration bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.memberID != h.memberID || l.generation != h.generation {
		return false // it was for an earlier generation
	}

	switch {
	case err == nil:
		l.renewLocked(h.sent)
		return false

	case errors.Is(err, kerr.RebalanceInProgress) && l.state == joining:
		l.renewLocked(h.sent)
		return false

	case errors.Is(err, kerr.RebalanceInProgress):
		if l.awaitedSince.IsZero() {
			l.awaitedSince = h.sent
			if l.renewed.Before(h.sent) {
				l.awaitedSince = l.renewed // the rebalance began after that request
			}
		}
		if time.Since(l.awaitedSince)+l.sessionTimeout < l.rebalanceTimeout {
			l.renewLocked(h.sent)
		}
		return true

	case isMembershipLost(err):
		return l.state != joining // else the answer to the request to join decides
	}
	return false
}

// isMembershipLost reports whether the coordinator no longer counts the worker as a member.
func isMembershipLost(err error) bool {
	return errors.Is(err, kerr.UnknownMemberID) ||
		errors.Is(err, kerr.IllegalGeneration) ||
		errors.Is(err, kerr.FencedInstanceID)
}

// Lease returns nil while this worker may act on its assignment. Otherwise another worker may have its work.
// It may be called often, and from any goroutine.
func (m *Member) Lease() error {
	if m.lease.remaining() > 0 {
		return nil
	}
	return fmt.Errorf("this worker is no member of group %s, or the group's coordinator has not responded to it for the "+
		"session timeout of %v: another worker may have its work", m.cfg.Group, m.cfg.SessionTimeout)
}
