package group

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/penstockio/penstock/broker/internal/store"
)

// SyncRequest is a SyncGroup request.
type SyncRequest struct {
	Group        string
	Generation   int32
	MemberID     string
	InstanceID   string
	ProtocolType *string // this and Protocol are nil in versions that do not have them
	Protocol     *string
	Assignments  map[string][]byte // by member id; set by the leader alone
	OnHandled    func()            // as in JoinRequest
}

// SyncResult is the answer to a SyncGroup request.
type SyncResult struct {
	Err          error
	ProtocolType string
	Protocol     string
	Assignment   []byte
}

// Sync returns a member's assignment. It waits until the leader has sent the assignments of all members and they are
// durable, or until ctx ends.
func (c *Coordinator) Sync(ctx context.Context, r SyncRequest) SyncResult {
	reply, completeSync := c.sync(r)
	if r.OnHandled != nil {
		r.OnHandled()
	}
	if completeSync != nil {
		completeSync() // even if ctx has ended: the other members wait for their assignments
	}
	return waitForReply(ctx, reply, SyncResult{Err: kerr.CoordinatorNotAvailable})
}

func refuseSync(err error) (<-chan SyncResult, func()) {
	return replyNow(SyncResult{Err: err}), nil
}

// sync handles a SyncGroup request. If completeSync is not nil, the request has the leader's assignments. Then the
// caller must call completeSync, which waits until they are durable.
func (c *Coordinator) sync(r SyncRequest) (reply <-chan SyncResult, completeSync func()) {
	if r.Group == "" {
		return refuseSync(kerr.InvalidGroupID)
	}
	g := c.lockGroup(r.Group)
	if g == nil {
		return refuseSync(kerr.UnknownMemberID)
	}
	defer g.mu.Unlock()

	m, err := g.findMember(r.MemberID, r.InstanceID)
	if err != nil {
		return refuseSync(err)
	}
	if r.Generation != g.generation {
		return refuseSync(kerr.IllegalGeneration)
	}
	if !g.usesProtocolOf(r) {
		return refuseSync(fmt.Errorf("group %q runs protocol %q of type %q: %w",
			g.id, g.protocol, g.protocolType, kerr.InconsistentGroupProtocol))
	}

	switch g.state {
	case PreparingRebalance:
		return refuseSync(kerr.RebalanceInProgress)
	case Stable: // the leader was faster
		m.hasSynced = true
		g.restartSession(m)
		return replyNow(g.syncResult(m)), nil
	case CompletingRebalance:
		return g.requestAssignment(m, r.Assignments)
	default:
		return refuseSync(kerr.UnknownMemberID)
	}
}

// usesProtocolOf reports whether a request names the protocol that the group uses. In PreparingRebalance no protocol is
// chosen yet, so only the type is compared.
func (g *group) usesProtocolOf(r SyncRequest) bool {
	if r.ProtocolType != nil && *r.ProtocolType != g.protocolType {
		return false
	}
	return r.Protocol == nil || g.state == PreparingRebalance || *r.Protocol == g.protocol
}

// requestAssignment returns the channel on which a member gets its assignment. For the leader it also appends the
// assignments of all members to the log. completeSync is set then: see sync.
func (g *group) requestAssignment(
	m *member, assignments map[string][]byte,
) (reply <-chan SyncResult, completeSync func()) {
	if m.id != g.leaderID || g.isStoringAssignment {
		return m.awaitSync(), nil
	}

	var added int64
	for id, o := range g.members {
		added += int64(len(assignments[id]) - len(o.assignment))
	}
	if err := g.checkMemberMemory(added); err != nil {
		return refuseSync(err)
	}

	reply = m.awaitSync()
	generation, pending := g.generation, g.storeAssignments(assignments)
	return reply, func() { g.completeSync(generation, pending) }
}

// storeAssignments appends the assignments that the leader has sent. Members that are not among them get an empty one.
func (g *group) storeAssignments(assignments map[string][]byte) *store.PendingAppend {
	for id, m := range g.members {
		m.assignment = assignments[id]
		g.countMemory(m)
	}
	g.isStoringAssignment = true
	return g.appendRecord()
}

// completeSync waits until the assignments are durable, and answers the members that wait for theirs. If the
// next rebalance has begun meanwhile, it does nothing.
func (g *group) completeSync(generation int32, pending *store.PendingAppend) {
	<-pending.Done()

	g.mu.Lock()
	defer g.mu.Unlock()
	isCurrent := g.state == CompletingRebalance && g.generation == generation && g.isStoringAssignment
	if !isCurrent {
		return
	}

	log := g.coordinator.log
	if err := pending.Err(); err != nil {
		log.Error("storing a group's assignment failed", "group", g.id, "generation", g.generation, "error", err)
		g.cancelSync(err)
		g.prepareRebalance("storing the assignment failed")
		return
	}

	g.isStoringAssignment = false
	g.state = Stable
	for _, m := range g.members {
		if m.isAwaitingSync() {
			m.answerSync(g.syncResult(m))
			g.restartSession(m)
		}
	}
	log.Debug("group is stable",
		"group", g.id, "generation", g.generation, "members", len(g.members), "protocol", g.protocol)

	// Members that have not sent their SyncGroup request yet get one more rebalance timeout for it.
	g.startTimer(&g.rebalanceTimer, g.rebalanceTimeout(), g.expirePendingSync)
}

func (g *group) syncResult(m *member) SyncResult {
	return SyncResult{ProtocolType: g.protocolType, Protocol: g.protocol, Assignment: m.assignment}
}
