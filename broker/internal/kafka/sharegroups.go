package kafka

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/sharegroup"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// checkShareGroup is like checkGroup, and also refuses a classic group. Groups of both types share their names.
func (s *Server) checkShareGroup(r *request, op access.Operation, groupID string) error {
	err := s.checkGroup(r, op, groupID)
	if err == nil && s.groups.Exists(groupID) && !s.shareGroups.Exists(groupID) {
		return fmt.Errorf("group %q is a consumer group, not a share group: %w", groupID, kerr.GroupIDNotFound)
	}
	return err
}

// checkTopic returns an error if the client may not do an operation on a topic.
func (s *Server) checkTopic(r *request, op access.Operation, name string) error {
	if !r.isAllowed(op, access.Topic, name) {
		return fmt.Errorf("topic %.250q: %w", name, kerr.TopicAuthorizationFailed)
	}
	return nil
}

// findTopic returns a topic on which the client may do an operation.
func (s *Server) findTopic(r *request, op access.Operation, name string) (*topic.Topic, error) {
	if err := s.checkTopic(r, op, name); err != nil {
		return nil, err
	}
	if t := s.topics.Get(name); t != nil {
		return t, nil
	}
	return nil, fmt.Errorf("topic %.250q: %w", name, kerr.UnknownTopicOrPartition)
}

// shareGroupHeartbeat keeps a member in its group. The answer to its first heartbeat already has its partitions.
func (s *Server) shareGroupHeartbeat(r *request, req *kmsg.ShareGroupHeartbeatRequest, resp *kmsg.ShareGroupHeartbeatResponse) {
	// As in Kafka, missing rights are reported before the group's kind.
	err := s.checkGroup(r, access.Read, req.GroupID)
	for _, name := range req.SubscribedTopicNames {
		if err == nil {
			err = s.checkTopic(r, access.Describe, name)
		}
	}
	if err == nil {
		err = s.checkShareGroup(r, access.Read, req.GroupID)
	}
	if err == nil {
		err = s.checkLane(r, req)
	}

	var result sharegroup.HeartbeatResult
	if err == nil {
		client := describeClient(r.session)
		result, err = s.shareGroups.Heartbeat(req.GroupID, r.session.limitedUser(), sharegroup.Member{
			ID:         req.MemberID,
			Epoch:      req.MemberEpoch,
			Rack:       req.RackID,
			ClientID:   client.ID,
			ClientHost: client.Host,
			Topics:     req.SubscribedTopicNames,
		})
	}
	if err != nil {
		s.logReachedLimit(r, err)
		resp.ErrorCode, resp.ErrorMessage = errorCode(err), errorMessage(err)
		return
	}

	resp.MemberID, resp.MemberEpoch = &req.MemberID, result.Epoch
	resp.HeartbeatIntervalMillis = int32(result.Interval.Milliseconds())
	if result.Assignment == nil || !r.reserveResponse(assignmentBytes(result.Assignment)) {
		return
	}
	resp.Assignment = new(kmsg.ShareGroupHeartbeatResponseAssignment)
	for _, t := range result.Assignment {
		resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
			kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: t.ID, Partitions: firstNumbers(t.Partitions)})
	}
}

// checkLane returns an error if a heartbeat names a lane that it can't have.
func (s *Server) checkLane(r *request, req *kmsg.ShareGroupHeartbeatRequest) error {
	id, lane, err := s.shareGroups.GroupOf(req.GroupID, req.MemberID, req.SubscribedTopicNames)
	if lane == "" {
		return err
	}
	if s.groups.Exists(id) && !s.shareGroups.Exists(id) {
		return fmt.Errorf("group %q is a consumer group, and only share groups have lanes: %w", id, kerr.GroupIDNotFound)
	}
	return s.checkLaneOf(r, id)
}

// checkLaneOf returns an error if an ACL denies the client a group, and so its lanes.
func (s *Server) checkLaneOf(r *request, groupID string) error {
	if r.session.IsDenied(access.Read, access.Group, groupID) {
		return s.checkGroup(r, access.Read, groupID) // for the audit log
	}
	return nil
}

// lanesSetting can only be read. A group has it while it has lanes.
const lanesSetting = "penstock.share.lanes"

// describeLanes returns the value of lanesSetting.
func describeLanes(lanes []sharegroup.Lane) string {
	var texts []string
	for _, l := range lanes {
		texts = append(texts, fmt.Sprintf("%q: %d members, %d waiting", l.Name, l.Members, l.Waiting))
	}
	return strings.Join(texts, "; ") + "; all others fall back to the baseline"
}

// assignmentBytes returns how much memory an assignment takes in a response.
func assignmentBytes(assignment []sharegroup.AssignedTopic) (size int64) {
	for _, t := range assignment {
		size += listedNameBytes + int64(len(t.Name)) + int64(t.Partitions)*txnPartitionBytes
	}
	return size
}

// firstNumbers returns the numbers from 0 to count-1.
func firstNumbers(count int32) []int32 {
	numbers := make([]int32, count)
	for i := range numbers {
		numbers[i] = int32(i)
	}
	return numbers
}

func (s *Server) shareGroupDescribe(r *request, req *kmsg.ShareGroupDescribeRequest, resp *kmsg.ShareGroupDescribeResponse) {
	for _, id := range distinct(req.GroupIDs) {
		respGroup := kmsg.NewShareGroupDescribeResponseGroup()
		respGroup.GroupID = id
		if err := s.describeShareGroup(r, &respGroup); err != nil {
			respGroup.Members = nil
			respGroup.ErrorCode, respGroup.ErrorMessage = errorCode(err), errorMessage(err)
		} else if req.IncludeAuthorizedOperations {
			respGroup.AuthorizedOperations = r.allowedOperations(access.Group, id)
		}
		resp.Groups = append(resp.Groups, respGroup)
	}
}

func (s *Server) describeShareGroup(r *request, respGroup *kmsg.ShareGroupDescribeResponseGroup) error {
	if err := s.checkGroup(r, access.Describe, respGroup.GroupID); err != nil {
		return err
	}
	d, err := s.shareGroups.Describe(respGroup.GroupID)
	if err != nil {
		return err
	}

	for _, member := range d.Members {
		if !r.reserveResponse(groupMemberBytes + member.Memory() + assignmentBytes(member.Assignment)) {
			return nil // it is not sent
		}
		m := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID:             member.ID,
			RackID:               member.Rack,
			MemberEpoch:          member.Epoch,
			ClientID:             member.ClientID,
			ClientHost:           member.ClientHost,
			SubscribedTopicNames: member.Topics,
		}
		for _, t := range member.Assignment {
			if !r.isVisible(access.Topic, t.Name) {
				return fmt.Errorf("the group reads a topic that the client may not describe: %w", kerr.TopicAuthorizationFailed)
			}
			m.Assignment.TopicPartitions = append(m.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{
					TopicID:    t.ID,
					Topic:      t.Name,
					Partitions: firstNumbers(t.Partitions),
				})
		}
		respGroup.Members = append(respGroup.Members, m)
	}
	respGroup.GroupState, respGroup.GroupEpoch, respGroup.AssignmentEpoch = d.State, d.Epoch, d.Epoch
	respGroup.Assignor = "simple"
	return nil
}

// describeShareGroupOffsets returns the start offset and the lag of groups in their partitions.
func (s *Server) describeShareGroupOffsets(
	r *request, req *kmsg.DescribeShareGroupOffsetsRequest, resp *kmsg.DescribeShareGroupOffsetsResponse,
) {
	req.Groups = distinctBy(req.Groups, func(g *kmsg.DescribeShareGroupOffsetsRequestGroup) string { return g.GroupID })
	for _, reqGroup := range req.Groups {
		if r.failure != nil || r.ctx.Err() != nil { // no answer is sent, and each group can take long
			break
		}
		respGroup := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: reqGroup.GroupID}
		if err := s.checkGroup(r, access.Describe, reqGroup.GroupID); err != nil {
			respGroup.ErrorCode, respGroup.ErrorMessage = errorCode(err), errorMessage(err)
		} else {
			respGroup.Topics = s.describeShareOffsets(r, reqGroup)
		}
		resp.Groups = append(resp.Groups, respGroup)
	}
}

func (s *Server) describeShareOffsets(
	r *request, reqGroup kmsg.DescribeShareGroupOffsetsRequestGroup,
) (respTopics []kmsg.DescribeShareGroupOffsetsResponseGroupTopic) {
	positions := s.shareGroups.Positions(reqGroup.GroupID)
	if !r.reserveResponse(int64(len(positions)) * metadataPartitionBytes) {
		return nil // it is not sent
	}
	if reqGroup.Topics == nil {
		reqGroup.Topics = s.visibleTopicsOf(r, positions)
	}
	byID := make(map[sharegroup.PartitionID]sharegroup.Position, len(positions))
	for _, position := range positions {
		byID[position.ID] = position
	}

	for _, reqTopic := range reqGroup.Topics {
		respTopic := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: reqTopic.Topic}
		refusal := s.checkTopic(r, access.Describe, reqTopic.Topic)
		if t := s.topics.Get(reqTopic.Topic); t != nil && refusal == nil {
			respTopic.TopicID = t.ID
		}

		for _, partition := range reqTopic.Partitions {
			position, exists := byID[sharegroup.PartitionID{Topic: respTopic.TopicID, Partition: partition}]
			if !exists {
				position = sharegroup.Position{StartOffset: -1, Lag: -1, Err: refusal}
			}
			respTopic.Partitions = append(respTopic.Partitions, kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{
				Partition:    partition,
				StartOffset:  position.StartOffset,
				LeaderEpoch:  position.LeaderEpoch,
				Lag:          position.Lag,
				ErrorCode:    errorCode(position.Err),
				ErrorMessage: r.explain(position.Err),
			})
		}
		respTopics = append(respTopics, respTopic)
	}
	return respTopics
}

// visibleTopicsOf returns the topics and partitions of positions, as far as the client may see them.
func (s *Server) visibleTopicsOf(
	r *request, positions []sharegroup.Position,
) (visible []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) {
	partitions := map[topic.ID][]int32{}
	for _, position := range positions {
		partitions[position.ID.Topic] = append(partitions[position.ID.Topic], position.ID.Partition)
	}

	for id, numbers := range partitions {
		if t := s.topics.GetByID(id); t != nil && r.isVisible(access.Topic, t.Name) {
			visible = append(visible, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: t.Name, Partitions: numbers})
		}
	}
	slices.SortFunc(visible, func(a, b kmsg.DescribeShareGroupOffsetsRequestGroupTopic) int {
		return cmp.Compare(a.Topic, b.Topic)
	})
	return visible
}

// alterShareGroupOffsets makes a group without members begin at other offsets.
func (s *Server) alterShareGroupOffsets(
	r *request, req *kmsg.AlterShareGroupOffsetsRequest, resp *kmsg.AlterShareGroupOffsetsResponse,
) {
	refuse := func(err error) {
		resp.Topics, resp.ErrorCode, resp.ErrorMessage = nil, errorCode(err), errorMessage(err)
	}
	if err := s.checkShareGroup(r, access.Read, req.GroupID); err != nil {
		refuse(err)
		return
	}

	var starts []sharegroup.Start
	var results []*kmsg.AlterShareGroupOffsetsResponseTopicPartition // of each start
	for _, reqTopic := range req.Topics {
		respTopic := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: reqTopic.Topic}
		respTopic.Partitions = make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, len(reqTopic.Partitions))
		t, err := s.findTopic(r, access.Read, reqTopic.Topic)
		for i, p := range reqTopic.Partitions {
			result := &respTopic.Partitions[i]
			result.Partition, result.ErrorCode, result.ErrorMessage = p.Partition, errorCode(err), r.explain(err)
			if err == nil {
				respTopic.TopicID = t.ID
				starts = append(starts, sharegroup.Start{Topic: t, Partition: p.Partition, Offset: p.StartOffset})
				results = append(results, result)
			}
		}
		resp.Topics = append(resp.Topics, respTopic)
	}

	r.turn.end()
	if err := r.session.RecordChange("alter-offsets", "group:"+req.GroupID, nil, nil); err != nil {
		refuse(err)
		return
	}
	errs, err := s.shareGroups.Reset(req.GroupID, r.session.limitedUser(), starts)
	if err != nil {
		refuse(err)
		return
	}
	for i, err := range errs {
		results[i].ErrorCode, results[i].ErrorMessage = errorCode(err), r.explain(err)
	}
}

// deleteShareGroupOffsets makes a group without members forget topics.
func (s *Server) deleteShareGroupOffsets(
	r *request, req *kmsg.DeleteShareGroupOffsetsRequest, resp *kmsg.DeleteShareGroupOffsetsResponse,
) {
	refuse := func(err error) {
		resp.Topics, resp.ErrorCode, resp.ErrorMessage = nil, errorCode(err), errorMessage(err)
	}
	if err := s.checkGroup(r, access.Delete, req.GroupID); err != nil {
		refuse(err)
		return
	}

	req.Topics = distinctBy(req.Topics, func(t *kmsg.DeleteShareGroupOffsetsRequestTopic) string { return t.Topic })
	resp.Topics = make([]kmsg.DeleteShareGroupOffsetsResponseTopic, len(req.Topics))
	var ids []topic.ID
	var results []*kmsg.DeleteShareGroupOffsetsResponseTopic // of each id
	for i, reqTopic := range req.Topics {
		result := &resp.Topics[i]
		t, err := s.findTopic(r, access.Read, reqTopic.Topic)
		result.Topic, result.ErrorCode, result.ErrorMessage = reqTopic.Topic, errorCode(err), r.explain(err)
		if err == nil {
			result.TopicID = t.ID
			ids, results = append(ids, t.ID), append(results, result)
		}
	}

	r.turn.end()
	if err := r.session.RecordChange("delete-offsets", "group:"+req.GroupID, nil, nil); err != nil {
		refuse(err)
		return
	}
	errs, err := s.shareGroups.ForgetTopics(req.GroupID, ids)
	if err != nil {
		refuse(err)
		return
	}
	for i, err := range errs {
		results[i].ErrorCode, results[i].ErrorMessage = errorCode(err), r.explain(err)
	}
}
