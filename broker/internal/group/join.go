package group

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Client is the client that sends a request.
type Client struct {
	ID        string
	Host      string
	InProcess bool // it runs inside the broker's process
}

// JoinRequest is a JoinGroup request.
type JoinRequest struct {
	User             string // empty for a super user; see shares.go
	Group            string
	MemberID         string // empty if the client has none yet
	InstanceID       string // group.instance.id, empty for a dynamic member
	ProtocolType     string
	Protocols        []Protocol
	SessionTimeout   time.Duration
	RebalanceTimeout time.Duration
	Client           Client

	RequiresKnownMemberID      bool // the client understands MEMBER_ID_REQUIRED, and joins with the id it gets (KIP-394)
	SupportsSkippingAssignment bool // the client understands JoinResult.SkipAssignment (KIP-814)

	// OnHandled is called when the group has refused the request, or counts its memory itself. It may be nil.
	OnHandled func()
}

// JoinResult is the answer to a JoinGroup request.
type JoinResult struct {
	Err            error
	Generation     int32
	ProtocolType   string
	Protocol       string
	LeaderID       string
	MemberID       string
	SkipAssignment bool           // the leader need not compute assignments
	Members        []JoinedMember // set for the leader alone
}

// JoinedMember is a member as the leader sees it.
type JoinedMember struct {
	ID         string
	InstanceID string
	Metadata   []byte
}

// Join adds a member to a group, and waits until the group's next generation begins or ctx ends. It returns at once if
// no new generation is needed, for example because a member has only lost the answer to its last request. If ctx ends,
// the member stays in the group until its session ends.
func (c *Coordinator) Join(ctx context.Context, r JoinRequest) JoinResult {
	reply, canceled := c.join(r), JoinResult{Err: kerr.CoordinatorNotAvailable, MemberID: r.MemberID}
	if r.OnHandled != nil {
		r.OnHandled()
	}
	return waitForReply(ctx, reply, canceled)
}

// waitForReply returns the reply to a request, or canceled if ctx ends before there is one.
func waitForReply[T any](ctx context.Context, reply <-chan T, canceled T) T {
	select { // a reply that is there already counts even if ctx has ended
	case r := <-reply:
		return r
	default:
	}

	select {
	case r := <-reply:
		return r
	case <-ctx.Done():
		return canceled
	}
}

// replyNow returns a channel that contains a reply.
func replyNow[T any](r T) <-chan T {
	reply := make(chan T, 1)
	reply <- r
	return reply
}

func refuseJoin(r JoinRequest, err error) <-chan JoinResult {
	return replyNow(JoinResult{Err: err, MemberID: r.MemberID})
}

// join handles a JoinGroup request. The channel that it returns receives the result, perhaps much later.
func (c *Coordinator) join(r JoinRequest) <-chan JoinResult {
	if err := r.check(); err != nil {
		return refuseJoin(r, err)
	}
	if r.SessionTimeout < c.cfg.MinSessionTimeout || r.SessionTimeout > c.cfg.MaxSessionTimeout {
		return refuseJoin(r, fmt.Errorf("session timeout %s, want %s to %s: %w",
			r.SessionTimeout, c.cfg.MinSessionTimeout, c.cfg.MaxSessionTimeout, kerr.InvalidSessionTimeout))
	}

	var g *group
	if r.MemberID == "" {
		g = c.lockOrCreateGroup(r.Group)
	} else if g = c.lockGroup(r.Group); g == nil {
		return refuseJoin(r, kerr.UnknownMemberID)
	}
	defer g.removeIfUnusedAndUnlock()

	if err := g.checkJoin(r); err != nil {
		return refuseJoin(r, err)
	}
	g.lastJoiner = r.User
	if r.MemberID != "" {
		return g.joinWithMemberID(r)
	}
	if id := g.staticMembers[r.InstanceID]; r.InstanceID != "" && id != "" {
		return g.replaceStaticMember(g.members[id], r)
	}
	return g.joinNewMember(r)
}

// checkJoin returns an error if the group can't accept the request, be it from a new member or a known one.
func (g *group) checkJoin(r JoinRequest) error {
	if g.coordinator.isClosed() {
		return kerr.CoordinatorNotAvailable
	}
	if err := g.coordinator.writeRates.check(r.User); err != nil {
		return err
	}
	if g.occupants != nil {
		return fmt.Errorf("group %q has classic consumers of RocketMQ: %w", g.id, kerr.InconsistentGroupProtocol)
	}
	if !g.supportsProtocols(r.ProtocolType, r.Protocols) {
		return fmt.Errorf("group %q has protocol type %q, and no protocol that all members and this client support: %w",
			g.id, g.protocolType, kerr.InconsistentGroupProtocol)
	}

	existing := g.members[r.MemberID]
	if r.MemberID == "" && r.InstanceID != "" {
		existing = g.members[g.staticMembers[r.InstanceID]]
	}
	added := r.memory()
	if existing != nil {
		added -= existing.memoryWithoutAssignment() // a static member that comes back keeps its assignment
	}
	g.claim(r.User)
	return g.checkMemberMemory(added)
}

// joinNewMember handles a client that has no member id yet. If the client supports it, it only gets an id now, and
// joins with that id in its next request. Without this, a client that repeats its first request after a timeout would
// become another member each time.
func (g *group) joinNewMember(r JoinRequest) <-chan JoinResult {
	size, maxSize := len(g.members)+len(g.pendingMembers), g.coordinator.cfg.MaxSize
	if size >= maxSize {
		return refuseJoin(r, fmt.Errorf("group %q has %d members or clients about to join, group.max.size is %d: %w",
			g.id, size, maxSize, kerr.GroupMaxSizeReached))
	}

	id := newMemberID(r.Client.ID, r.InstanceID)
	if r.RequiresKnownMemberID && r.InstanceID == "" {
		g.addPendingMember(id, r.SessionTimeout)
		return replyNow(JoinResult{Err: kerr.MemberIDRequired, MemberID: id})
	}
	return g.addNewMember(id, r)
}

// addNewMember adds a member, which waits for the next generation.
func (g *group) addNewMember(id string, r JoinRequest) <-chan JoinResult {
	m := newMember(id, r)
	m.isNew = true
	reply := m.awaitJoin()
	g.addMember(m)
	if g.initialDelay != nil {
		g.initialDelay.hasNewMembers = true
	}

	// The session with the member's own timeout begins when this request is answered.
	g.startSession(m, newMemberJoinTimeout)
	g.rebalance("member " + id + " joined")
	return reply
}

// joinWithMemberID handles a client that has a member id. It starts a rebalance only if the request changes something,
// or if the leader asks for it by joining a stable group again.
func (g *group) joinWithMemberID(r JoinRequest) <-chan JoinResult {
	if r.InstanceID == "" && g.removePendingMember(r.MemberID) {
		return g.addNewMember(r.MemberID, r)
	}

	m, err := g.findMember(r.MemberID, r.InstanceID)
	if err != nil {
		return refuseJoin(r, err)
	}
	isUnchanged := m.hasProtocols(r.Protocols)
	switch g.state {
	case PreparingRebalance:
		return g.updateMember(m, r)
	case CompletingRebalance:
		if isUnchanged { // the member has joined this generation, but has probably lost the answer
			return replyNow(g.joinResult(m))
		}
	case Stable:
		if isUnchanged && m.id != g.leaderID {
			return replyNow(g.joinResult(m))
		}
	default:
		return refuseJoin(r, kerr.UnknownMemberID)
	}

	reply := g.updateMember(m, r)
	g.rebalance("member " + m.id + " joined again with other protocols, or is the leader")
	return reply
}

// updateMember updates a member that joins again, and lets it wait for the next generation.
func (g *group) updateMember(m *member, r JoinRequest) <-chan JoinResult {
	m.update(r)
	g.countMemory(m)
	reply := m.awaitJoin()
	g.maybeCompleteJoin()
	return reply
}

// replaceStaticMember handles a client without a member id whose group.instance.id belongs to a member. Usually it is
// the same client after a restart. It takes the place of that member. If the group is stable and need not change its
// protocol, the client also takes over the assignment, without a rebalance (KIP-345).
func (g *group) replaceStaticMember(old *member, r JoinRequest) <-chan JoinResult {
	wasLeader := g.leaderID == old.id
	m := newMember(newMemberID(r.Client.ID, r.InstanceID), r)
	m.assignment = old.assignment
	g.swapMember(old, m)
	g.restartSession(m)

	if g.state != Stable || g.selectProtocol() != g.protocol {
		reply := m.awaitJoin()
		g.rebalance("static member " + r.InstanceID + " came back")
		return reply
	}

	result := g.joinResult(m)
	if wasLeader && r.SupportsSkippingAssignment {
		result.SkipAssignment = true
	} else if wasLeader {
		// An older client would compute assignments if it knew that it is the leader.
		result.LeaderID, result.Members = old.id, nil
	}

	pending := g.appendRecord()
	reply := make(chan JoinResult, 1)
	go func() { // ends soon, because every append does
		if err := pending.Wait(); err != nil {
			result = JoinResult{Err: err, MemberID: m.id, Generation: result.Generation}
		}
		reply <- result
	}()
	return reply
}

// swapMember replaces a static member by a new one with the same group.instance.id. The old one is fenced.
func (g *group) swapMember(old, replacement *member) {
	old.refuse(kerr.FencedInstanceID)
	g.uncountMemory(old)
	delete(g.members, old.id)

	g.members[replacement.id] = replacement
	g.staticMembers[replacement.instanceID] = replacement.id
	g.countMemory(replacement)
	for i, id := range g.joinOrder {
		if id == old.id {
			g.joinOrder[i] = replacement.id
		}
	}
	if g.leaderID == old.id {
		g.leaderID = replacement.id
	}
}

// joinResult returns the answer to a JoinGroup request of a member of the current generation.
func (g *group) joinResult(m *member) JoinResult {
	r := JoinResult{
		Generation:   g.generation,
		ProtocolType: g.protocolType,
		Protocol:     g.protocol,
		LeaderID:     g.leaderID,
		MemberID:     m.id,
	}
	if m.id == g.leaderID {
		r.Members = make([]JoinedMember, 0, len(g.joinOrder))
		for _, o := range g.membersInOrder() {
			r.Members = append(r.Members, JoinedMember{o.id, o.instanceID, o.metadata(g.protocol)})
		}
	}
	return r
}
