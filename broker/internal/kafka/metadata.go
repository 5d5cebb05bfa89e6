package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/penstockio/penstock/broker/topic"
	"github.com/penstockio/penstock/internal/access"
)

// metadata describes this broker and topics. It creates topics that don't exist, if the broker and the client
// allow it.
func (s *Server) metadata(r *request, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	resp.ClusterID = &s.config.ClusterID
	resp.ControllerID = s.config.NodeID
	resp.AuthorizedOperations = operationsNotRequested
	if req.IncludeClusterAuthorizedOperations {
		resp.AuthorizedOperations = r.allowedOperations(access.Cluster, access.ClusterName)
	}

	endpoint := s.config.AdvertisedEndpoint(r.session.Listener)
	broker := kmsg.NewMetadataResponseBroker()
	broker.NodeID, broker.Host, broker.Port = s.config.NodeID, endpoint.Host, endpoint.Port
	resp.Brokers = append(resp.Brokers, broker)

	resp.Topics = []kmsg.MetadataResponseTopic{}
	wantsAllTopics := req.Topics == nil
	if req.Version == 0 { // in this version, an empty list means all topics
		wantsAllTopics = len(req.Topics) == 0
	}
	if wantsAllTopics {
		s.describeAllTopics(r, req, resp)
	} else {
		s.describeRequestedTopics(r, req, resp)
	}
}

func (s *Server) describeAllTopics(r *request, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	topics := slices.DeleteFunc(s.topics.All(), func(t *topic.Topic) bool { return !r.isVisible(access.Topic, t.Name) })
	if !r.reserveResponse(countPartitions(topics) * metadataPartitionBytes) {
		return // it is not sent
	}
	for _, t := range topics {
		resp.Topics = append(resp.Topics, s.describeTopic(r, req, t))
	}
}

func (s *Server) describeRequestedTopics(r *request, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	type topicKey struct { // either the name or the id is set
		name string
		id   topic.ID
	}
	req.Topics = distinctBy(req.Topics, func(t *kmsg.MetadataRequestTopic) topicKey {
		if t.Topic != nil {
			return topicKey{name: *t.Topic}
		}
		return topicKey{id: t.TopicID}
	})
	creationErrors := s.createMissingTopics(r, req)

	var topics []*topic.Topic
	for i := range req.Topics {
		if t := s.requestedTopic(&req.Topics[i]); t != nil && r.isVisible(access.Topic, t.Name) {
			topics = append(topics, t)
		}
	}
	if !r.reserveResponse(countPartitions(topics) * metadataPartitionBytes) {
		return // it is not sent
	}

	for i := range req.Topics {
		t, err := s.topicToDescribe(r, &req.Topics[i], creationErrors[i])
		if err != nil {
			respTopic := newMetadataTopic()
			respTopic.Topic, respTopic.TopicID = req.Topics[i].Topic, req.Topics[i].TopicID
			respTopic.ErrorCode = errorCode(err)
			resp.Topics = append(resp.Topics, respTopic)
			continue
		}
		resp.Topics = append(resp.Topics, s.describeTopic(r, req, t))
	}
}

// requestedTopic returns the topic with the name or the id in a request, nil if there is none.
func (s *Server) requestedTopic(reqTopic *kmsg.MetadataRequestTopic) *topic.Topic {
	if reqTopic.Topic != nil {
		return s.topics.Get(*reqTopic.Topic)
	}
	return s.topics.GetByID(reqTopic.TopicID)
}

func countPartitions(topics []*topic.Topic) int64 {
	var n int64
	for _, t := range topics {
		n += int64(t.AllPartitions())
	}
	return n
}

// topicToDescribe returns a topic of a request, or why the client can't see it. creationError is set if the
// topic was to be created and could not.
func (s *Server) topicToDescribe(
	r *request, reqTopic *kmsg.MetadataRequestTopic, creationError error,
) (*topic.Topic, error) {
	t := s.requestedTopic(reqTopic)
	if t == nil && reqTopic.Topic == nil {
		return nil, kerr.UnknownTopicID
	}

	var name string
	if reqTopic.Topic != nil {
		name = *reqTopic.Topic
	} else {
		name = t.Name
	}
	switch {
	case t == nil && name == s.access.Topic() && s.access.IsOpen(): // so a worker learns that there are no users
	case !r.isAllowed(access.Describe, access.Topic, name):
		return nil, kerr.TopicAuthorizationFailed
	case creationError != nil:
		return nil, creationError
	case t != nil:
		return t, nil
	}
	if err := topic.CheckName(name); err != nil {
		return nil, err
	}
	return nil, kerr.UnknownTopicOrPartition
}

func newMetadataTopic() kmsg.MetadataResponseTopic {
	respTopic := kmsg.NewMetadataResponseTopic()
	respTopic.AuthorizedOperations = operationsNotRequested
	respTopic.Partitions = []kmsg.MetadataResponseTopicPartition{}
	return respTopic
}

func (s *Server) describeTopic(r *request, req *kmsg.MetadataRequest, t *topic.Topic) kmsg.MetadataResponseTopic {
	respTopic := newMetadataTopic()
	respTopic.Topic, respTopic.TopicID = &t.Name, t.ID
	if req.IncludeTopicAuthorizedOperations {
		respTopic.AuthorizedOperations = r.allowedOperations(access.Topic, t.Name)
	}

	replicas := []int32{s.config.NodeID} // all partitions share it: nobody writes to it
	respTopic.Partitions = make([]kmsg.MetadataResponseTopicPartition, 0, t.Partitions())
	for i := range t.Partitions() {
		p := kmsg.NewMetadataResponseTopicPartition()
		p.Partition = i
		p.Leader, p.LeaderEpoch = s.config.NodeID, s.leaderEpoch(t, i)
		p.Replicas, p.ISR, p.OfflineReplicas = replicas, replicas, []int32{}
		respTopic.Partitions = append(respTopic.Partitions, p)
	}
	return respTopic
}

// leaderEpoch returns the leader epoch of a partition, 0 if there is no such partition.
func (s *Server) leaderEpoch(t *topic.Topic, partition int32) int32 {
	q, ok := t.Queue(partition)
	if !ok {
		return 0
	}
	bounds, err := s.store.Bounds(q)
	if err != nil {
		return 0
	}
	return bounds.LeaderEpoch
}

// createMissingTopics creates the topics of a request that don't exist, if the broker and the client allow it. It
// returns one error for each topic of the request: why it could not be created, or nil.
func (s *Server) createMissingTopics(r *request, req *kmsg.MetadataRequest) []error {
	errs := make([]error, len(req.Topics))
	isForbiddenByClient := req.Version >= 4 && !req.AllowAutoTopicCreation
	if !s.config.AutoCreateTopics || isForbiddenByClient {
		return errs
	}

	var specs []topic.Spec
	var indexes []int // of specs, in req.Topics
	for i := range req.Topics {
		name := req.Topics[i].Topic
		if name == nil || s.topics.Get(*name) != nil {
			continue
		}
		if !r.isVisible(access.Topic, *name) || !s.isCreationAllowed(r, *name) {
			errs[i] = fmt.Errorf("creating topic %.250q: %w", *name, kerr.TopicAuthorizationFailed)
			continue
		}
		specs = append(specs, topic.Spec{Name: *name, Partitions: s.config.DefaultPartitions})
		indexes = append(indexes, i)
	}
	if len(specs) == 0 {
		return errs
	}

	r.turn.end()
	results := s.createAudited(r.ctx, r, specs, topic.Apply)
	r.takeTurn() // without one, reserveResponse fails

	created := 0
	for i, result := range results {
		switch {
		case result.Err == nil:
			if created++; created <= maxTopicLines {
				s.log.Info("topic created on first use", "topic", specs[i].Name, "partitions", specs[i].Partitions,
					"client", r.session.clientID)
			}
		case errors.Is(result.Err, kerr.TopicAlreadyExists): // another client was faster
		case errors.Is(result.Err, context.Canceled):
			errs[indexes[i]] = kerr.LeaderNotAvailable
		default:
			errs[indexes[i]] = result.Err
		}
	}
	s.logFurtherTopics("more topics created on first use by one request", created)
	return errs
}

// isCreationAllowed reports whether the client may create a topic.
func (s *Server) isCreationAllowed(r *request, topicName string) bool {
	mayCreateAll := r.session.IsAllowed(access.Create, access.Cluster, access.ClusterName) && !s.access.IsOwnTopic(topicName)
	return mayCreateAll || r.isAllowed(access.Create, access.Topic, topicName)
}
