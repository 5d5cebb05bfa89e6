package kafka

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/internal/group"
	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// firstTopicIDVersion is the first version of OffsetCommit and OffsetFetch that names topics by their ids.
const firstTopicIDVersion = 10

// findOffsetTopic returns a topic of an OffsetCommit or OffsetFetch, which names it by its id or its name.
// A client without the right does not learn whether a name exists.
func (s *Server) findOffsetTopic(r *request, op access.Operation, id topic.ID, name string) (*topic.Topic, error) {
	t := s.topics.Get(name)
	if r.body.GetVersion() >= firstTopicIDVersion {
		if t = s.topics.GetByID(id); t == nil {
			return nil, fmt.Errorf("topic %s: %w", id, kerr.UnknownTopicID)
		}
		name = t.Name
	}

	switch {
	case !r.isAllowed(op, access.Topic, name):
		return nil, kerr.TopicAuthorizationFailed
	case t == nil:
		return nil, fmt.Errorf("topic %.250q: %w", name, kerr.UnknownTopicOrPartition)
	}
	return t, nil
}

// offsetCommit commits the offsets of a group, and answers when they are durable.
func (s *Server) offsetCommit(r *request, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) response {
	resp.Topics = make([]kmsg.OffsetCommitResponseTopic, len(req.Topics))

	commit := group.CommitRequest{
		User:       r.session.limitedUser(),
		Group:      req.Group,
		Generation: req.Generation,
		MemberID:   req.MemberID,
		InstanceID: stringOrEmpty(req.InstanceID),
	}
	refusal := s.checkClassicGroup(r, access.Read, req.Group)
	var committed []*kmsg.OffsetCommitResponseTopicPartition // one for each of commit.Offsets
	for i := range req.Topics {
		reqTopic, respTopic := &req.Topics[i], &resp.Topics[i]
		respTopic.Topic, respTopic.TopicID = reqTopic.Topic, reqTopic.TopicID
		respTopic.Partitions = make([]kmsg.OffsetCommitResponseTopicPartition, len(reqTopic.Partitions))

		var t *topic.Topic
		err := refusal
		if err == nil {
			t, err = s.findOffsetTopic(r, access.Read, reqTopic.TopicID, reqTopic.Topic)
		}
		for j := range reqTopic.Partitions {
			reqPartition, respPartition := &reqTopic.Partitions[j], &respTopic.Partitions[j]
			respPartition.Partition = reqPartition.Partition
			metadata := stringOrEmpty(reqPartition.Metadata)
			switch {
			case err != nil:
				respPartition.ErrorCode = errorCode(err)
				continue
			case reqPartition.Partition < 0 || reqPartition.Partition >= t.AllPartitions():
				respPartition.ErrorCode = kerr.UnknownTopicOrPartition.Code
				continue
			case s.isMetadataTooLarge(metadata):
				respPartition.ErrorCode = kerr.OffsetMetadataTooLarge.Code
				continue
			}

			commit.Offsets = append(commit.Offsets, group.PartitionOffset{
				Topic:     t.ID,
				Partition: reqPartition.Partition,
				OffsetAndMetadata: group.OffsetAndMetadata{
					Offset:      reqPartition.Offset,
					LeaderEpoch: reqPartition.LeaderEpoch,
					Metadata:    metadata,
				},
			})
			committed = append(committed, respPartition)
		}
	}

	setResult := func(err error) {
		for _, respPartition := range committed {
			respPartition.ErrorCode = errorCode(err)
		}
	}
	if refusal != nil || !r.reserveIndexEntries(req.Group, len(commit.Offsets)) {
		return response{body: resp}
	}
	wait, err := s.groups.CommitOffsets(commit)
	return s.respondAfterWrite(r, resp, setResult, wait, err)
}

// respondAfterWrite returns a response that is complete when a coordinator's write has ended. If err says that the write has
// not begun, the response is complete at once. setResult puts the outcome into the response.
func (s *Server) respondAfterWrite(r *request, resp kmsg.Response, setResult func(error), wait func() error, err error) response {
	if err != nil {
		s.logReachedLimit(r, err)
		setResult(err)
		return response{body: resp}
	}
	return response{body: resp, complete: func() { setResult(wait()) }}
}

// reserveIndexEntries reserves the memory that it takes to write offsets of a group with a long name, and waits until
// there is some. It counts as memory of the response, of which a connection has only one large amount at a time. If it
// returns false, the connection ends.
func (r *request) reserveIndexEntries(groupID string, offsets int) bool {
	return r.reserveResponse(group.IndexMemory(groupID, offsets))
}

// isMetadataTooLarge reports whether the text that a client stores with an offset is too large.
func (s *Server) isMetadataTooLarge(metadata string) bool {
	limit := s.config.MaxOffsetMetadata
	return limit > 0 && len(metadata) > limit
}

// offsetFetch returns the committed offsets of groups. For a partition without one the offset is -1, without
// an error. The same holds for all partitions of a group that does not exist.
func (s *Server) offsetFetch(r *request, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	if req.Version < 8 {
		s.offsetFetchOneGroup(r, req, resp)
		return
	}

	req.Groups = distinctBy(req.Groups, func(g *kmsg.OffsetFetchRequestGroup) string { return g.Group })
	resp.Groups = make([]kmsg.OffsetFetchResponseGroup, 0, len(req.Groups))
	for i := range req.Groups {
		reqGroup := &req.Groups[i]
		respGroup := kmsg.NewOffsetFetchResponseGroup()
		respGroup.Group = reqGroup.Group
		respGroup.Topics = []kmsg.OffsetFetchResponseGroupTopic{}
		if err := s.checkGroup(r, access.Describe, reqGroup.Group); err != nil {
			respGroup.ErrorCode = errorCode(err)
		} else {
			respGroup.Topics = s.committedOffsets(r, reqGroup)
		}
		resp.Groups = append(resp.Groups, respGroup)
	}
}

// committedOffsets returns the committed offsets of the partitions that are requested. A request without a list of
// topics asks for all. If there is no memory for the response, it returns nil, and nothing is sent.
func (s *Server) committedOffsets(
	r *request, reqGroup *kmsg.OffsetFetchRequestGroup,
) []kmsg.OffsetFetchResponseGroupTopic {
	reqTopics := mergeRepeatedTopics(reqGroup.Topics)
	if reqGroup.Topics == nil {
		reqTopics = s.topicsWithOffsets(r, reqGroup.Group)
	}

	respTopics := make([]kmsg.OffsetFetchResponseGroupTopic, 0, len(reqTopics))
	for i := range reqTopics {
		respTopic, ok := s.committedTopicOffsets(r, reqGroup.Group, &reqTopics[i])
		if !ok {
			return nil
		}
		respTopics = append(respTopics, respTopic)
	}
	return respTopics
}

// mergeRepeatedTopics returns each topic once, with all partitions that were named for it.
func mergeRepeatedTopics(topics []kmsg.OffsetFetchRequestGroupTopic) (merged []kmsg.OffsetFetchRequestGroupTopic) {
	type topicKey struct { // either the name or the id is set
		name string
		id   topic.ID
	}

	indexes := map[topicKey]int{}
	for _, t := range topics {
		key := topicKey{t.Topic, t.TopicID}
		if _, isKnown := indexes[key]; !isKnown {
			indexes[key] = len(merged)
			merged = append(merged, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, TopicID: t.TopicID})
		}
		first := &merged[indexes[key]]
		first.Partitions = append(first.Partitions, t.Partitions...)
	}
	return merged
}

// topicsWithOffsets returns the partitions for which a group has committed offsets, as if they had been
// requested. It leaves out topics and partitions that don't exist or that the client can't see.
func (s *Server) topicsWithOffsets(r *request, groupID string) []kmsg.OffsetFetchRequestGroupTopic {
	var reqTopics []kmsg.OffsetFetchRequestGroupTopic
	for id, offsets := range s.groups.FetchAllOffsets(groupID) {
		t := s.topics.GetByID(id)
		if t == nil || !r.isVisible(access.Topic, t.Name) {
			continue
		}
		if !r.reserveResponse(listedNameBytes + int64(len(t.Name)) + int64(len(offsets))*numberAnswerBytes) {
			return nil // it is not sent
		}

		reqTopic := kmsg.NewOffsetFetchRequestGroupTopic()
		reqTopic.Topic, reqTopic.TopicID = t.Name, t.ID
		reqTopic.Partitions = slices.Sorted(maps.Keys(offsets))
		visible, _ := slices.BinarySearch(reqTopic.Partitions, t.Partitions())
		if reqTopic.Partitions = reqTopic.Partitions[:visible]; visible > 0 {
			reqTopics = append(reqTopics, reqTopic)
		}
	}
	return reqTopics
}

// committedTopicOffsets returns the committed offsets of one topic. It returns false if there is no memory for them.
func (s *Server) committedTopicOffsets(
	r *request, groupID string, reqTopic *kmsg.OffsetFetchRequestGroupTopic,
) (kmsg.OffsetFetchResponseGroupTopic, bool) {
	req := r.body.(*kmsg.OffsetFetchRequest)
	partitions := distinct(reqTopic.Partitions)
	respTopic := kmsg.NewOffsetFetchResponseGroupTopic()
	respTopic.Topic, respTopic.TopicID = reqTopic.Topic, reqTopic.TopicID
	respTopic.Partitions = make([]kmsg.OffsetFetchResponseGroupTopicPartition, 0, len(partitions))

	t, err := s.findOffsetTopic(r, access.Describe, reqTopic.TopicID, reqTopic.Topic)
	isUnknownName := errors.Is(err, kerr.UnknownTopicOrPartition) // not an error: the topic just has no offsets

	var metadataBytes int64
	for _, partition := range partitions {
		p := kmsg.NewOffsetFetchResponseGroupTopicPartition()
		p.Partition = partition
		p.Offset, p.LeaderEpoch, p.Metadata = -1, -1, new(string)
		switch {
		case isUnknownName:
		case err != nil:
			p.ErrorCode = errorCode(err)
		case req.RequireStable && s.groups.HasPendingOffset(groupID, t.ID, partition):
			p.ErrorCode = kerr.UnstableOffsetCommit.Code
		default:
			if committed, ok := s.groups.FetchOffset(groupID, t.ID, partition); ok {
				p.Offset, p.LeaderEpoch, p.Metadata = committed.Offset, committed.LeaderEpoch, &committed.Metadata
				metadataBytes += int64(len(committed.Metadata))
			}
			// A sink goes to the start by itself, and has to see that it has missed records.
			isOfSink := p.Offset >= 0 && strings.HasPrefix(groupID, sinkGroupPrefix)
			if start := s.transitStart(groupID, t, partition); p.Offset < start && !isOfSink {
				p.Offset, p.LeaderEpoch = start, -1
			}
		}
		respTopic.Partitions = append(respTopic.Partitions, p)
	}

	// Only the metadata needs memory here: it is copied when the response is encoded.
	return respTopic, r.reserveResponse(metadataBytes)
}

// sinkGroupPrefix begins the names of the groups of sinks, here and in Kafka Connect.
const sinkGroupPrefix = "connect-"

// transitStart returns where a partition begins if it keeps its records for a group, and else -1. A group that began at
// "latest" there would have them all deleted with its first commit.
func (s *Server) transitStart(groupID string, t *topic.Topic, partition int32) int64 {
	q, exists := t.Queue(partition)
	if !exists || !slices.Contains(t.Config.TransitGroups, groupID) {
		return -1
	}
	bounds, err := s.store.Bounds(q)
	if err != nil { // the topic is being deleted
		return -1
	}
	return bounds.LogStart
}

// offsetFetchOneGroup serves the versions before KIP-709, which ask for one group and name topics by their names.
func (s *Server) offsetFetchOneGroup(r *request, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	resp.Topics = []kmsg.OffsetFetchResponseTopic{}
	refusal := s.checkGroup(r, access.Describe, req.Group)
	if req.Version >= 2 { // before, only partitions have an error code
		resp.ErrorCode = errorCode(refusal)
		if refusal != nil {
			return
		}
	}

	reqGroup := kmsg.NewOffsetFetchRequestGroup()
	reqGroup.Group = req.Group
	wantsAllTopics := req.Topics == nil && req.Version >= 2
	if !wantsAllTopics {
		reqGroup.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for i := range req.Topics {
		reqTopic := kmsg.NewOffsetFetchRequestGroupTopic()
		reqTopic.Topic, reqTopic.Partitions = req.Topics[i].Topic, req.Topics[i].Partitions
		reqGroup.Topics = append(reqGroup.Topics, reqTopic)
	}

	for _, committed := range s.committedOffsets(r, &reqGroup) {
		respTopic := kmsg.NewOffsetFetchResponseTopic()
		respTopic.Topic = committed.Topic
		respTopic.Partitions = make([]kmsg.OffsetFetchResponseTopicPartition, 0, len(committed.Partitions))
		for _, offset := range committed.Partitions {
			p := kmsg.NewOffsetFetchResponseTopicPartition()
			p.Partition = offset.Partition
			if refusal != nil {
				p.Offset, p.LeaderEpoch, p.Metadata = -1, -1, new(string)
				p.ErrorCode = errorCode(refusal)
			} else {
				p.Offset, p.LeaderEpoch, p.Metadata = offset.Offset, offset.LeaderEpoch, offset.Metadata
				p.ErrorCode = offset.ErrorCode
			}
			respTopic.Partitions = append(respTopic.Partitions, p)
		}
		resp.Topics = append(resp.Topics, respTopic)
	}
}

// offsetDelete deletes committed offsets of partitions that a group does not read any more (KIP-496).
func (s *Server) offsetDelete(r *request, req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) {
	resp.Topics = []kmsg.OffsetDeleteResponseTopic{}
	if err := s.checkGroup(r, access.Delete, req.Group); err != nil {
		resp.ErrorCode = errorCode(err)
		return
	}

	var offsets []group.PartitionOffset
	var deleted []*kmsg.OffsetDeleteResponseTopicPartition // one for each of offsets
	respTopics := make([]kmsg.OffsetDeleteResponseTopic, len(req.Topics))
	for i := range req.Topics {
		reqTopic, respTopic := &req.Topics[i], &respTopics[i]
		respTopic.Topic = reqTopic.Topic
		respTopic.Partitions = make([]kmsg.OffsetDeleteResponseTopicPartition, len(reqTopic.Partitions))

		t := s.topics.Get(reqTopic.Topic)
		isAllowed := r.isAllowed(access.Read, access.Topic, reqTopic.Topic)
		for j := range reqTopic.Partitions {
			partition, respPartition := reqTopic.Partitions[j].Partition, &respTopic.Partitions[j]
			respPartition.Partition = partition
			switch {
			case !isAllowed:
				respPartition.ErrorCode = kerr.TopicAuthorizationFailed.Code
			case t == nil || partition < 0 || partition >= t.AllPartitions():
				respPartition.ErrorCode = kerr.UnknownTopicOrPartition.Code
			default:
				offsets = append(offsets, group.PartitionOffset{Topic: t.ID, Partition: partition})
				deleted = append(deleted, respPartition)
			}
		}
	}

	r.turn.end()
	if !r.reserveIndexEntries(req.Group, len(offsets)) {
		return // the response is not sent
	}
	if len(offsets) > 0 {
		if err := r.session.RecordChange("delete-offsets", "group:"+req.Group, nil, nil); err != nil {
			resp.ErrorCode = errorCode(err)
			return
		}
	}
	errs, err := s.groups.DeleteOffsets(req.Group, offsets)
	if err != nil {
		resp.ErrorCode = errorCode(err)
		return
	}
	for i, err := range errs {
		deleted[i].ErrorCode = errorCode(err)
	}
	resp.Topics = respTopics
}
