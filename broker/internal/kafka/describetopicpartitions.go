package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// maxPagePartitions is how many partitions one response to DescribeTopicPartitions may have, as in Kafka
// (max.request.partition.size.limit).
const maxPagePartitions = 2000

// describeTopicPartitions describes topics in pages (KIP-966), so that no response grows with the number of
// topics. Topics are sorted by name. The cursor of a response names the first partition of the next page.
func (s *Server) describeTopicPartitions(
	r *request, req *kmsg.DescribeTopicPartitionsRequest, resp *kmsg.DescribeTopicPartitionsResponse,
) {
	resp.Topics = []kmsg.DescribeTopicPartitionsResponseTopic{}

	remaining := int32(maxPagePartitions)
	if req.ResponsePartitionLimit > 0 {
		remaining = min(remaining, req.ResponsePartitionLimit)
	}
	for _, name := range s.topicNamesFromCursor(r, req) {
		first := int32(0)
		if req.Cursor != nil && req.Cursor.Topic == name {
			first = max(req.Cursor.Partition, 0)
		}
		if remaining == 0 {
			resp.NextCursor = newPageCursor(name, first)
			return
		}

		t, err := s.visibleTopic(r, name)
		if err != nil {
			respTopic := newPageTopic(r, name)
			respTopic.ErrorCode = errorCode(err)
			resp.Topics = append(resp.Topics, respTopic)
			continue
		}

		end := t.Partitions()
		if end-first > remaining {
			end = first + remaining
			resp.NextCursor = newPageCursor(name, end)
		}
		resp.Topics = append(resp.Topics, s.describePartitions(r, t, first, end))
		if resp.NextCursor != nil {
			return
		}
		remaining -= max(end-first, 0)
	}
}

func newPageCursor(topicName string, partition int32) *kmsg.DescribeTopicPartitionsResponseNextCursor {
	cursor := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
	cursor.Topic, cursor.Partition = topicName, partition
	return &cursor
}

// topicNamesFromCursor returns the names of the requested topics, beginning with that of the cursor. A
// request without topics asks for all that the client can see.
func (s *Server) topicNamesFromCursor(r *request, req *kmsg.DescribeTopicPartitionsRequest) []string {
	var names []string
	for i := range req.Topics {
		names = append(names, req.Topics[i].Topic)
	}
	if len(req.Topics) == 0 {
		for _, t := range s.topics.All() {
			if r.isVisible(access.Topic, t.Name) {
				names = append(names, t.Name)
			}
		}
	}

	slices.Sort(names)
	names = slices.Compact(names)
	if req.Cursor != nil {
		first, _ := slices.BinarySearch(names, req.Cursor.Topic)
		names = names[first:]
	}
	return names
}

// visibleTopic returns a topic, or why the client can't see it.
func (s *Server) visibleTopic(r *request, name string) (*topic.Topic, error) {
	if !r.isAllowed(access.Describe, access.Topic, name) {
		return nil, kerr.TopicAuthorizationFailed
	}
	if t := s.topics.Get(name); t != nil {
		return t, nil
	}
	if err := topic.CheckName(name); err != nil {
		return nil, err
	}
	return nil, kerr.UnknownTopicOrPartition
}

func newPageTopic(r *request, name string) kmsg.DescribeTopicPartitionsResponseTopic {
	respTopic := kmsg.NewDescribeTopicPartitionsResponseTopic()
	respTopic.Topic = &name
	if r.isVisible(access.Topic, name) {
		respTopic.AuthorizedOperations = r.allowedOperations(access.Topic, name)
	}
	respTopic.Partitions = []kmsg.DescribeTopicPartitionsResponseTopicPartition{}
	return respTopic
}

// describePartitions describes the partitions of a topic from first up to end, which is exclusive.
func (s *Server) describePartitions(
	r *request, t *topic.Topic, first, end int32,
) kmsg.DescribeTopicPartitionsResponseTopic {
	respTopic := newPageTopic(r, t.Name)
	respTopic.TopicID = t.ID

	replicas, none := []int32{s.config.NodeID}, []int32{} // all partitions share them: nobody writes to them
	for i := first; i < end; i++ {
		p := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
		p.Partition = i
		p.LeaderID, p.LeaderEpoch = s.config.NodeID, s.leaderEpoch(t, i)
		p.Replicas, p.ISR, p.OfflineReplicas = replicas, replicas, none
		p.EligibleLeaderReplicas, p.LastKnownELR = none, none // Java's admin client fails on null (invariant 5)
		respTopic.Partitions = append(respTopic.Partitions, p)
	}
	return respTopic
}
