package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// rebalance starts a rebalance after the members of a group have changed. If the group already waits for its members to
// join, the change may have been the last thing that it waited for.
func (g *group) rebalance(reason string) {
	switch g.state {
	case PreparingRebalance:
		g.maybeCompleteJoin()
	case Empty, CompletingRebalance, Stable:
		g.prepareRebalance(reason)
	}
}

// prepareRebalance begins a rebalance: from now on, heartbeats tell members to join again. It does not wait for them.
// When all have joined, or the rebalance timeout has passed, completeJoin is called.
func (g *group) prepareRebalance(reason string) {
	c := g.coordinator
	c.log.Debug("group rebalances",
		"group", g.id, "generation", g.generation, "members", len(g.members), "reason", reason)
	c.metrics.rebalances.Inc()

	if g.state == CompletingRebalance {
		g.cancelSync(kerr.RebalanceInProgress)
	}
	wasEmpty := g.state == Empty
	g.state = PreparingRebalance

	if wasEmpty && c.cfg.InitialRebalanceDelay > 0 {
		g.initialDelay = &initialDelay{deadline: time.Now().Add(g.rebalanceTimeout())}
		g.startTimer(&g.rebalanceTimer, c.cfg.InitialRebalanceDelay, g.endInitialDelay)
		return
	}
	g.startTimer(&g.rebalanceTimer, g.rebalanceTimeout(), g.completeJoin)
	g.maybeCompleteJoin()
}

// cancelSync removes the assignments of a generation that does not become stable. Members that wait for them get reason
// as the answer.
func (g *group) cancelSync(reason error) {
	g.isStoringAssignment = false
	for _, m := range g.members {
		m.assignment = nil
		g.countMemory(m)
		m.answerSync(SyncResult{Err: reason})
		g.restartSessionUnlessWaiting(m)
	}
}

// initialDelay is set while the first members join an empty group. Their generation begins only after a delay, so that
// members which are started together get into the same generation.
type initialDelay struct {
	deadline      time.Time
	hasNewMembers bool // since the delay was last extended
}

// endInitialDelay completes the first rebalance of an empty group, or extends its delay while new members
// keep coming.
func (g *group) endInitialDelay() {
	left := time.Until(g.initialDelay.deadline)
	if g.initialDelay.hasNewMembers && left > 0 {
		g.initialDelay.hasNewMembers = false
		g.startTimer(&g.rebalanceTimer, min(g.coordinator.cfg.InitialRebalanceDelay, left), g.endInitialDelay)
		return
	}

	g.initialDelay = nil
	g.completeJoin()
}

// rebalanceTimeout returns the longest rebalance timeout of the members.
func (g *group) rebalanceTimeout() time.Duration {
	var longest time.Duration
	for _, m := range g.members {
		longest = max(longest, m.rebalanceTimeout)
	}
	return longest
}

// maybeCompleteJoin begins the next generation if the group waits for nobody any more: all members have joined, and so
// have the clients that only got a member id so far.
func (g *group) maybeCompleteJoin() {
	if g.state != PreparingRebalance || g.initialDelay != nil || len(g.pendingMembers) > 0 {
		return
	}
	for _, m := range g.members {
		if !m.isAwaitingJoin() {
			return
		}
	}
	g.completeJoin()
}

// completeJoin begins a generation with the members that have joined. Dynamic members that have not joined are removed.
// Static ones stay, because they are probably being restarted.
func (g *group) completeJoin() {
	hasJoined := false
	for _, m := range g.membersInOrder() {
		if m.isAwaitingJoin() {
			hasJoined = true
		} else if m.instanceID == "" {
			g.removeMember(m, kerr.UnknownMemberID)
		}
	}
	if !hasJoined && len(g.members) > 0 { // only static members are left, and none of them could lead the group now
		g.startTimer(&g.rebalanceTimer, g.rebalanceTimeout(), g.completeJoin)
		return
	}

	g.generation++
	if len(g.members) == 0 {
		g.becomeEmpty()
		return
	}

	g.electLeader()
	g.protocol = g.selectProtocol()
	g.state = CompletingRebalance
	g.isStoringAssignment = false
	for _, m := range g.members {
		m.hasSynced = false
	}
	g.startTimer(&g.rebalanceTimer, g.rebalanceTimeout(), g.expirePendingSync)

	for _, m := range g.membersInOrder() {
		if m.isAwaitingJoin() {
			m.answerJoin(g.joinResult(m))
			g.restartSession(m)
		}
	}
}

// electLeader keeps the leader if it has joined. Otherwise, of those that have joined, the member that has been in the
// group for the longest time becomes the leader.
func (g *group) electLeader() {
	if m := g.members[g.leaderID]; m != nil && m.isAwaitingJoin() {
		return
	}
	for _, m := range g.membersInOrder() {
		if m.isAwaitingJoin() {
			g.leaderID = m.id
			return
		}
	}
}

// expirePendingSync removes the members that have not asked for their assignments in time. In a stable group, static
// members stay and can still ask for theirs.
func (g *group) expirePendingSync() {
	removed := 0
	for _, m := range g.membersInOrder() {
		mayBeLate := g.state == Stable && m.instanceID != ""
		if !m.hasSynced && !mayBeLate {
			g.removeMember(m, kerr.UnknownMemberID)
			removed++
		}
	}
	if removed > 0 {
		g.rebalance("members did not sync in time")
	}
}

// becomeEmpty ends the last generation of a group, after all members have left.
func (g *group) becomeEmpty() {
	g.rebalanceTimer.stop()
	g.state, g.protocol, g.leaderID = Empty, "", ""
	g.emptySinceMs = time.Now().UnixMilli()
	g.coordinator.log.Debug("group is empty", "group", g.id, "generation", g.generation)

	if g.isRecorded {
		// Nobody waits for this record. If a crash loses it, the members come back with the restart, and expire again.
		g.appendRecord()
	}
}
