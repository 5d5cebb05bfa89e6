package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
)

// Heartbeat keeps a member's session alive. It returns kerr.RebalanceInProgress if the member must join again. That is
// so in PreparingRebalance, but not in CompletingRebalance: if members joined again only because the leader takes long
// to compute the assignments, one rebalance would follow the other.
func (c *Coordinator) Heartbeat(groupID string, generation int32, memberID, instanceID string) error {
	if groupID == "" {
		return kerr.InvalidGroupID
	}
	g := c.lockGroup(groupID)
	if g == nil {
		return kerr.UnknownMemberID
	}
	defer g.mu.Unlock()

	m, err := g.findMember(memberID, instanceID)
	if err != nil {
		return err
	}
	if generation != g.generation {
		return kerr.IllegalGeneration
	}

	switch g.state {
	case PreparingRebalance:
		g.restartSessionUnlessWaiting(m)
		return kerr.RebalanceInProgress
	case CompletingRebalance, Stable:
		g.restartSessionUnlessWaiting(m)
		return nil
	default:
		return kerr.UnknownMemberID
	}
}
