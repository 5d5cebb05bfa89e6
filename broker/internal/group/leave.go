package group

import (
	"github.com/twmb/franz-go/pkg/kerr"
)

// MemberIdentity names a member that is to leave: by its member id, by its group.instance.id, or by both.
type MemberIdentity struct {
	MemberID   string
	InstanceID string
}

// Leave removes members from a group. It returns an error for each member, nil for those that were removed, or one
// error for the whole request.
func (c *Coordinator) Leave(groupID string, members []MemberIdentity) ([]error, error) {
	if groupID == "" {
		return nil, kerr.InvalidGroupID
	}
	errs := make([]error, len(members))
	g := c.lockGroup(groupID)
	if g == nil {
		for i := range errs {
			errs[i] = kerr.UnknownMemberID
		}
		return errs, nil
	}
	defer g.removeIfUnusedAndUnlock()

	hasRemoved := false
	for i, identity := range members {
		if identity.InstanceID == "" && g.removePendingMember(identity.MemberID) {
			g.maybeCompleteJoin()
			continue
		}

		m, err := g.findLeavingMember(identity)
		if err != nil {
			errs[i] = err
			continue
		}
		g.removeMember(m, kerr.UnknownMemberID)
		hasRemoved = true
	}
	if hasRemoved {
		g.rebalance("members left")
	}
	return errs, nil
}

// findLeavingMember returns the member that is to leave. Other than findMember, it needs no member id if there is an
// instance id: administrators who remove a static member don't know its member id (KIP-345).
func (g *group) findLeavingMember(identity MemberIdentity) (*member, error) {
	memberID := identity.MemberID
	if memberID == "" && identity.InstanceID != "" {
		memberID = g.staticMembers[identity.InstanceID]
	}
	return g.findMember(memberID, identity.InstanceID)
}
