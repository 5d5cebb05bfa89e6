package herder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/internal/errs"
	"github.com/penstockio/penstock/internal/wait"
	"github.com/penstockio/penstock/runtime/providers"
	"github.com/penstockio/penstock/worker/internal/assign"
	"github.com/penstockio/penstock/worker/internal/group"
)

// membership is what this worker knows of its place in the group. It has these states:
//
//	notJoined  → joined       the first rebalance has ended
//	joined     → rejoining    the coordinator answered that the worker is no member any more
//	joined     → outOfGroup   the coordinator did not answer for a session timeout
//	outOfGroup → rejoining    the broker answers again
//	rejoining  → outOfGroup   the broker is silent again; only if silence was why the worker lost its membership
//	any        → joined       another rebalance has ended
//
// It is safe for concurrent use.
type membership struct {
	mu    sync.Mutex
	state membershipState
	cause error // why the membership was lost, if it was

	// Of the last rebalance, while joined:
	isLeader  bool
	leaderURL string
	owners    map[assign.Unit]string // see group.Assignment

	sharedKeyIDs []string // of the last rebalance, also after the membership was lost; see group.Assignment

	// askBroker returns nil if the broker answers. workerCtx ends when the worker stops.
	askBroker func(context.Context) error
	workerCtx context.Context

	checkStateLease func() error // see Config.CheckStateLease
}

type membershipState int

const (
	notJoined  membershipState = iota // since the worker started
	joined                            // it is a member
	rejoining                         // it is no member, but will be one in a moment
	outOfGroup                        // it is no member, and nobody knows for how long
)

// brokerPatience is how long a call waits for an answer of a broker that has been silent. A broker that is
// just back answers within that time.
const brokerPatience = 5 * time.Second

// pollInterval is the time between two looks at something that is expected to change soon.
const pollInterval = 20 * time.Millisecond

// assigned notes the outcome of a rebalance.
func (m *membership) assigned(a group.Assignment) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.state, m.cause = joined, nil
	m.isLeader, m.leaderURL, m.owners = a.IsLeader, a.LeaderURL, a.Owners
	m.sharedKeyIDs = a.SharedKeyIDs
}

// allHaveKey reports whether every member can open what a keyring seals. Only the leader can tell.
func (m *membership) allHaveKey(keyring *providers.Keyring) bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	ids := keyring.KeyIDs()
	return len(ids) > 0 && slices.Contains(m.sharedKeyIDs, ids[0])
}

// lost notes that the worker is no member any more.
func (m *membership) lost(cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.state, m.cause = outOfGroup, cause
	if isRefusal(cause) {
		m.state = rejoining
	}
	m.isLeader, m.leaderURL, m.owners = false, "", nil
}

// brokerAnswered notes whether the broker has just answered.
func (m *membership) brokerAnswered(answered bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch {
	case m.state == outOfGroup && answered:
		m.state = rejoining
	case m.state == rejoining && !answered && !isRefusal(m.cause):
		m.state = outOfGroup
	}
}

// isRefusal reports whether the coordinator answered that the worker is no member. Then it will answer a
// request to join, too.
func isRefusal(cause error) bool {
	return errors.Is(cause, kerr.UnknownMemberID) || errors.Is(cause, kerr.IllegalGeneration)
}

func (m *membership) get() (state membershipState, cause error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state, m.cause
}

// leader returns the URL of the leader, or "" if this worker leads. After an error of kind [errs.Failed] it makes
// no sense to wait; after other errors the leader will be known soon.
func (m *membership) leader() (url string, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch m.state {
	case notJoined:
		return "", errors.New("this worker has not joined its group yet")
	case rejoining:
		return "", fmt.Errorf("this worker joins its group again: %w", m.cause)
	case outOfGroup:
		return "", outOfGroupError(m.cause)
	}
	if m.isLeader {
		return "", nil
	}
	return m.leaderURL, nil
}

// leads reports whether this worker leads the group.
func (m *membership) leads() bool {
	url, err := m.leader()
	return err == nil && url == ""
}

// owner returns the URL of the worker that runs a unit. Only the leader can tell.
func (m *membership) owner(unit assign.Unit) (url string, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	url, ok = m.owners[unit]
	return url, ok
}

// awaitBroker gives the broker a moment to answer if this worker is out of its group because of its silence. So a
// call succeeds that comes just after the broker is back.
func (m *membership) awaitBroker(ctx context.Context) {
	if state, _ := m.get(); state != outOfGroup {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, brokerPatience)
	defer cancel()
	defer context.AfterFunc(m.workerCtx, cancel)()
	if m.askBroker(ctx) == nil {
		m.brokerAnswered(true)
	}
}

// awaitRejoined waits while the worker is about to become a member again. It returns an error if the worker is out
// of its group for an unknown time, or has still not rejoined when ctx ends. A worker that has never joined has lost
// nothing to wait for, so it passes.
func (m *membership) awaitRejoined(ctx context.Context) error {
	for {
		state, cause := m.get()
		switch state {
		case notJoined, joined:
			return nil
		case outOfGroup:
			return outOfGroupError(cause)
		}
		if m.workerCtx.Err() != nil || !wait.Sleep(ctx, pollInterval) {
			return outOfGroupError(cause)
		}
	}
}

func outOfGroupError(cause error) error {
	return errs.Errorf(errs.Failed,
		"This worker is out of its group, so nothing was changed; try again when /health is healthy: %v", cause)
}

// Leader returns the URL of the worker that writes configurations, or "" if it is this one. After an error of kind
// [errs.Failed] it makes no sense to wait; after other errors the leader will be known soon.
func (m *membership) Leader(ctx context.Context) (url string, err error) {
	if m.checkStateLease != nil {
		if err := m.checkStateLease(); err != nil {
			return "", errs.Errorf(errs.Failed, "Nothing runs until the object store with the data directory is back: %v", err)
		}
	}

	m.awaitBroker(ctx)
	return m.leader()
}

// errStopping is the error of calls that are not done when the worker stops.
var errStopping = errors.New("the worker is shutting down")

// requireLeader returns an error unless this worker leads.
func (m *membership) requireLeader(ctx context.Context) error {
	leaderURL, err := m.Leader(ctx)
	if err != nil {
		return err
	}
	if leaderURL != "" {
		return errs.Errorf(errs.Rebalancing, "the leader is %s", leaderURL)
	}
	return nil
}
