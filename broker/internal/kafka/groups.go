package kafka

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/internal/access"
)

// stringOrEmpty returns a string of a request, and "" for null.
func stringOrEmpty(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// checkGroup returns an error if the client may not do an operation on a group.
func (s *Server) checkGroup(r *request, op access.Operation, groupID string) error {
	if !r.isAllowed(op, access.Group, groupID) {
		return fmt.Errorf("group %.250q: %w", groupID, kerr.GroupAuthorizationFailed)
	}
	return nil
}

// checkClassicGroup is like checkGroup, and also refuses a share group. Groups of both types share their names.
func (s *Server) checkClassicGroup(r *request, op access.Operation, groupID string) error {
	err := s.checkGroup(r, op, groupID)
	if err == nil && s.shareGroups.Exists(groupID) {
		return fmt.Errorf("group %q is a share group: %w", groupID, kerr.GroupIDNotFound)
	}
	return err
}

// joinGroup adds the client to a group. It waits until the group's next generation begins, if one is needed: that is
// when all members have joined, or the time for that is over.
func (s *Server) joinGroup(r *request, req *kmsg.JoinGroupRequest, resp *kmsg.JoinGroupResponse) {
	resp.Generation, resp.MemberID = -1, req.MemberID
	resp.Protocol = new(string)
	resp.Members = []kmsg.JoinGroupResponseMember{}
	if err := s.checkGroup(r, access.Read, req.Group); err != nil {
		resp.ErrorCode = errorCode(err)
		return
	}
	if s.shareGroups.Exists(req.Group) {
		err := fmt.Errorf("group %q is a share group: %w", req.Group, kerr.InconsistentGroupProtocol)
		s.logIncompatibleMember(r, err)
		resp.ErrorCode = errorCode(err)
		return
	}

	joinRequest := newJoinRequest(r.session, req)
	joinRequest.OnHandled = r.releaseMemory
	result := s.groups.Join(r.ctx, joinRequest)
	resp.MemberID = result.MemberID
	if result.Err != nil {
		s.logReachedLimit(r, result.Err)
		s.logIncompatibleMember(r, result.Err)
		resp.ErrorCode = errorCode(result.Err)
		return
	}

	resp.Generation, resp.LeaderID, resp.SkipAssignment = result.Generation, result.LeaderID, result.SkipAssignment
	resp.ProtocolType, resp.Protocol = &result.ProtocolType, &result.Protocol
	var size int64
	for _, member := range result.Members {
		size += groupMemberBytes + int64(len(member.ID)+len(member.InstanceID)+len(member.Metadata))
	}
	if !r.reserveResponse(size) {
		return // the response is not sent
	}
	for _, member := range result.Members {
		m := kmsg.NewJoinGroupResponseMember()
		m.MemberID, m.ProtocolMetadata = member.ID, member.Metadata
		if member.InstanceID != "" {
			m.InstanceID = &member.InstanceID
		}
		resp.Members = append(resp.Members, m)
	}
}

// newJoinRequest copies everything that the group needs, so that the memory of the request can be released.
func newJoinRequest(session *session, req *kmsg.JoinGroupRequest) group.JoinRequest {
	join := group.JoinRequest{
		User:                       session.limitedUser(),
		Group:                      req.Group,
		MemberID:                   req.MemberID,
		InstanceID:                 stringOrEmpty(req.InstanceID),
		ProtocolType:               req.ProtocolType,
		SessionTimeout:             time.Duration(req.SessionTimeoutMillis) * time.Millisecond,
		RebalanceTimeout:           time.Duration(req.RebalanceTimeoutMillis) * time.Millisecond,
		RequiresKnownMemberID:      req.Version >= 4, // older clients don't know MEMBER_ID_REQUIRED
		SupportsSkippingAssignment: req.Version >= 9,
		Client:                     describeClient(session),
	}
	if req.Version == 0 { // it has no rebalance timeout
		join.RebalanceTimeout = join.SessionTimeout
	}

	for _, protocol := range req.Protocols {
		join.Protocols = append(join.Protocols, group.Protocol{
			Name:     protocol.Name,
			Metadata: append([]byte{}, protocol.Metadata...),
		})
	}
	return join
}

// describeClient returns the client of a session as DescribeGroups shows it.
func describeClient(session *session) group.Client {
	host := session.peer
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	return group.Client{ID: session.clientID, Host: "/" + host, InProcess: session.IsLocal()}
}

// syncGroup returns the client's assignment, and waits until the leader of the group has sent it.
func (s *Server) syncGroup(r *request, req *kmsg.SyncGroupRequest, resp *kmsg.SyncGroupResponse) {
	resp.MemberAssignment = []byte{}
	if err := s.checkGroup(r, access.Read, req.Group); err != nil {
		resp.ErrorCode = errorCode(err)
		return
	}

	syncRequest := group.SyncRequest{
		Group:        req.Group,
		Generation:   req.Generation,
		MemberID:     req.MemberID,
		InstanceID:   stringOrEmpty(req.InstanceID),
		ProtocolType: req.ProtocolType,
		Protocol:     req.Protocol,
		Assignments:  make(map[string][]byte, len(req.GroupAssignment)),
	}
	for _, assignment := range req.GroupAssignment {
		syncRequest.Assignments[assignment.MemberID] = append([]byte{}, assignment.MemberAssignment...)
	}
	syncRequest.OnHandled = r.releaseMemory
	result := s.groups.Sync(r.ctx, syncRequest)
	if result.Err != nil {
		s.logReachedLimit(r, result.Err)
		resp.ErrorCode = errorCode(result.Err)
		return
	}

	if !r.reserveResponse(int64(len(result.Assignment))) {
		return // the response is not sent
	}
	resp.ProtocolType, resp.Protocol = &result.ProtocolType, &result.Protocol
	if result.Assignment != nil {
		resp.MemberAssignment = result.Assignment
	}
}

func (s *Server) heartbeat(r *request, req *kmsg.HeartbeatRequest, resp *kmsg.HeartbeatResponse) {
	err := s.checkGroup(r, access.Read, req.Group)
	if err == nil {
		err = s.groups.Heartbeat(req.Group, req.Generation, req.MemberID, stringOrEmpty(req.InstanceID))
	}
	resp.ErrorCode = errorCode(err)
}

func (s *Server) leaveGroup(r *request, req *kmsg.LeaveGroupRequest, resp *kmsg.LeaveGroupResponse) {
	resp.Members = []kmsg.LeaveGroupResponseMember{}
	if err := s.checkGroup(r, access.Read, req.Group); err != nil {
		resp.ErrorCode = errorCode(err)
		return
	}

	if req.Version < 3 { // one member, whose result is that of the response
		errs, err := s.groups.Leave(req.Group, []group.MemberIdentity{{MemberID: req.MemberID}})
		if err == nil {
			err = errs[0]
		}
		resp.ErrorCode = errorCode(err)
		return
	}

	var members []group.MemberIdentity
	for _, member := range req.Members {
		members = append(members, group.MemberIdentity{
			MemberID:   member.MemberID,
			InstanceID: stringOrEmpty(member.InstanceID),
		})
	}
	errs, err := s.groups.Leave(req.Group, members)
	if err != nil {
		resp.ErrorCode = errorCode(err)
		return
	}
	for i, member := range req.Members {
		m := kmsg.NewLeaveGroupResponseMember()
		m.MemberID, m.InstanceID = member.MemberID, member.InstanceID
		m.ErrorCode = errorCode(errs[i])
		resp.Members = append(resp.Members, m)
	}
}

func (s *Server) describeGroups(r *request, req *kmsg.DescribeGroupsRequest, resp *kmsg.DescribeGroupsResponse) {
	groupIDs := distinct(req.Groups)
	resp.Groups = make([]kmsg.DescribeGroupsResponseGroup, 0, len(groupIDs))

	for _, id := range groupIDs {
		respGroup := kmsg.NewDescribeGroupsResponseGroup()
		respGroup.Group = id
		respGroup.AuthorizedOperations = operationsNotRequested
		respGroup.Members = []kmsg.DescribeGroupsResponseGroupMember{}
		if !s.describeGroup(r, req, &respGroup) {
			return
		}
		resp.Groups = append(resp.Groups, respGroup)
	}
}

// describeGroup fills in the description of a group. It returns false if there is no memory for it.
func (s *Server) describeGroup(
	r *request, req *kmsg.DescribeGroupsRequest, respGroup *kmsg.DescribeGroupsResponseGroup,
) bool {
	id := respGroup.Group
	if err := s.checkGroup(r, access.Describe, id); err != nil {
		respGroup.ErrorCode, respGroup.ErrorMessage = errorCode(err), errorMessage(err)
		return true
	}

	description, exists := s.groups.Describe(id)
	if !exists && req.Version >= 6 { // older clients get the state "Dead" without an error (KIP-1043)
		err := fmt.Errorf("group %.250q: %w", id, kerr.GroupIDNotFound)
		respGroup.ErrorCode, respGroup.ErrorMessage = errorCode(err), errorMessage(err)
	}
	respGroup.State = string(description.State)
	respGroup.ProtocolType, respGroup.Protocol = description.ProtocolType, description.Protocol
	if req.IncludeAuthorizedOperations {
		respGroup.AuthorizedOperations = r.allowedOperations(access.Group, id)
	}

	size := int64(len(description.ProtocolType) + len(description.Protocol))
	for _, member := range description.Members {
		size += groupMemberBytes + int64(len(member.Metadata)+len(member.Assignment))
		size += int64(len(member.ID) + len(member.InstanceID) + len(member.ClientID))
	}
	if !r.reserveResponse(size) {
		return false
	}
	for _, member := range description.Members {
		m := kmsg.NewDescribeGroupsResponseGroupMember()
		m.MemberID, m.ClientID, m.ClientHost = member.ID, member.ClientID, member.Host
		m.ProtocolMetadata, m.MemberAssignment = member.Metadata, member.Assignment
		if member.InstanceID != "" {
			m.InstanceID = &member.InstanceID
		}
		respGroup.Members = append(respGroup.Members, m)
	}
	return true
}

// The types of groups. The second one is also the protocol type of its groups.
const (
	classicGroup = "classic"
	shareGroup   = "share"
)

func (s *Server) listGroups(r *request, req *kmsg.ListGroupsRequest, resp *kmsg.ListGroupsResponse) {
	resp.Groups = []kmsg.ListGroupsResponseGroup{}

	seesAll := r.isVisible(access.Cluster, access.ClusterName)
	add := func(id, protocolType, state, groupType string) {
		if (seesAll || r.isVisible(access.Group, id)) && r.reserveResponse(listedNameBytes+int64(len(id)+len(protocolType))) {
			resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{
				Group:        id,
				ProtocolType: protocolType,
				GroupState:   state,
				GroupType:    groupType,
			})
		}
	}

	if passesFilter(req.TypesFilter, classicGroup) {
		for _, g := range s.groups.List(req.StatesFilter) {
			add(g.ID, g.ProtocolType, string(g.State), classicGroup)
		}
	}
	if passesFilter(req.TypesFilter, shareGroup) {
		isWanted := map[string]bool{
			sharegroup.Empty:  passesFilter(req.StatesFilter, sharegroup.Empty),
			sharegroup.Stable: passesFilter(req.StatesFilter, sharegroup.Stable),
		}
		for _, g := range s.shareGroups.List() {
			if isWanted[g.State] {
				add(g.ID, shareGroup, g.State, shareGroup)
			}
		}
	}
}

// passesFilter reports whether a filter is empty or has a name, in whatever case.
func passesFilter(filter []string, name string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(item string) bool { return strings.EqualFold(item, name) })
}

func (s *Server) deleteGroups(r *request, req *kmsg.DeleteGroupsRequest, resp *kmsg.DeleteGroupsResponse) {
	groupIDs := distinct(req.Groups)
	resp.Groups = make([]kmsg.DeleteGroupsResponseGroup, 0, len(groupIDs))

	r.turn.end()
	for _, id := range groupIDs {
		err := s.checkGroup(r, access.Delete, id)
		isShareGroup := s.shareGroups.Exists(id)
		if err == nil && (isShareGroup || s.groups.Exists(id)) {
			err = r.session.RecordChange("delete", "group:"+id, nil, nil)
		}
		if err == nil && isShareGroup {
			err = s.shareGroups.Delete(id)
		} else if err == nil {
			err = s.groups.Delete(id)
		}
		respGroup := kmsg.NewDeleteGroupsResponseGroup()
		respGroup.Group = id
		respGroup.ErrorCode, respGroup.ErrorMessage = errorCode(err), errorMessage(err)
		resp.Groups = append(resp.Groups, respGroup)
	}
}

// limitedUser returns the user for whom new groups and transactional ids count, or "" for a super user. A worker is a
// super user, and names the owner of a connector in the ids of the connector's clients.
func (s *session) limitedUser() string {
	if s.IsSuper() {
		return access.OwnerOfClientID(s.clientID)
	}
	return s.User
}
